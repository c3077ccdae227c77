#include <unistd.h>

#include <future>
#include <utility>

#include "base/format.h"
#include "bench/measure/clock.h"
#include "bench/raft/rounds.h"
#include "strata/raft.h"

namespace strata::bench {
namespace {

// A state machine that returns the number of commands so far, so that each
// result shows that no command was lost or repeated.
class CommandCount final : public StateMachine {
 public:
  std::string Apply(uint64_t /*index*/, std::string_view /*command*/) override {
    return std::to_string(++count_);
  }
  Saver Snapshot() override {
    return [count = count_](std::ostream& out) {
      out << count;
      return Status::Ok();
    };
  }
  Status Restore(std::istream& in) override {
    return in >> count_ ? Status::Ok() : DataLossError("there is no count");
  }

 private:
  uint64_t count_ = 0;
};

// Proposes commands, and records their latencies. With one command in flight,
// it uses the blocking Propose. With more, each callback proposes the next
// command, so all methods but Run are called on the member's thread for
// callbacks.
class Proposer {
 public:
  Proposer(const RaftRound& round, RaftGroup* group)
      : round_(round), group_(group), command_(round.command_bytes, 'c') {}

  StatusOr<Measurement> Run() {
    if (round_.in_flight == 1) {
      for (bool goes_on = true; goes_on;) {
        const Clock::time_point began = Clock::now();
        goes_on = Record(began, group_->Propose(command_));
      }
    } else {
      RETURN_IF_ERROR(group_->ReadBarrier([this](const Status&) {
        for (uint32_t i = 0; i < round_.in_flight; ++i) Propose();
        EndIfIdle();
      }));
      ended_.get_future().wait();
      RETURN_IF_ERROR(group_->Stop());
    }
    RETURN_IF_ERROR(error_);
    return std::move(result_);
  }

 private:
  void Propose() {
    const Status status = group_->Propose(
        command_,
        [this, began = Clock::now()](const StatusOr<std::string>& got) {
          --in_flight_;
          if (Record(began, got)) Propose();
          EndIfIdle();
        });
    if (status.ok()) ++in_flight_;
    if (error_.ok()) error_ = status;
  }
  void EndIfIdle() {
    if (in_flight_ == 0) ended_.set_value();
  }
  // Checks one command's result, and records its latency. Returns whether to
  // propose another command.
  bool Record(Clock::time_point began, const StatusOr<std::string>& got) {
    if (!error_.ok()) return false;
    error_ = got.ok() ? round_.monitor->CheckInterrupt() : got.status();
    if (got.ok() && *got != std::to_string(++applied_))
      error_ =
          InternalError(Format("command {} got the result {}", applied_, *got));
    const Clock::time_point now = Clock::now();
    if (!error_.ok() || now >= start_ + round_.drive.duration) return false;
    if (now >= start_) result_.all.Add(now - start_, now - began);
    return true;
  }

  const RaftRound& round_;
  RaftGroup* const group_;
  const std::string command_;
  const Clock::time_point start_ = Clock::now() + round_.drive.warm_up;
  Measurement result_{.seconds = Seconds(round_.drive.duration)};
  uint32_t in_flight_ = 0;
  uint64_t applied_ = 0;
  Status error_;
  std::promise<void> ended_;
};

}  // namespace

StatusOr<Measurement> RunRaftGroup(const RaftRound& round) {
  RaftGroupOptions options;
  std::vector<int> listeners;
  for (const char* const name : {"a", "b", "c"}) {
    uint16_t port = 0;
    ASSIGN_OR_RETURN(listeners.emplace_back(), ListenOnLoopback(&port));
    options.peers[name] = "127.0.0.1:" + std::to_string(port);
  }
  for (const int listener : listeners) close(listener);
  CommandCount machine;
  const auto start = [&](const char* name) {
    options.name = name;
    return RaftGroup::Start(round.directory + "/" + name, options, &machine);
  };
  Followers followers;
  for (const char* const name : {"b", "c"}) {
    RETURN_IF_ERROR(followers.Fork([&]() -> Status {
      ASSIGN_OR_RETURN(const auto follower, start(name));
      for (;;) pause();
    }));
  }
  ASSIGN_OR_RETURN(const auto leader, start("a"));
  RETURN_IF_ERROR(leader->TransferLeadership("a"));
  return Proposer(round, leader.get()).Run();
}

}  // namespace strata::bench
