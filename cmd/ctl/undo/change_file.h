#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "library/db/undo/change.h"

// The files that keep the changes of an undo out of memory.
// README.md describes the format.
namespace strata::ctl::undo {

using strata::undo::Action;
using strata::undo::Change;
using strata::undo::Checkpoint;
using strata::undo::IsSecondWrite;
using strata::undo::IsWrite;
using strata::undo::kActions;

// Appends checksummed records to a file, through a buffer.
class ChangeWriter {
 public:
  ChangeWriter(File* file, uint64_t offset) : file_(file), flushed_(offset) {}

  Status AddRecord(std::string_view payload);
  Status Add(const Change& change);
  Status Flush();
  uint64_t end() const { return flushed_ + buffer_.size(); }

 private:
  File* const file_;
  uint64_t flushed_;
  std::string buffer_;
};

// Reads the records between two offsets. Damage is DataLoss, with the file and
// the offset.
class ChangeReader {
 public:
  ChangeReader(const File* file, uint64_t offset, uint64_t end)
      : file_(file), offset_(offset), end_(end) {}

  bool done() const { return offset_ >= end_; }
  uint64_t offset() const { return offset_; }  // of the next record
  // The result is valid until the next call.
  StatusOr<std::string_view> NextRecord();
  StatusOr<Change> Next();
  // Reads other records of the same file.
  ChangeReader Part(uint64_t offset, uint64_t end) const {
    return {file_, offset, end};
  }

 private:
  // The `size` bytes at offset_.
  StatusOr<std::string_view> Load(uint64_t size);
  Status Damaged(uint64_t offset) const;

  const File* const file_;
  uint64_t offset_;
  const uint64_t end_;
  std::string buffer_;
  uint64_t buffer_offset_ = 0;
};

// A queue of changes in a file without a name, which disappears with the
// process.
class Spool {
 public:
  // `path` exists only for an instant.
  static StatusOr<std::unique_ptr<Spool>> Create(Env* env,
                                                 const std::string& path);
  explicit Spool(std::unique_ptr<File> file)
      : file_(std::move(file)), writer_(file_.get(), 0) {}

  Status Add(const Change& change) { return writer_.Add(change); }
  uint64_t end() const { return writer_.end(); }
  // Reads all changes so far.
  StatusOr<ChangeReader> Read();

 private:
  const std::unique_ptr<File> file_;
  ChangeWriter writer_;
};

}  // namespace strata::ctl::undo
