#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata {

// Identifies one of the operating system's files, whatever its names.
struct Inode {
  uint64_t device = 0;
  uint64_t number = 0;

  friend bool operator==(const Inode&, const Inode&) = default;
};

// Whether `path` is known to name the open `file`.
bool StillNames(Env* env, const std::string& path, const File& file);

// Opens a file that is about to be removed, for a Reclaimer. Returns null after
// an error, and for a file with other hard links, which such an open would
// copy.
std::unique_ptr<File> OpenToReclaim(Env* env, const std::string& path);

// Notices that a file in use was deleted or replaced. Writes and syncs of such
// a file still succeed, but no later open finds them. Thread-safe.
class FileWatch : public std::enable_shared_from_this<FileWatch> {
 public:
  // `loop` is the clock, and runs the checks of StartPolling. If it is null,
  // only Check looks at the files.
  FileWatch(Env* env, Loop* loop) : env_(env), loop_(loop) {}

  // Watches the file that `path` names now, if there is one. The caller keeps
  // that file open, so that no other file gets its inode.
  void Add(const std::string& path);
  void Remove(const std::string& path);

  // Returns a failed disk's error, from then on, once a watched path names no
  // file or another one.
  Status Check();
  // Like Check, but looks at the files at most four times a second. For one
  // caller at a time, which calls it before each write.
  Status CheckIfDue();

  // Checks four times a second, for an owner that must notice a loss while it
  // writes nothing, and then calls `lost` once on the loop. Does nothing unless
  // the files are the operating system's.
  void StartPolling(std::function<void(const Status&)> lost);
  // Once this returns, `lost` does not run and the Env is not used by a poll.
  void StopPolling();

 private:
  void PollLater();

  Env* const env_;
  Loop* const loop_;
  Time due_ = Time::min();  // of CheckIfDue

  Mutex poll_mutex_ ACQUIRED_BEFORE(mutex_);
  std::function<void(const Status&)> lost_ GUARDED_BY(poll_mutex_);

  Mutex mutex_;
  std::map<std::string, std::optional<Inode>> files_ GUARDED_BY(mutex_);
  Status loss_ GUARDED_BY(mutex_);
};

}  // namespace strata
