#ifndef STRATA_SERVER_MEMBERS_QUORUM_WITNESS_H_
#define STRATA_SERVER_MEMBERS_QUORUM_WITNESS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "raft/options.h"
#include "server/directory/data_dir.h"
#include "server/history/quorum_record.h"
#include "server/members/member_context.h"

namespace strata::server {

// Decides whether this member yields to one that was forced into a new cluster.
//
// A forcing gives up what the missing members held at that time, on the
// operator's word that they were gone. A quorum that had a leader throughout,
// or has accepted a client's write since, disproves that word. Electing a
// leader afterwards does not.
//
// The forced member may be unreachable until after this one has restarted, so
// the evidence is collected in advance and stored. A member that is being
// forced does not follow its leader, so while a peer is absent the file lags by
// at most an election timeout. Otherwise only a copy can be forced, and the
// file follows the writes loosely. Bound to the member's loop.
class QuorumWitness {
 public:
  // `member` outlives this object.
  explicit QuorumWitness(MemberContext* member) : member_(member) {}

  // Call once, while the member opens.
  void Load(const DataDir& dir);
  // Sees each output before any of it is acknowledged.
  void Observe(const raft::Output& output);
  void Tick(MemberId leader, LogIndex last_index, bool peer_absent);

  enum class Verdict { kYield, kWait, kDisproved };
  // Judges the forcing that began `lineage`, `age` ago. An age is the same on
  // all members, however their clocks differ.
  Verdict Judge(uint64_t lineage, Duration age);
  // A peer of the same history has the evidence.
  void Disprove(uint64_t lineage);
  uint64_t disproved() const { return record_.disproved; }

 private:
  uint64_t WallMillis() const;
  bool HasStalled(Time now) const;
  void NoteLeader();
  void ConfirmQuorum();
  void Confirmed(QuorumRecord::Span span);
  void Save(LogIndex last_index);

  MemberContext* const member_;
  QuorumRecord record_;
  raft::SoftState raft_;
  bool peer_absent_ = true;

  std::optional<Time> last_tick_;
  std::optional<Time> resumed_;  // after the process was paused
  std::optional<Time> leader_seen_;
  uint64_t span_begin_ = 0;

  bool confirming_ = false;
  Time next_confirmation_ = {};
  bool unsaved_ = false;
  Time next_save_ = {};
  // Shared with the task that writes the file, which may outlive this object.
  enum class Disk { kIdle, kWriting, kFailed };
  const std::shared_ptr<std::atomic<Disk>> disk_ =
      std::make_shared<std::atomic<Disk>>(Disk::kIdle);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_MEMBERS_QUORUM_WITNESS_H_
