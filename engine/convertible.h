#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "engine/backend.h"

// What a backend that compresses offers beyond engine/backend.h.
namespace strata::engine {

// Of the files beside the index that belong to a compressed backend
// (engine/btree/zstd/dictionary_files.h).
inline constexpr std::string_view kDictionarySuffix = ".dictionary";

// A copy of a database that keeps its rows compressed. Only a program that
// knows the version of its format can open it.
struct CompressedFile {
  uint32_t version = 0;
  uint64_t bytes = 0;
  // Like Backend::WriteSnapshot().
  std::function<Status(const Backend::Sink& sink)> write;
};

// Implemented by a Backend that compresses new rows, and can do the same for
// those that were written without compression. Views show the same rows before
// and after. Called from the thread of Backend::Write(), except FileOf().
class Convertible {
 public:
  virtual ~Convertible() = default;

  // The span of revisions whose rows remain to be examined; 0 if there are
  // none. After a crash the conversion resumes where it was.
  virtual uint64_t RevisionsToConvert() = 0;
  // Examines about `max_bytes` of the oldest such rows, in one commit. Fails as
  // Backend::ShrinkStep() does.
  virtual Status ConvertStep(uint64_t max_bytes) = 0;

  // Nothing if `view` has rows to convert, or is damaged. The result borrows
  // `view`, which is one of this backend's. From any thread.
  virtual std::optional<CompressedFile> FileOf(const View& view) = 0;
};

// Implemented by a StoreImage whose backend may be Convertible. Thread-safe.
class CompressedImage {
 public:
  virtual ~CompressedImage() = default;

  // Convertible::FileOf() the image's view. The result borrows the image.
  virtual std::optional<CompressedFile> File() const = 0;
};

// A row of the key table, as far as a hash needs it.
struct RowSum {
  std::string_view key;
  uint32_t crc = 0;            // CRC-32C of the plain value
  uint64_t bytes = 0;          // of the plain value
  uint64_t touched_bytes = 0;  // read or decompressed to find the above
};

// Implemented by a View that knows the checksums of large rows without
// decompressing them. Thread-safe.
class SummedView {
 public:
  virtual ~SummedView() = default;

  // Visits the rows from the first key >= `from`, until `visit` returns false.
  using Visit = std::function<bool(const RowSum& row)>;
  virtual Status VisitSums(std::string_view from, const Visit& visit) const = 0;
};

}  // namespace strata::engine
