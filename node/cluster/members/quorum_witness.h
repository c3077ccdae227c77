#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "node/cluster/lineage/quorum_record.h"
#include "node/cluster/members/member_context.h"
#include "node/directory/data_dir.h"
#include "raft/options.h"

namespace strata::node {

// Decides whether this member yields to one that was forced into a new cluster.
//
// A forcing gives up what the missing members held at that time, on the
// operator's word that they were gone. A quorum that had a leader throughout,
// or has accepted a client's write since, disproves that word. Electing a
// leader afterwards does not.
//
// The forced member may be unreachable until after this one has restarted, so
// the evidence is collected in advance, and stored in the background: twice in
// an election timeout while a peer is absent, and otherwise, when only a copy
// can be forced, loosely. The disk may delay that for any time, so:
//
//   - Stop stores everything.
//   - After a crash, the log has the writes that the file lacks. They are dated
//     by their proposer's clock, less the most that a peer's was seen to be
//     ahead, because a date that is too late would split a recovered cluster.
//   - A verdict is announced only after an attempt to store it has ended.
//
// Bound to the member's loop.
class QuorumWitness {
 public:
  // `member` outlives this object.
  explicit QuorumWitness(MemberContext* member) : member_(member) {}

  // Call once, while the member opens.
  void Load(const DataDir& dir);
  // Sees each output before any of it is acknowledged.
  void Observe(const raft::Output& output);
  void Tick(MemberId leader, LogIndex last_index, bool peer_absent);
  // A peer's wall clock is at least this far ahead of this member's.
  void NoteClockLead(uint64_t millis);
  // Blocks for the disk. Any thread, after raft has stopped.
  void Stop();

  enum class Verdict { kYield, kWait, kDisproved };
  // Judges the forcing that began `lineage`, `age` ago. An age is the same on
  // all members, however their clocks differ.
  Verdict Judge(uint64_t lineage, Duration age);
  // A peer of the same history has the evidence.
  void Disprove(uint64_t lineage);
  bool HasDisproved(uint64_t lineage) const {
    return record_.disproved == lineage;
  }
  // The disproved lineage that operators and peers may be told of, or 0.
  uint64_t announced() const { return announced_; }

 private:
  class RecordFile;

  uint64_t WallMillis() const;
  // Converts an entry's time to one that is not later by the local clock.
  uint64_t ToLocalMillis(uint64_t proposed) const;
  bool Leads() const { return raft_.role == raft::RoleName::kLeader; }
  bool HasStalled(Time now) const;
  void NoteLeader();
  void ConfirmQuorum();
  void Confirmed(QuorumRecord::Span span);
  void SaveSoon();
  // Returns the task that writes the current record.
  Loop::Function NewSave();

  MemberContext* const member_;
  QuorumRecord record_;
  raft::SoftState raft_;
  LogIndex log_end_;
  bool peer_absent_ = true;

  std::optional<Time> last_tick_;
  std::optional<Time> resumed_;  // after the process was paused
  std::optional<Time> leader_seen_;
  uint64_t span_begin_ = 0;

  bool confirming_ = false;
  Time next_confirmation_ = {};
  bool unsaved_ = false;
  Time next_save_ = {};
  std::shared_ptr<RecordFile> file_;
  QuorumRecord posted_;   // the last one given to file_
  uint64_t version_ = 0;  // of posted_
  uint64_t announced_ = 0;
};

}  // namespace strata::node
