#ifndef STRATA_CMD_CTL_UNDO_CHANGE_FILE_H_
#define STRATA_CMD_CTL_UNDO_CHANGE_FILE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"

// The changes of an undo, and the files that keep them out of memory.
// README.md describes the format.
namespace strata::ctl::undo {

// The numbers are stored.
enum class Action : uint8_t {
  kCreate = 0,
  kChange = 1,
  kDelete = 2,
  kKeep = 3,       // created since, and --keep-new was passed
  kLeaseGone = 4,  // left out
  kExpired = 5,    // left out: its deadline has passed
  // Left out: a gap in the history begins at the key. The value describes it.
  kUnknown = 6,
};
inline constexpr size_t kActions = 7;

inline bool IsWrite(Action action) { return action <= Action::kDelete; }

struct Change {
  Action action = Action::kCreate;
  std::string key = {};
  std::string value = {};
  int64_t lease = 0;
  int64_t deadline = 0;  // nanoseconds since 1970; 0: none
  // The key's mod_revision in the state that was shown; 0: it was absent.
  int64_t guard = 0;
  // It is written a moment after the preceding changes; see WriteOrder.
  bool pause = false;
  // For WriteOrder: hashes that identify the object and its owners.
  uint64_t identity = 0;
  std::vector<uint64_t> owners = {};
};

// Whether the past version cannot be restored, and the key has another value,
// or no longer expires. Other skipped keys have no guard.
inline bool IsLeftDifferent(const Change& change) {
  return change.action >= Action::kLeaseGone && change.guard != 0;
}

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
  bool empty() const { return writer_.end() == 0; }
  // Reads all changes so far.
  StatusOr<ChangeReader> Read();

 private:
  const std::unique_ptr<File> file_;
  ChangeWriter writer_;
};

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_CHANGE_FILE_H_
