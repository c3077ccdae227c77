#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/posix/futex.h"
#include "library/shared/feed.h"
#include "library/shared/mailbox.h"
#include "node/common/layout.h"

// The file through which the processes of a store work together.
namespace strata::embed::shared {

// Processes must agree on it. It changes with SharedMemory, the messages, or
// the effect of a log entry.
inline constexpr uint32_t kStateVersion = 5;

// The locks of the file. Every version has these, and the first three fields.
inline constexpr uint32_t kEntranceLock = 0;
inline constexpr uint32_t kWriterLock = 1;
inline constexpr uint32_t kFirstCallerLock = 2;

// How long a thread sleeps before it checks whether a process has died.
inline constexpr Duration kPollInterval = std::chrono::milliseconds(100);

// Says where the holder of a lock runs, as its process ID has a meaning only
// there.
struct LockOrigin {
  std::atomic<uint32_t> lock;
  std::atomic<int32_t> process;
  std::atomic<uint64_t> pid_namespace;
  std::array<std::atomic<char>, 64> host;  // padded with NULs
};

// The first process resets what it must, so the file may have any content.
struct SharedMemory {
  std::atomic<uint32_t> version;
  // Threads that wait count up the pings. The process that they wait for copies
  // that count, which shows that it runs.
  std::atomic<uint32_t> pings;
  std::atomic<uint32_t> pongs;

  std::atomic<uint32_t> last_caller;
  // The last attempt to become the writer has failed.
  std::atomic<uint32_t> takeover_failed;
  EventCount writer_left;
  // The last step of a Shrink or an EraseCompacted. The latter has its
  // EraseStep in `file_bytes`, and in `live_bytes` whether it is blocked.
  struct {
    std::atomic<CallId> call;
    std::atomic<uint64_t> file_bytes;
    std::atomic<uint64_t> live_bytes;
    std::atomic<uint64_t> written_bytes;
  } shrink;
  // No key has an earlier deadline. Set by each writer.
  std::atomic<Timestamp> next_deadline;

  Mailbox::Memory mailbox;
  Feed feed;

  // The first process's options (common_options.h). Guarded by kEntranceLock.
  uint32_t options_size;
  std::array<char, 32 << 10> options;
  // By lock. Callers' locks may overwrite each other's.
  std::array<LockOrigin, 256> origins;
};
static_assert(std::atomic<uint64_t>::is_always_lock_free);
static_assert(sizeof(SharedMemory) == 6'353'152, "change kStateVersion too");

struct SharedPaths {
  explicit SharedPaths(const std::string& directory)
      : folder(node::layout::InMember(directory, node::layout::kProcesses)),
        state(JoinPath(folder, "state")),
        leases(JoinPath(folder, "leases")) {}

  std::string folder;
  std::string state;
  std::string leases;
};

}  // namespace strata::embed::shared
