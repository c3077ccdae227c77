#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/types.h"
#include "extras/console/answer.h"
#include "node/state/apply_result.h"
#include "snapshot/snap_file.h"

namespace strata::console {

// The cluster as one member sees it at one instant. A value.
struct ClusterState {
  Term term = {};
  MemberId leader = {};
  snapshot::Membership membership = {};
  std::vector<node::AlarmRecord> alarms = {};
  std::set<MemberId> connected = {};
};

// What has happened to the cluster since this member started, found by
// comparing successive states. Not thread-safe.
//
//   kind           member            detail
//   started        this one          Strata's version
//   leader         the leader        its term, which began earlier
//   elected        the leader        its term
//   no_leader      this one
//   alarm, cleared the alarm's       its type
//   added          the new one       "learner" or "voter"
//   rejoined       the new one       the removed ID that had its peer URLs
//   promoted, removed, moved (to other peer URLs), lost, back (its connection)
//   step           this one          the name of a step of --auto-rejoin
//   version        none              the cluster's version
class Timeline {
 public:
  static constexpr size_t kMaxEvents = 200;

  explicit Timeline(MemberId self) : self_(self) {}

  void Observe(ClusterState state, Time now);
  void Add(Time time, const char* kind, MemberId member,
           std::string detail = "");

  // The number of events so far, the forgotten ones included.
  uint64_t count() const { return count_; }
  // {"events":[{"age":3.5,"kind":"elected","member":"8e9e05c52164694d",
  //             "name":"a","detail":"7"}]}, the oldest first. "age" is in
  // seconds, so the members' clocks need not agree.
  Json Describe(Time now) const;

 private:
  struct Event {
    Time time = {};
    const char* kind = "";
    MemberId member = {};
    std::string name = {};
    std::string detail = {};
  };

  void CompareLeaders(const ClusterState& before, Time now);
  void CompareMembers(const ClusterState& before, Time now);
  void CompareAlarms(const ClusterState& before, Time now);
  void CompareConnections(const ClusterState& before, Time now);
  std::string NameOf(MemberId id) const;

  const MemberId self_;
  ClusterState state_;
  Term leader_term_;  // of the last leader; 0: there has been none
  std::set<MemberId> lost_;
  std::deque<snapshot::MemberRecord> removed_;  // the last few
  std::deque<Event> events_;
  uint64_t count_ = 0;
};

}  // namespace strata::console
