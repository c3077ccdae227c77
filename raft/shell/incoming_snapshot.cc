#include "raft/shell/incoming_snapshot.h"

#include <functional>
#include <utility>

#include "base/bytes.h"
#include "base/numbers.h"

namespace strata::raft {
namespace {

// Sync after this many bytes. One large sync at the end would stall all other
// syncs on the disk.
constexpr uint64_t kUnsyncedBytes = 4 << 20;
constexpr std::string_view kSuffix = ".snap.db";
constexpr std::string_view kUnfinished = ".snap.db.part";

class DatabaseFile final : public IncomingSnapshot {
 public:
  DatabaseFile(Env* env, const Loop* clock, ShellCounters* counters,
               std::string path, std::string directory, std::string part,
               std::unique_ptr<File> file, std::function<void()> finished,
               const IncomingOptions& options)
      : env_(env),
        clock_(clock),
        counters_(counters),
        began_(clock->Now()),
        path_(std::move(path)),
        directory_(std::move(directory)),
        part_(std::move(part)),
        file_(std::move(file)),
        finished_(std::move(finished)),
        disk_full_(options.disk_full) {
    if (options.filter == nullptr) return;
    // The scratch file ends in kUnfinished too, so that RemoveIncoming() finds
    // it after a crash.
    filter_ =
        options.filter({.write = std::bind_front(&DatabaseFile::WriteAt, this),
                        .path = path_,
                        .scratch_path = part_ + std::string(kUnfinished)});
  }

  ~DatabaseFile() override {
    if (file_ == nullptr) return;
    file_.reset();
    env_->Remove(part_).IgnoreError();
  }

  Status Write(std::string_view bytes) override {
    const uint64_t offset = std::exchange(received_, received_ + bytes.size());
    return NoteFullDisk(filter_ != nullptr ? filter_->Write(bytes)
                                           : WriteAt(offset, bytes));
  }

  Status Finish() override {
    if (filter_ != nullptr) RETURN_IF_ERROR(NoteFullDisk(filter_->Finish()));
    RETURN_IF_ERROR(Sync());
    RETURN_IF_ERROR(env_->Rename(part_, path_));
    RETURN_IF_ERROR(env_->SyncDir(directory_));
    file_.reset();
    counters_->received_sync.AddSeconds(syncing_);
    counters_->received_save.AddSeconds(clock_->Now() - began_);
    finished_();
    return Status::Ok();
  }

 private:
  Status NoteFullDisk(Status status) const {
    if (status.code() == Code::kResourceExhausted &&
        status.reason() != Reason::kOutOfMemory && disk_full_) {
      disk_full_();
    }
    return status;
  }

  Status WriteAt(uint64_t offset, std::string_view bytes) {
    RETURN_IF_ERROR(file_->WriteAt(offset, bytes));
    unsynced_ += bytes.size();
    if (unsynced_ < kUnsyncedBytes) return Status::Ok();
    unsynced_ = 0;
    return Sync();
  }

  Status Sync() {
    const Time began = clock_->Now();
    RETURN_IF_ERROR(file_->Sync());
    syncing_ += clock_->Now() - began;
    return Status::Ok();
  }

  Env* const env_;
  const Loop* const clock_;
  ShellCounters* const counters_;
  const Time began_;
  const std::string path_;
  const std::string directory_;
  const std::string part_;
  std::unique_ptr<File> file_;
  const std::function<void()> finished_;
  const std::function<void()> disk_full_;
  std::unique_ptr<IncomingSnapshot> filter_;  // may be null
  uint64_t received_ = 0;
  uint64_t unsynced_ = 0;
  Duration syncing_ = {};  // total time spent in Sync()
};

}  // namespace

std::string IncomingDatabasePath(const std::string& snap_directory,
                                 LogIndex index) {
  return JoinPath(snap_directory, Hex16(index.value()) + std::string(kSuffix));
}

StatusOr<std::unique_ptr<IncomingSnapshot>> ReceiveDatabase(
    Env* env, const Loop* clock, ShellCounters* counters,
    const std::string& snap_directory, LogIndex index, uint64_t number,
    std::function<void()> finished, const IncomingOptions& options) {
  const std::string part = JoinPath(
      snap_directory, Hex16(index.value()) + "." + std::to_string(number) +
                          std::string(kUnfinished));
  if (env->Exists(part)) RETURN_IF_ERROR(env->Remove(part));
  ASSIGN_OR_RETURN(auto file, env->Open(part, OpenMode::kCreate));
  return std::unique_ptr<IncomingSnapshot>(std::make_unique<DatabaseFile>(
      env, clock, counters, IncomingDatabasePath(snap_directory, index),
      snap_directory, part, std::move(file), std::move(finished), options));
}

Status RemoveUnfinished(Env* env, const std::string& snap_directory) {
  ASSIGN_OR_RETURN(const auto names, env->List(snap_directory));
  for (const std::string& name : names) {
    if (name.ends_with(kUnfinished))
      RETURN_IF_ERROR(env->Remove(JoinPath(snap_directory, name)));
  }
  return Status::Ok();
}

Status RemoveIncoming(Env* env, const std::string& snap_directory,
                      LogIndex keep) {
  if (!env->Exists(snap_directory)) return Status::Ok();
  RETURN_IF_ERROR(RemoveUnfinished(env, snap_directory));
  ASSIGN_OR_RETURN(const auto names, env->List(snap_directory));
  const std::string kept = Hex16(keep.value()) + std::string(kSuffix);
  for (const std::string& name : names) {
    if (name == kept || !name.ends_with(kSuffix)) continue;
    RETURN_IF_ERROR(env->Remove(JoinPath(snap_directory, name)));
  }
  return Status::Ok();
}

Status RemoveStaleSnapshots(Env* env, const std::string& snap_directory,
                            LogIndex applied) {
  ASSIGN_OR_RETURN(const auto names, env->List(snap_directory));
  const std::string last = Hex16(applied.value()) + std::string(kSuffix);
  for (const std::string& name : names) {
    if (!name.ends_with(kSuffix) || name.size() != last.size()) continue;
    if (name > last) continue;
    RETURN_IF_ERROR(env->Remove(JoinPath(snap_directory, name)));
  }
  return Status::Ok();
}

}  // namespace strata::raft
