#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/loop.h"
#include "base/types.h"
#include "node/cluster/lineage/greeting.h"

namespace strata::node {

// The processes that call as a member, but do not respond at its peer URLs.
// Such a *stand-in* is usually the member itself, behind NAT or at a new
// address. It may also be a copy, which only the original's absence lets in.
// So at most one is admitted for each member, and what it has promised binds
// every process that follows it. Not thread-safe.
class StandIns {
 public:
  // Notes a call of `process`, and returns how long it has been waiting.
  Duration Wait(MemberId member, uint64_t process, Time now);
  // Admits the caller, or notes another call of the admitted one.
  void Admit(MemberId member, const Greeting& caller, Time now);
  bool IsAdmitted(MemberId member, uint64_t process) const;
  // The admitted process, if it has called recently; otherwise 0.
  uint64_t Running(MemberId member, Time now) const;
  // The members whose stand-in has been running for longer than a network
  // takes to recover.
  std::vector<MemberId> Lasting(Time now) const;

  // The admitted process, if there is one, has voted or acknowledged entries.
  void Promised(MemberId member, Term term);
  // Whether `other` lacks a term or an entry that the member's stand-in had on
  // its disk. It then runs on another directory, and could break that promise.
  // The verdict is permanent.
  bool Outdates(MemberId member, const Greeting& other);
  uint64_t Outdated(MemberId member) const;  // the last such process, or 0

  // A process responds at the member's URLs.
  void Dismiss(MemberId member);
  template <typename Predicate>
  void ForgetIf(Predicate removed) {
    std::erase_if(members_, removed);
  }

 private:
  struct State {
    uint64_t waiting = 0;
    std::optional<Time> waiting_since = {};

    bool admitted = false;
    uint64_t process = 0;  // 0: etcd, or a release without greetings
    Time since = {};
    Time called = {};
    Term term = {};
    LogIndex applied = {};

    uint64_t outdated = 0;
  };

  std::map<MemberId, State> members_;
};

}  // namespace strata::node
