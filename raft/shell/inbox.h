#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/message.h"
#include "raft/raft.h"
#include "raft/shell/counters.h"
#include "raft/shell/machine.h"
#include "raft/shell/proposal.h"
#include "raft/shell/replica_options.h"
#include "raft/shell/transport.h"

namespace strata::raft {

// Holds work from other threads for a Replica until the node's loop
// takes it: clients' proposals and reads, the messages of other members, and
// tasks. Everything is bounded except the tasks, which come from the member
// itself.
//
// New work wakes the loop, once for everything that arrives before it runs.
// Requests stay queued until the loop asks for their kind (see Turn), so that
// they form batches. Proposals forwarded by followers are lost if raft cannot
// take them, so they may wait longer than those of our own clients.
class Inbox {
 public:
  using Done = std::function<void(const Status&)>;
  using Task = std::function<void()>;

  // Says which kinds of queued requests the loop is ready to take now.
  struct Turn {
    static constexpr size_t kNever = SIZE_MAX;

    // Proposals are taken only once this many are queued, or once the forwarded
    // ones alone fill a batch of the log.
    size_t min_proposals = 1;
    bool reads = true;
    bool forwarded = true;
  };
  struct Requests {
    std::vector<std::unique_ptr<Proposal>> own;
    std::vector<Message> forwarded;  // of kind kPropose
    size_t proposals = 0;            // own ones, and the entries of `forwarded`
    std::vector<Done> reads;
  };

  // Queued work other than requests.
  struct Work {
    std::vector<Message> messages;
    std::vector<Task> tasks;
    uint64_t message_bytes = 0;

    bool empty() const { return messages.empty() && tasks.empty(); }
  };

  // The inbox posts `wake` to `loop` when work arrives. `wake` must call Take
  // until that returns false, or post itself again. `loop` and `counters`
  // outlive the inbox.
  template <typename Function>
  Inbox(Loop* loop, ShellCounters* counters, Function wake)
      : counters_(counters), post_wake_([loop, wake] { loop->Post(wake); }) {}

  // --- Any thread ---

  // If too many proposals are in flight, or after Stop, the proposal is refused
  // on the caller's thread.
  void Propose(std::unique_ptr<Proposal> proposal) EXCLUDES(mutex_);
  // Like Propose, for a linearizable read.
  void ReadIndex(Done done) EXCLUDES(mutex_);
  // Queues a message from another member. If too many are queued, drops it, as
  // a network might, and returns false.
  bool Receive(Message message) EXCLUDES(mutex_);
  void Run(Task task) EXCLUDES(mutex_);
  // Clients are refused from now on, and messages are dropped. Tasks still run.
  void Stop() EXCLUDES(mutex_);
  // Counts the proposals that were taken on and not yet answered. The code that
  // answers one decrements the count.
  std::atomic<uint64_t>* in_flight() { return &in_flight_; }
  uint64_t proposals_in_flight() const {
    return in_flight_.load(std::memory_order_relaxed);
  }

  // --- The node's loop ---

  // Moves the queued messages and tasks to *work, which must be empty. Returns
  // true if there were any, or if requests that `turn` allows are queued; those
  // are left for TakeRequests. After a return of false, the next such work or
  // request wakes the loop.
  bool Take(const Turn& turn, Work* work) EXCLUDES(mutex_);
  // Removes and returns the requests that `turn` allows, each kind in the order
  // of arrival.
  Requests TakeRequests(const Turn& turn) EXCLUDES(mutex_);
  size_t QueuedProposals() const EXCLUDES(mutex_);

 private:
  bool ProposalsAreDue() const REQUIRES(mutex_);
  bool ReadsAreDue() const REQUIRES(mutex_);
  Status Admit(const Proposal& proposal) const REQUIRES(mutex_);
  bool ForwardedFillBatch() const REQUIRES(mutex_);
  void Wake() REQUIRES(mutex_);

  ShellCounters* const counters_;
  // Posts `wake` in its own type, because posting a Task would allocate.
  const Task post_wake_;
  std::atomic<uint64_t> in_flight_{0};

  mutable Mutex mutex_;
  Work work_ GUARDED_BY(mutex_);
  Requests requests_ GUARDED_BY(mutex_);
  uint64_t own_bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t forwarded_bytes_ GUARDED_BY(mutex_) = 0;
  Turn turn_ GUARDED_BY(mutex_);  // as last passed in by the loop
  // `wake` is posted or running.
  bool woken_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

// Receives other members' messages for a Replica. The transport calls it
// on any thread; all but the database of a snapshot goes through the inbox to
// the node's loop.
class InboxReceiver final : public Receiver {
 public:
  // All arguments, and what `world` points to, outlive the receiver.
  InboxReceiver(const ReplicaOptions* options, const ReplicaDeps& world,
                Raft* raft, Machine* machine, Inbox* inbox)
      : options_(options),
        world_(world),
        raft_(raft),
        machine_(machine),
        inbox_(inbox) {}

  bool Receive(Message message) override;
  StatusOr<std::unique_ptr<IncomingSnapshot>> ReceiveSnapshot(
      Message message) override;
  uint32_t CompressedFormat() const override;
  void Unreachable(MemberId member) override;
  void Gone(MemberId member) override;
  bool IsRemoved(MemberId member) const override;
  void RemovedHere() override;

 private:
  const ReplicaOptions* const options_;
  const ReplicaDeps world_;
  Raft* const raft_;  // bound to the node's loop
  Machine* const machine_;
  Inbox* const inbox_;
  // Numbers the incoming snapshots, so that each gets its own temporary file.
  std::atomic<uint64_t> snapshots_received_{0};
};

}  // namespace strata::raft
