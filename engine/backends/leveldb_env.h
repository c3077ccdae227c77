#pragma once

#include <leveldb/env.h>
#include <leveldb/status.h>

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/backends/leveldb_backend.h"
#include "engine/backends/leveldb_log.h"

namespace strata::engine {

leveldb::Status ToLeveldb(const Status& status);
// Corruption becomes DataLoss. LevelDB's text, with any file name, is kept.
Status FromLeveldb(const leveldb::Status& status);

// The disk as LevelDB sees it: one directory of an Env. It mends what LevelDB
// leaves to chance at a power loss:
//
// - A log is synced before it is closed, so that a batch in the next log is
//   never there without those before it (google/leveldb#193).
// - A file's first sync and each rename are followed by a directory sync,
//   so that no name is lost.
// - Logs and the manifest are read up to their last sound record: behind a torn
//   one there may be sound ones that never were part of a state.
// - A gap between the manifest and the logs is damage. LevelDB would apply the
//   later batches without those before them.
// - Each block of a table is checked when it is read, and a bad one named by
//   file and offset.
//
// Once a change to the disk has failed, all later changes fail too.
//
// Thread-safe, but only the writer may call ReserveLog, FlushLog and RunDue.
class LeveldbEnv : public leveldb::Env {
 public:
  LeveldbEnv(strata::Env* env, std::string directory,
             const LeveldbOptions& options);
  ~LeveldbEnv() override;

  // Locks the directory and checks its files. Call once, before LevelDB opens.
  strata::Status Prepare();
  // Where the manifest has a last record that is torn or damaged; OK if it has
  // none. If LevelDB then fails to open, that record is the likely cause.
  const strata::Status& torn_manifest() const { return torn_manifest_; }

  // Reserves `bytes` more in the log, and in the next log if LevelDB switches.
  // If the disk is full, returns ResourceExhausted and changes nothing.
  strata::Status ReserveLog(uint64_t bytes);
  // Returns and clears the error from reserving space for a new log. LevelDB
  // survives that error.
  strata::Status TakeRefusal();
  strata::Status FlushLog();
  // Does the background work that is due, if no loop does it.
  void RunDue();
  bool inline_work() const { return options_.compactor == nullptr; }

  // The first change of the disk that failed; OK if none has.
  strata::Status failure() const;
  // Total size of all files.
  uint64_t file_bytes() const { return file_bytes_.load(); }
  // Whether a bad block has been read.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }

  std::string PathOf(const std::string& name) const {
    return JoinPath(directory_, name);
  }
  // Names of files that LevelDB is not writing just now.
  std::vector<std::string> ClosedTables() const;
  std::vector<std::string> Logs() const;
  std::vector<std::string> Manifests() const;
  // DataLoss if a log or manifest is torn, other than by an append in progress.
  strata::Status CheckLog(const std::string& name) const;

  // leveldb::Env.
  leveldb::Status NewSequentialFile(const std::string& path,
                                    leveldb::SequentialFile** result) override;
  leveldb::Status NewRandomAccessFile(
      const std::string& path, leveldb::RandomAccessFile** result) override;
  leveldb::Status NewWritableFile(const std::string& path,
                                  leveldb::WritableFile** result) override;
  bool FileExists(const std::string& path) override;
  leveldb::Status GetChildren(const std::string& directory,
                              std::vector<std::string>* result) override;
  leveldb::Status RemoveFile(const std::string& path) override;
  leveldb::Status CreateDir(const std::string& directory) override;
  leveldb::Status RemoveDir(const std::string& directory) override;
  leveldb::Status GetFileSize(const std::string& path, uint64_t* size) override;
  leveldb::Status RenameFile(const std::string& from,
                             const std::string& to) override;
  leveldb::Status LockFile(const std::string& path,
                           leveldb::FileLock** lock) override;
  leveldb::Status UnlockFile(leveldb::FileLock* lock) override;
  void Schedule(void (*function)(void* arg), void* arg) override;
  void StartThread(void (*function)(void* arg), void* arg) override;
  leveldb::Status GetTestDirectory(std::string* path) override;
  leveldb::Status NewLogger(const std::string& path,
                            leveldb::Logger** result) override;
  uint64_t NowMicros() override;
  void SleepForMicroseconds(int micros) override;

 private:
  class TableFile;
  class SequentialReader;
  class Output;

  struct Known {
    uint64_t bytes = 0;
    bool open = false;  // for writing
  };

  // Records a failure and returns the first one recorded.
  strata::Status Fail(const strata::Status& status);
  void Resized(const std::string& name, uint64_t bytes);
  void Closed(const Output* output, const std::string& name);
  void NoteDamage() { damaged_.store(true, std::memory_order_relaxed); }
  strata::Status SyncDirectory();
  strata::Status CheckNames(const std::vector<std::string>& names);
  strata::Status MeasureLogs();
  StatusOr<uint64_t> SoundBytes(const std::string& name, const File& file);
  strata::Status CheckLogsContinue(const File& manifest, uint64_t first) const;
  bool HasLog(uint64_t number) const;
  std::vector<std::string> Names(std::string_view kind, bool also_open) const;

  strata::Env* const env_;
  const std::string directory_;
  const LeveldbOptions options_;
  std::unique_ptr<File> lock_;
  std::map<std::string, LeveldbLogExtent> extents_;  // of logs, at Prepare
  // The sequence numbers in a log: from `begin` to before `end`.
  struct Sequences {
    uint64_t begin = 0;
    uint64_t end = 0;
  };
  // Of the logs that had records at Prepare, by their numbers.
  std::map<uint64_t, Sequences> sequences_;
  strata::Status torn_manifest_;  // set while LevelDB opens
  std::atomic<uint64_t> file_bytes_{0};
  std::atomic<bool> damaged_{false};

  // Used only by the writer.
  Output* log_ = nullptr;
  uint64_t log_reserve_ = 0;
  strata::Status refusal_;

  mutable Mutex mutex_;
  std::map<std::string, Known> files_ GUARDED_BY(mutex_);
  strata::Status failure_ GUARDED_BY(mutex_);
  std::deque<std::pair<void (*)(void*), void*>> due_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine
