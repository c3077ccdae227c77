#include "raft/group/applier.h"

namespace strata::raft {
namespace {

// The destructors of a callback's captures are the program's code too, so they
// run on the applier's loop, and not where the request is freed.
RaftGroup::Applied Take(RaftGroup::Applied* callback) {
  return std::exchange(*callback, nullptr);
}

}  // namespace

void Applier::Apply(Batch batch) {
  uint64_t bytes = 0;
  for (const Committed& entry : batch)
    bytes += sizeof entry + entry.payload.size();
  queued_ += bytes;
  loop_->Post([this, bytes, batch = std::move(batch)] {
    for (const Committed& entry : batch) Run(entry);
    if (queued_.fetch_sub(bytes) >= kMaxQueuedBytes && HasRoom())
      events_.has_room();
  });
}

void Applier::Run(const Committed& entry) {
  if (entry.own != nullptr) events_.answering(*entry.own);
  std::string_view rest = entry.payload;
  for (uint64_t at = 0; const auto command = TakeCommand(&rest); ++at) {
    const uint64_t index = entry.first_index + at;
    if (index <= applied_) continue;
    std::string result;
    const bool is_applied = !is_halted_ && Guard("StateMachine::Apply", [&] {
      result = machine_->Apply(index, *command);
    });
    if (is_applied) applied_.store(index, std::memory_order_release);
    if (entry.own == nullptr) continue;
    const RaftGroup::Applied done = Take(&entry.own->callbacks[at]);
    Guard("the callback of Propose", [&] {
      is_applied ? done(std::move(result)) : done(events_.abandoned());
    });
  }
}

void Applier::Refuse(std::shared_ptr<Commands> commands, const Status& error) {
  loop_->Post([this, commands = std::move(commands), error] {
    events_.answering(*commands);
    for (RaftGroup::Applied& done : commands->callbacks)
      Guard("the callback of Propose", [&] { Take (&done)(error); });
  });
}

void Applier::Post(std::function<void()> callback) {
  loop_->Post(
      [this, callback = std::move(callback)] { Guard("RaftGroup", callback); });
}

}  // namespace strata::raft
