#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "raft/raft.h"
#include "raft/shell/apply_queue.h"
#include "raft/shell/heartbeat_keeper.h"
#include "raft/shell/inbox.h"
#include "raft/shell/leader_snapshots.h"
#include "raft/shell/leadership/batch_pace.h"
#include "raft/shell/leadership/preference.h"
#include "raft/shell/leadership/quorum_pace.h"
#include "raft/shell/log_writer.h"
#include "raft/shell/machine.h"
#include "raft/shell/proposal.h"
#include "raft/shell/recent_log.h"
#include "raft/shell/replica_options.h"
#include "raft/shell/waiting_proposals.h"
#include "raft/shell/waiting_reads.h"
#include "wal/wal.h"

namespace strata::raft {

// Carries out the outputs of one Raft, by the rules of raft/README.md
// ("How the shell drives it"): sends its messages, writes its log, applies
// committed entries and replies to the waiting requests. Replica gives
// raft its inputs; HandleOutputs() must follow each of them before the loop
// continues.
//
// Bound to the node's loop; only status() may be called on any thread. The log
// is written on a loop of its own (log_writer.h), so that neither ticks nor
// heartbeats wait for a disk. Must be stopped, or its loops have ended, before
// it is destroyed.
class Shell {
 public:
  // Called on the node's loop, in the middle of an output: raft must not be
  // re-entered from them.
  struct Events {
    std::function<void(const SoftState& now)> leader_changed;
    // The member has failed permanently, and the machine has been notified. All
    // proposals that waited here have been given up.
    std::function<void()> failed;
  };

  // Takes the entries out of *options. All that is borrowed outlives the shell.
  Shell(ReplicaOptions* options, const ReplicaDeps& world,
        std::unique_ptr<Wal> wal, Machine* machine, Inbox* inbox,
        Events events);

  Raft* raft() { return &raft_; }
  const Raft& raft() const { return raft_; }
  WaitingProposals* proposals() { return &proposals_; }
  WaitingReads* reads() { return &reads_; }
  const ApplyQueue& applies() const { return apply_; }
  HeartbeatKeeper* keeper() { return &keeper_; }
  const SpacePolicy& space() const { return space_; }
  LeaderPreference* preference() { return &preference_; }
  const LeaderPreference& preference() const { return preference_; }
  // No client is served any more: the member has failed or is being stopped.
  bool ended() const { return failed_ || stopped_; }
  bool failed() const { return failed_; }
  // How long the oldest pending log write has waited.
  Duration LogWaits() const { return writer_.Waiting(); }
  // Whether the leader has been removed, and so appends no more proposals.
  bool LeaderIsRemoved() const;
  // Whether so many committed entries wait to be applied that the member must
  // accept no new ones.
  bool IsBackedUp() const;
  // Returns which kinds of queued requests the Replica should take from the
  // inbox now.
  Inbox::Turn Turn() const;
  // Call these after requests from the inbox have been given to raft. They time
  // the round trips, which decides how later requests are batched.
  void NoteProposals(size_t count);
  void NoteRead(ReadId id) { read_pace_.Began(id); }

  // Passes a message from another member to raft.
  void Step(Message message);
  // Like Step, for the proposals that other members have forwarded.
  void StepForwarded(std::vector<Message> proposals);
  // Call this after a round of incoming messages, because their
  // acknowledgements may have advanced the commit index.
  void NoteQuorum();
  // Carries out raft's outputs until none is left. It stops early if raft has
  // more appends for a lagging member, so that new input is not delayed, and
  // then schedules the rest itself.
  void HandleOutputs();
  // Runs deferred work that is now due. To be called at every tick.
  void OnTick();
  // Applies the committed entries that were waiting for capacity in the
  // machine, and then carries out raft's outputs.
  void CatchUp();
  // Stops the member permanently, and notifies the machine.
  void Fail(const Status& status);
  // See Replica::SnapshotTaken.
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     std::function<void(const Status&)> done);

  // Ends the work on the loop.
  void Stop();
  // Finishes pending log writes. Blocks; do not call on either loop.
  void StopLog();

  // The status as of the last HandleOutputs. Any thread.
  ReplicaStatus status() const;

 private:
  LogWriter::Options WriterOptions();
  void HandleOutput(Output* output);
  bool IsHandover(const Message& message) const;
  bool ShouldBatch() const;
  bool AnswersFirst(const Output& output) const;
  void SendMessages(std::vector<Message>* messages);
  void PrepareHeartbeats();
  void Persist(Output* output);
  void OnPersisted(OutputSequence sequence);
  void ApplyOrKeep(Output* output);
  void ApplyReady();
  void AnswerReads();
  void ReleaseLog();
  void Publish();

  // A copy of raft's state that any thread may read.
  struct Seen {
    std::atomic<uint64_t> term{0};
    std::atomic<uint64_t> leader{0};
    std::atomic<uint64_t> last{0};
    std::atomic<uint64_t> last_term = 0;
    std::atomic<uint64_t> committed{0};
  };

  const ReplicaOptions& options_;
  const ReplicaDeps world_;
  Machine* const machine_;
  Inbox* const inbox_;
  const Events events_;

  LogSpill spill_;
  RecentLog log_;
  Raft raft_;
  Output output_;  // its memory is reused
  WaitingProposals proposals_;
  WaitingReads reads_;
  HeartbeatKeeper keeper_;
  ApplyQueue apply_;
  LeaderSnapshots snapshots_;
  QuorumPace pace_;
  WritePace write_pace_;
  ReadPace read_pace_;
  SpacePolicy no_space_policy_;
  SpacePolicy& space_;
  LeaderPreference preference_;
  LogWriter writer_;
  LogIndex releasable_;  // a snapshot on the disk covers the log up to here
  MemberId successor_;  // set when this member, as a removed leader, hands over
  bool handling_outputs_ = false;
  bool failed_ = false;
  bool stopped_ = false;
  Seen seen_;  // written on the loop
};

}  // namespace strata::raft
