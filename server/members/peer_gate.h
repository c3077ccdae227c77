#ifndef STRATA_SERVER_MEMBERS_PEER_GATE_H_
#define STRATA_SERVER_MEMBERS_PEER_GATE_H_

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "engine/store/store.h"
#include "server/history/greeting.h"
#include "server/members/member_context.h"
#include "server/replication/transport.h"

namespace strata::server {

// Admits a process as a peer only if it has this member's history, and responds
// at the URLs of the member that it claims to be. Also finds out when this
// member is the one that does not belong. Thread-safe.
class PeerGate final : public Handshake {
 public:
  // Both outlive this object.
  PeerGate(MemberContext* member, const engine::Store* store)
      : member_(member), store_(store) {}

  // Handshake.
  std::string Greet(MemberId to) const override;
  Status Dialed(MemberId member, std::string_view greeting) override;
  Status Called(MemberId member, std::string_view greeting) override;
  bool Refuses(MemberId member) const override;

  // Checks a greeting that came with a raft message.
  Status Heard(MemberId member, const Greeting& theirs);
  // The admitted peers that send greetings.
  std::vector<MemberId> Admitted() const;

  // Starts the comparisons of keys that are due. Returns the error with which
  // this member has to stop, or OK. Bound to the member's loop.
  Status Tick(MemberId leader);

 private:
  enum class Keys { kUnchecked, kWanted, kComparing, kAccepted, kDifferent };
  // The process that last responded at a member's URLs.
  struct Process {
    Greeting greeting;
    Time heard = {};
    Relation relation = Relation::kUnproven;
    Keys keys = Keys::kUnchecked;
    int failed_comparisons = 0;
    bool connected = false;
    // Since when the peer has reported another process as this member.
    std::optional<Time> sees_other_since;
  };

  Greeting Own(MemberId to) const REQUIRES(mutex_);
  Status Judge(MemberId member, const Greeting& theirs) REQUIRES(mutex_);
  void Update(const Greeting& theirs, Relation relation, Process* process)
      REQUIRES(mutex_);
  bool MayCall(MemberId member, const Greeting& theirs) const REQUIRES(mutex_);
  void Warn(MemberId member, const Status& why) REQUIRES(mutex_);
  void CheckKeys(MemberId member, const Greeting& theirs);
  Status CheckBelonging() const REQUIRES(mutex_);
  std::string DescribeBoth(MemberId member, const History& theirs) const;

  MemberContext* const member_;
  const engine::Store* const store_;
  std::atomic<bool> ever_refused_ = false;  // saves most messages the lock

  mutable Mutex mutex_;
  std::map<MemberId, Process> processes_ GUARDED_BY(mutex_);
  bool uses_raft_ GUARDED_BY(mutex_) = false;
  bool has_leader_ GUARDED_BY(mutex_) = false;
  std::optional<Time> leader_seen_ GUARDED_BY(mutex_);
  std::optional<Time> warned_ GUARDED_BY(mutex_);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_MEMBERS_PEER_GATE_H_
