#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/member_context.h"
#include "node/common/feature.h"

namespace strata::node {

// Knows whether the other members of a raft cluster have a feature. They are
// asked at its first use, and regularly from then on.
//
// Only evidence refuses a request: a member counts as what it last said, and
// one that has never responded is trusted, because it may never return. If it
// turns out to be etcd, it ignores Strata's part of the entry, and applies the
// rest. For kept history, so is any member that is down.
//
// Thread-safe.
class FeatureSupport {
 public:
  using Done = std::function<void(const Status&)>;

  // `member` outlives this object.
  FeatureSupport(MemberContext* member, Feature feature)
      : member_(member), feature_(feature), tasks_(member->world.loop) {}

  // Calls `done`, immediately or on the loop, with the refusal or with OK. It
  // waits up to a second for members that have not been asked, or that refused.
  void Check(Done done);
  // Fails the waiting calls, and all later ones.
  void Stop();

 private:
  struct Peer {
    bool asking = false;
    bool asked = false;  // it has responded, failed, or taken too long
    Status refusal = {};
  };

  // These run on the loop.
  void Poll();
  void AskAll();
  void Heard(MemberId id, const StatusOr<MemberRelease>& release);
  void Decide(bool impatient);

  MemberContext* const member_;
  const Feature feature_;
  bool polling_ = false;  // bound to the loop

  Mutex mutex_;
  std::map<MemberId, Peer> peers_ GUARDED_BY(mutex_);
  std::vector<Done> waiting_ GUARDED_BY(mutex_);

  Tasks tasks_;
};

}  // namespace strata::node
