#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"

namespace strata::engine::btree {

// Consecutive pages of an image, in compressed form.
struct SpooledRun {
  enum class Kind : uint8_t {
    kZeros,       // has no group
    kPage,        // one page, as the only row of a group
    kLeaf,        // a leaf without a checksum, as a group of its rows
    kSealedLeaf,  // the same with one
  };

  Kind kind = Kind::kZeros;
  uint64_t first = 0;
  uint64_t pages = 1;
  std::string_view group = {};
};

// Temporary storage for the runs of an image: written in order, and then read
// in any order. Its files have no names, so a crash frees them. A file is also
// freed once all of its pages were released. The index in memory takes 0.2 % of
// the stored bytes. Used by one thread.
class PageSpool {
 public:
  // Each file has the name `path` for a moment.
  PageSpool(Env* env, std::string path) : env_(env), path_(std::move(path)) {}

  // REQUIRES: `run` begins where the last one ended
  Status Append(const SpooledRun& run);
  // Call after the last Append().
  Status Flush();

  // Returns the run that has `page`. Its bytes are valid until the next call.
  // REQUIRES: the page was appended, and has not been released
  StatusOr<SpooledRun> Find(uint64_t page);
  // Gives up `pages` pages of the run that Find() has just returned.
  void Release(const SpooledRun& run, uint64_t pages);

 private:
  struct Segment {
    std::unique_ptr<File> file;  // null once only zeros are left
    uint64_t bytes = 0;
    uint64_t held_pages = 0;  // without zeros
  };
  // The runs that one write stores.
  struct Chunk {
    uint64_t first_page = 0;
    uint64_t offset = 0;
    uint32_t bytes = 0;
    uint32_t crc = 0;
    uint32_t segment = 0;
  };

  Status AddSegment();
  Status Load(const Chunk& chunk);

  Env* const env_;
  const std::string path_;
  std::vector<Segment> segments_;
  std::vector<Chunk> chunks_;
  uint64_t total_bytes_ = 0;
  // The chunk that is being appended to, or was read last.
  std::string buffer_;
  Chunk current_;
  uint64_t runs_ = 0;
  uint64_t held_pages_ = 0;
};

}  // namespace strata::engine::btree
