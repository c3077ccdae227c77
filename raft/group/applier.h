#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/host/fault_domain.h"
#include "base/loop.h"
#include "base/status.h"
#include "raft/group/commands.h"
#include "strata/raft.h"

namespace strata::raft {

// Runs the code of the program that uses a Raft group (its StateMachine and its
// callbacks) on a separate loop, in the order of submission. So a slow Apply
// delays neither a heartbeat nor an election, and a task that is posted after a
// command sees that command's effect. Thread-safe.
class Applier {
 public:
  // The commands of one committed entry.
  struct Committed {
    uint64_t first_index = 0;
    std::string payload = {};
    std::shared_ptr<Commands> own = nullptr;  // if they were proposed here
  };
  using Batch = std::vector<Committed>;

  // All events are called on the applier's loop, except that `failed` is called
  // on the thread that called Guard.
  struct Events {
    std::function<void()> has_room;  // HasRoom() has become true again
    // The callbacks of these commands are about to be called.
    std::function<void(const Commands&)> answering;
    // The program's code has thrown an exception. The handler must call Halt.
    std::function<void(const Status&)> failed;
    // Returns the error for the proposer of a command that is committed, but
    // that this member will not apply because it has halted.
    std::function<Status()> abandoned;
  };

  // The loop and the machine outlive the applier.
  Applier(Loop* loop, StateMachine* machine, Events events)
      : loop_(loop), machine_(machine), events_(std::move(events)) {}

  // Queues the batch for the state machine. Commands with an index up to
  // applied() are skipped, because the machine already has them.
  void Apply(Batch batch);
  // Calls the callbacks with an error.
  void Refuse(std::shared_ptr<Commands> commands, const Status& error);
  // Whether the queue is short enough for another batch.
  bool HasRoom() const { return queued_ < kMaxQueuedBytes; }
  // Runs a callback of the program, even after Halt.
  void Post(std::function<void()> callback);
  // After this call, no further method of the state machine is started.
  void Halt() { is_halted_ = true; }

  // Runs `body`, which calls the program's code. If that throws, reports the
  // exception to Events::failed and returns false.
  template <typename Body>
  bool Guard(const char* what, const Body& body) const {
    const Status ran = FaultDomain::RunCallback(body);
    if (ran.ok()) return true;
    events_.failed(InternalError(ran.message()).WithContext(what));
    return false;
  }

  Loop* loop() const { return loop_; }
  // Use the state machine only on the applier's loop, inside Guard, and while
  // the applier is not halted.
  StateMachine* machine() const { return machine_; }
  bool is_halted() const { return is_halted_; }
  // The index of the last command that the machine has.
  uint64_t applied() const { return applied_; }
  void set_applied(uint64_t index) { applied_ = index; }

 private:
  static constexpr uint64_t kMaxQueuedBytes = 16 << 20;

  void Run(const Committed& entry);

  Loop* const loop_;
  StateMachine* const machine_;
  const Events events_;
  std::atomic<uint64_t> queued_ = 0;  // in bytes
  std::atomic<uint64_t> applied_ = 0;
  std::atomic<bool> is_halted_ = false;
};

}  // namespace strata::raft
