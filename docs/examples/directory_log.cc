// A minimal replication plug-in, and the conformance kit run on it. Processes
// on one machine share a log that is a directory with one file for each entry.
//
//   bazel run //docs/examples:directory_log -- /tmp/strata-check
#include <sys/file.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "strata/env.h"
#include "strata/replication.h"
#include "strata/replication_check.h"

namespace {

using namespace std::chrono_literals;
using strata::Status;
using strata::StatusOr;

class DirectoryLog : public strata::Replication {
 public:
  explicit DirectoryLog(const std::string& directory) : dir_(directory + "/") {}

  Status Append(std::span<const std::string_view> entries) override {
    STRATA_ASSIGN_OR_RETURN(auto lock, Lock());
    STRATA_ASSIGN_OR_RETURN(uint64_t last, Number("last"));
    for (std::string_view entry : entries) {
      STRATA_RETURN_IF_ERROR(Save(std::to_string(++last), entry));
    }
    return Save("last", std::to_string(last));  // commits the batch
  }

  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    strata::Duration wait) override {
    const auto start = std::chrono::steady_clock::now();
    STRATA_ASSIGN_OR_RETURN(uint64_t last, LastIndex());
    while (last <= after && std::chrono::steady_clock::now() - start < wait) {
      std::this_thread::sleep_for(5ms);
      STRATA_ASSIGN_OR_RETURN(last, LastIndex());
    }
    std::vector<Entry> entries;
    for (uint64_t bytes = 0; after < last && bytes < max_bytes;) {
      StatusOr<std::string> entry = Load(std::to_string(++after));
      if (entry.status().code() == strata::Code::kNotFound) {
        return strata::OutOfRangeError("the entry was trimmed");
      }
      STRATA_RETURN_IF_ERROR(entry.status());
      entries.push_back({after, *entry});
      bytes += entry->size();
    }
    return entries;
  }

  StatusOr<uint64_t> LastIndex() override {
    STRATA_ASSIGN_OR_RETURN(auto lock, Lock());  // hides unfinished commits
    return Number("last");
  }

  // The leader holds a file lock, which ends with its object or its process.
  StatusOr<bool> IsLeader() override {
    STRATA_ASSIGN_OR_RETURN(FileLock lock, TryLock("leader"));
    if (lock) leadership_ = std::move(lock);
    return leadership_ != nullptr;
  }

  // The file "snapshot" holds the index, a newline, and the bytes.
  Status StoreSnapshot(
      uint64_t index,
      const std::function<Status(const Sink&)>& write) override {
    std::string bytes = std::to_string(index) + "\n";
    STRATA_RETURN_IF_ERROR(write([&](std::string_view piece) {
      bytes += piece;
      return Status::Ok();
    }));
    STRATA_ASSIGN_OR_RETURN(auto lock, Lock());
    STRATA_ASSIGN_OR_RETURN(uint64_t newest, Number("snapshot"));
    return newest > index ? Status::Ok() : Save("snapshot", bytes);
  }

  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    STRATA_RETURN_IF_ERROR(Lock().status());
    STRATA_ASSIGN_OR_RETURN(std::string bytes, Load("snapshot"));
    STRATA_RETURN_IF_ERROR(sink(bytes.substr(bytes.find('\n') + 1)));
    return std::stoull(bytes);
  }

  Status Trim(uint64_t index) override {
    STRATA_ASSIGN_OR_RETURN(auto lock, Lock());
    while (env_->Remove(dir_ + std::to_string(index)).ok()) --index;
    return Status::Ok();
  }

  void Stop() override { stopped_ = true; }

 private:
  using Mode = strata::OpenMode;
  using FileLock = std::unique_ptr<FILE, int (*)(FILE*)>;

  // Returns null if another thread or process holds the lock.
  StatusOr<FileLock> TryLock(const std::string& name) {
    if (stopped_) return strata::UnavailableError("the log is stopped");
    STRATA_RETURN_IF_ERROR(env_->MakeDirs(dir_));
    FileLock lock(fopen((dir_ + name).c_str(), "ae"), fclose);
    if (!lock) return strata::ErrnoError("open " + dir_ + name, errno);
    if (flock(fileno(lock.get()), LOCK_EX | LOCK_NB) != 0) lock.reset();
    return lock;
  }

  StatusOr<FileLock> Lock() {
    for (int attempt = 0; attempt < 20'000; ++attempt) {
      STRATA_ASSIGN_OR_RETURN(FileLock lock, TryLock("lock"));
      if (lock) return lock;
      std::this_thread::sleep_for(1ms);
    }
    return strata::UnavailableError("another process holds " + dir_ + "lock");
  }

  // Replaces a file atomically and durably.
  Status Save(const std::string& name, std::string_view bytes) {
    STRATA_ASSIGN_OR_RETURN(auto file, env_->Open(dir_ + "new", Mode::kCreate));
    STRATA_RETURN_IF_ERROR(file->Resize(0));
    STRATA_RETURN_IF_ERROR(file->WriteAt(0, bytes));
    STRATA_RETURN_IF_ERROR(file->Sync());
    STRATA_RETURN_IF_ERROR(env_->Rename(dir_ + "new", dir_ + name));
    return env_->SyncDir(dir_);
  }

  StatusOr<std::string> Load(const std::string& name) {
    STRATA_ASSIGN_OR_RETURN(auto file,
                            env_->Open(dir_ + name, Mode::kReadOnly));
    STRATA_ASSIGN_OR_RETURN(uint64_t size, file->Size());
    std::string bytes(size, '\0');
    STRATA_RETURN_IF_ERROR(file->ReadAt(0, size, bytes.data()));
    return bytes;
  }

  // The number at the start of a file; 0 if the file is missing.
  StatusOr<uint64_t> Number(const std::string& name) {
    StatusOr<std::string> text = Load(name);
    if (text.ok()) return std::stoull(*text);
    if (text.status().code() == strata::Code::kNotFound) return 0;
    return text.status();
  }

  strata::Env* const env_ = strata::Env::Posix();
  const std::string dir_;
  std::atomic<bool> stopped_ = false;
  FileLock leadership_{nullptr, fclose};
};

}  // namespace

int main(int argc, char** argv) {
  const std::string root = argc > 1 ? argv[1] : "strata-check";
  const strata::ReplicationReport report = strata::CheckReplication(
      [&](const std::string& log) {
        return std::make_shared<DirectoryLog>(root + "/" + log);
      },
      root + "/stores");
  std::cout << report.ToString();
  return report.ok() ? 0 : 1;
}
