#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/posix/shared_file.h"
#include "library/shared/messages.h"
#include "library/shared/spinner.h"
#include "library/shared/state.h"
#include "library/shared/writer.h"

namespace strata::embed::shared {

// One process among those that share a store. It sends calls to the writer, and
// becomes the writer when there is none:
//
//   entering -> standing by -> taking over -> serving -> left
//      |             ^--------------/ (it has failed)
//      \-> founding: resets the shared memory, takes over, and then serves
//
// It is entering or founding while it holds kEntranceLock, and taking over or
// serving while it holds kWriterLock. It may die in any state; the kernel then
// releases its locks, and the others try kWriterLock every kPollInterval.
//
// Invariants, and why they hold:
//
// 1. Only the holder of kWriterLock has the store open for writing. Each
//    participant also holds a shared flock on the database, so that no other
//    program gets in between two writers.
// 2. The shared memory is reset only when no other participant exists. A
//    process takes its caller's lock before it leaves the entrance, and one
//    that enters founds only if it sees no such lock.
// 3. Each write is applied once. The writer logs it with its CallId, applies
//    it, publishes it and answers, and only then may the database get it. So a
//    call that is taken but unanswered is in the part of the log that the next
//    writer replays, or nowhere. The replay answers the first kind, and
//    Mailbox::Requeue afterwards posts the others again.
// 4. A takeover changes nothing that a caller can see. Calls, replies and the
//    feed are in the shared memory, the leases' times in a file, and the
//    options are those of the founder. The writer's own threads use the mailbox
//    too.
// 5. No wait for another process is unbounded. Waiters count up `pings`, and a
//    thread of the writer that waits for nothing else copies that to `pongs`.
//    After shared_timeout without one, or a multiple of it without a reply, the
//    error names the holder of the lock. Locks are never broken, because a
//    stopped writer may continue. A caller in the writer's process may serve
//    quick calls itself, and then waits for the disk as the writer would.
//
// Must be used inside a FaultDomain; if that fails, the participant leaves as a
// killed process does.
class Participant {
 public:
  // `env` is `options.env`.
  Participant(std::string directory, DbOptions options, DirectoryEnv* env);
  ~Participant();

  // Call once. The other methods require that it has succeeded.
  Status Join();
  // Closes the store if this is the writer. REQUIRES: no Call, now or later
  Status StopWriting();

  // Returns the writer's reply, even if the writer changes. While it waits, it
  // calls `check` and CheckInterrupt, whose errors end the call. Thread-safe.
  StatusOr<std::string> Call(
      const Request& request,
      const std::function<Status(CallId)>& check = nullptr);

  // Overwrites the messages of earlier calls, and syncs the state file. Returns
  // false if a call has kept its slot for too long. Thread-safe.
  StatusOr<bool> WipeMailbox(const std::function<Status()>& check);

  SharedMemory* memory() const { return memory_; }
  // With those that were adopted from the other processes.
  const DbOptions& options() const { return options_; }

 private:
  class Patience;

  Status Enter();
  Status LockDatabase(bool is_first);
  Status Found();
  Status Adopt(int other_process);
  Status StartWriter();
  StatusOr<CallId> Send(const Request& request, Patience* patience);
  // Returns whether a quick call has got its reply without a sleep.
  bool AwaitBriefly(CallId call);
  bool HasLeft(Caller caller) const;
  // The error for a wait in which the holder of `lock` has not responded.
  Status Timeout(const Patience& patience, uint32_t lock,
                 const std::string& outcome);

  void StandBy();  // on writer_loop_
  void Pulse();    // on pulse_loop_

  const std::string directory_;
  const SharedPaths paths_;
  DirectoryEnv* const env_;

  // Constant after Join. The state file is closed before the database.
  DbOptions options_;
  std::unique_ptr<SharedFile> database_;
  std::unique_ptr<SharedFile> state_;
  SharedMemory* memory_ = nullptr;
  std::optional<Mailbox> mailbox_;
  Caller self_ = 0;
  const IsGone is_gone_ = [this](Caller one) { return HasLeft(one); };

  Mutex mutex_;
  Status takeover_error_ GUARDED_BY(mutex_);  // of this process's last attempt

  std::unique_ptr<Writer> writer_;  // bound to writer_loop_, while that exists
  std::atomic<Writer*> serving_ = nullptr;  // writer_, for the callers
  Spinner spinner_;
  std::atomic<bool> holds_writer_lock_ = false;
  std::atomic<bool> stops_writing_ = false;
  std::unique_ptr<Loop> writer_loop_;

  std::atomic<uint32_t> stops_pulse_ = 0;  // a futex
  std::unique_ptr<Loop> pulse_loop_;
};

}  // namespace strata::embed::shared
