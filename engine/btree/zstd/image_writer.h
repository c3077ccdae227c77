#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/status.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// Makes a database file of an image that arrives in pieces, such as a snapshot
// without its SHA-256.
//
// With compression, the file has the image's buckets with compressed rows, and
// no free pages; the plain rows never reach the disk. Write() works at the
// codec's speed, and Finish() copies the compressed rows once more. Temporary
// files bring the peak of disk space to about 1.2 times the result if the
// image's pages are in key order, and otherwise to twice the result plus the
// compressed contents of its free pages. Memory is about 10 MiB, plus the
// largest leaf and 0.4 % of the result.
//
// Without compression the image is copied as it is. So is one that is already
// compressed, or whose metas are invalid: opening the result reports that.
//
// Nothing is synced, and the file is complete only after Finish(). No call may
// follow an error. Used by one thread at a time.
class ImageWriter {
 public:
  struct Options {
    Compression compression = Compression::kNone;
    // Writes a part of the new file.
    std::function<Status(uint64_t offset, std::string_view bytes)> write;
    // Temporary files have this path for a moment, and then none. A crash may
    // leave one behind.
    Env* env = nullptr;
    std::string scratch_path;
    std::string name;  // of the image, in errors
  };

  static std::unique_ptr<ImageWriter> New(Options options);
  virtual ~ImageWriter() = default;

  virtual Status Write(std::string_view piece) = 0;
  // When it compresses, DataLoss if the image is truncated, or if a page in use
  // has a wrong checksum or structure.
  virtual Status Finish() = 0;
};

}  // namespace strata::engine::btree
