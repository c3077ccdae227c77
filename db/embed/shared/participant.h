#ifndef STRATA_DB_EMBED_SHARED_PARTICIPANT_H_
#define STRATA_DB_EMBED_SHARED_PARTICIPANT_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/posix/shared_file.h"
#include "db/embed/shared/messages.h"
#include "db/embed/shared/state.h"
#include "db/embed/shared/writer.h"

namespace strata::embed::shared {

// One process among those that share a store. It sends calls to the writer, and
// becomes the writer when there is none. Must be used inside a FaultDomain; if
// that fails, the participant leaves as a killed process does.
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
  // calls `check`, whose error ends the call. Thread-safe.
  StatusOr<std::string> Call(
      const Request& request,
      const std::function<Status(CallId)>& check = nullptr);

  // Overwrites the messages of earlier calls, and syncs the state file. Returns
  // false if a call has kept its slot for too long. Thread-safe.
  StatusOr<bool> WipeMailbox(const std::function<Status()>& check);

  SharedMemory* memory() const { return memory_; }

 private:
  class Patience;

  Status Enter();
  Status LockDatabase(bool is_first);
  Status Found();
  Status CheckCompatible(int other_process) const;
  Status StartWriter();
  bool IsGone(Caller caller) const;
  // The error for a wait in which the holder of `lock` has not responded.
  Status Timeout(uint32_t lock, const std::string& outcome);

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

  Mutex mutex_;
  Status takeover_error_ GUARDED_BY(mutex_);  // of this process's last attempt

  std::unique_ptr<Writer> writer_;  // bound to writer_loop_, while that exists
  std::atomic<bool> holds_writer_lock_ = false;
  std::atomic<bool> stops_writing_ = false;
  std::unique_ptr<Loop> writer_loop_;

  std::atomic<uint32_t> stops_pulse_ = 0;  // a futex
  std::unique_ptr<Loop> pulse_loop_;
};

}  // namespace strata::embed::shared

#endif  // STRATA_DB_EMBED_SHARED_PARTICIPANT_H_
