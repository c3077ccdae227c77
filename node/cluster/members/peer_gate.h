#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "engine/store/store.h"
#include "node/cluster/lineage/greeting.h"
#include "node/cluster/members/member_context.h"
#include "node/cluster/members/peer_report.h"
#include "node/cluster/members/quorum_witness.h"
#include "node/cluster/members/stand_ins.h"
#include "raft/shell/transport.h"

namespace strata::node {

// Decides which process is which peer, and finds out when this member is the
// one that does not belong. It refuses a process only on evidence:
//
//   - the process has another lineage;
//   - another one responds at the member's URLs, or has called as that member
//     from elsewhere within the last seconds;
//   - it does not respond at those URLs, and its --initial-cluster describes a
//     cluster at other addresses;
//   - it lacks what a stand-in has promised as that member (stand_ins.h).
//
// Silence at the URLs is no evidence, as etcd works behind NAT. It only delays
// a caller until this member has had time to dial them.
//
// Raft trusts that equal ids, indexes and terms mean equal entries. A restore,
// a rollback or a copied disk breaks that unseen. So both ends of a connection
// first exchange a Greeting, and each judges it alone, by the same symmetric
// rule (Relate). The process at a member's URLs is in one state of Keys:
//
//   kUnchecked -> kAccepted    one's epochs are a prefix of the other's
//              -> kDifferent   they contradict each other
//              -> kWanted -> kComparing -> either, by the hashes of their keys
//
// Its messages are refused while the comparison lasts. The verdict is kept for
// the process, because the epochs that proved it may be forgotten later; a
// restart is a new process, and is judged again. Only a response to this
// member's own dial changes that state, so a caller that claims an id cannot
// disturb the real member. etcd sends no greeting, and is admitted.
//
// Thread-safe. peer_gate.cc admits processes, and belonging.cc judges this one.
class PeerGate final : public raft::Handshake {
 public:
  // All outlive this object.
  PeerGate(MemberContext* member, const engine::Store* store,
           QuorumWitness* witness);

  // Handshake.
  std::string Greet(MemberId to) const override;
  Status Dialed(MemberId member, std::string_view greeting) override;
  Status Called(MemberId member, std::string_view greeting) override;
  bool Refuses(MemberId member) const override;

  // Checks a greeting that came with a raft message.
  Status Heard(MemberId member, const Greeting& theirs);
  // `member` has granted a vote or acknowledged entries in `term`.
  void Promised(MemberId member, Term term);
  // The admitted peers that send greetings, and respond at their URLs.
  std::vector<MemberId> Admitted() const;
  PeerReport Report() const;

  // Sets raft's term and the end of its log, for greetings. Bound to the
  // member's loop, once that runs.
  void SetPosition(Term term, LogIndex last_index);
  // Starts the comparisons of keys that are due. Returns the error with which
  // this member has to stop, or OK. Bound to the member's loop.
  Status Tick(MemberId leader);

 private:
  // A refused peer dials again within a second, so an older greeting is from a
  // process that has exited.
  static constexpr Duration kGreetingLifetime = std::chrono::seconds(3);

  enum class Keys { kUnchecked, kWanted, kComparing, kAccepted, kDifferent };
  // The process that last responded at a member's URLs.
  struct Process {
    Greeting greeting;
    Time heard = {};
    Relation relation = Relation::kUnproven;
    Keys keys = Keys::kUnchecked;
    int failed_comparisons = 0;
    std::optional<Revision> hashes_differ_at;
    // Since when the peer has reported another process as this member.
    std::optional<Time> sees_other_since;
    // When its lineage was forced, or else when that was first heard of.
    std::optional<Time> forced;
  };
  // A member of the cluster that this one was wrongly forced out of.
  struct Rival {
    MemberId member;
    Revision revision;
    Time heard;
  };

  Greeting Own(MemberId to) const REQUIRES(mutex_);
  bool ListsOtherCluster() const;
  bool IsConnected(MemberId member) const REQUIRES(mutex_);
  Status Judge(MemberId member, const Greeting& theirs) REQUIRES(mutex_);
  void Update(const Greeting& theirs, Relation relation, Process* process)
      REQUIRES(mutex_);
  Status CheckCaller(MemberId member, const Greeting& theirs) REQUIRES(mutex_);
  Status CheckStandIn(MemberId member, const Greeting& theirs) REQUIRES(mutex_);
  void Warn(MemberId member, const Status& why) REQUIRES(mutex_);
  void CheckKeys(MemberId member, const Greeting& theirs);
  std::string DescribeMismatch(MemberId member, const Greeting& theirs) const
      REQUIRES(mutex_);

  // belonging.cc
  bool IsRecent(Time heard) const;
  bool HasLeftBehind(const Process& process) const;
  Status CheckForcings() REQUIRES(mutex_);
  Status CheckBelonging() const REQUIRES(mutex_);
  std::string DescribeTwoClusters() const REQUIRES(mutex_);
  std::string DescribeRefusal(MemberId member, const Process& process) const
      REQUIRES(mutex_);
  PeerReport MakeReport() const REQUIRES(mutex_);
  void LogReport() REQUIRES(mutex_);

  MemberContext* const member_;
  const engine::Store* const store_;
  QuorumWitness* const witness_;          // used only on the loop
  std::vector<std::string> listed_urls_;  // of the peers in --initial-cluster
  // These save most messages the lock.
  std::atomic<bool> ever_refused_ = false;
  std::atomic<bool> ever_stood_in_ = false;

  mutable Mutex mutex_;
  std::map<MemberId, Process> processes_ GUARDED_BY(mutex_);
  // When a stream from each member's URLs last worked.
  std::map<MemberId, Time> connected_ GUARDED_BY(mutex_);
  StandIns stand_ins_ GUARDED_BY(mutex_);
  Term term_ GUARDED_BY(mutex_);
  LogIndex last_index_ GUARDED_BY(mutex_);
  std::optional<Time> last_tick_ GUARDED_BY(mutex_);  // only with raft
  bool has_leader_ GUARDED_BY(mutex_) = false;
  uint64_t disproved_ GUARDED_BY(mutex_) = 0;   // the witness's
  uint64_t clock_lead_ GUARDED_BY(mutex_) = 0;  // for the witness
  std::optional<Rival> rival_ GUARDED_BY(mutex_);
  std::optional<Time> leader_seen_ GUARDED_BY(mutex_);
  std::optional<Time> warned_ GUARDED_BY(mutex_);
  std::optional<Time> reported_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
