#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "base/status.h"
#include "rpc/channel/channel.h"

// A backup, and the floors of the operations that move a whole database: the
// disk's speed and the codec's.
namespace strata::bench {

// A new file, which is removed with this object. It is written back as it
// grows, and leaves the page cache: one large sync at the end would stall the
// servers' logs, and a cached file would flatter whatever reads it next.
// Used by one thread at a time, except for bytes().
class BulkFile {
 public:
  static StatusOr<std::shared_ptr<BulkFile>> Create(std::string path);
  BulkFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
  ~BulkFile();
  BulkFile(const BulkFile&) = delete;
  BulkFile& operator=(const BulkFile&) = delete;

  Status Append(std::string_view data);
  Status Sync();
  const std::string& path() const { return path_; }
  uint64_t bytes() const { return bytes_; }

 private:
  const std::string path_;
  const int fd_;
  std::atomic<uint64_t> bytes_ = 0;
  uint64_t started_ = 0, dropped_ = 0;  // the ends of the last two writebacks
};

// Waits until syncs of a new file at `path` are fast, or for two minutes. A
// file system may discard the blocks of a large file long after its removal.
Status AwaitIdleDisk(const std::string& path,
                     const std::function<Status()>& after_probe);

// Saves a Snapshot stream, and syncs the file. It blocks the channel's thread
// while it writes, which slows the stream to the disk's speed. Thread-safe.
class SnapshotSaver : public client::StreamReader {
 public:
  explicit SnapshotSaver(std::shared_ptr<BulkFile> file)
      : file_(std::move(file)) {}

  bool OnMessage(std::string_view bytes) override;
  void OnEnd(const Status& status) override { End(status); }

  double progress() const { return progress_; }
  std::optional<Status> outcome();  // unset until it has ended

 private:
  void End(const Status& status);

  const std::shared_ptr<BulkFile> file_;
  std::atomic<double> progress_ = 0;
  Mutex mutex_;
  std::optional<Status> outcome_ GUARDED_BY(mutex_);
};

// Appends the file `from` to `to`, and syncs. An error of `after_piece` ends
// it.
Status CopyBulkFile(const std::string& from, BulkFile* to,
                    const std::function<Status()>& after_piece);

// Of Strata's codec with a trained dictionary, on one core.
struct CodecSpeed {
  double ratio = 0;
  // In plain bytes per second.
  double compress = 0;
  double decompress = 0;
};
// `value` returns the value with this number. Takes about a second.
StatusOr<CodecSpeed> MeasureCodec(
    const std::function<std::string(uint64_t)>& value, uint64_t count);

}  // namespace strata::bench
