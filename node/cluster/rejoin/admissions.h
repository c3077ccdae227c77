#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/survey.h"

namespace strata::node::rejoin {

// The leader's side: decides on applications, removes the old id and adds the
// new one. It stores nothing, so any later leader can finish what it began.
// Bound to the context's loop.
class Admissions {
 public:
  using Reply = std::function<void(StatusOr<Admission>)>;

  Admissions(Context* context, const OpenNode& open)
      : context_(context), open_(open), tasks_(context->deps.loop) {}

  // `certified`: the caller presented a verified peer certificate.
  void Apply(const Application& application, bool certified, Reply reply);

 private:
  struct Case {
    Application application;
    bool certified = false;
    Reply reply;
    MemberId id = {};  // the new one
    snapshot::Membership membership = {};
    std::optional<snapshot::MemberRecord> old = {};
    std::map<MemberId, StatusOr<PeerState>> answers = {};  // of the others
  };
  using CasePtr = std::shared_ptr<Case>;  // shared with pending callbacks

  Status CheckRequest(const Case& pending) const;
  void Examine(const CasePtr& pending);
  void AskMembers(const CasePtr& pending);
  void Decide(const CasePtr& pending);
  Status CheckOldIsGone(const Case& pending);
  bool HasBeenSilent(MemberId id);
  void WatchSilentMembers();
  Status CheckQuorum(const Case& pending) const;
  Status CheckTurn(const Case& pending);
  void RemoveOld(const CasePtr& pending);
  void AddNew(const CasePtr& pending);
  Admission Admit(MemberId id) const;
  void Finish(const CasePtr& pending, const StatusOr<Admission>& result);

  Context* const context_;
  const OpenNode open_;
  size_t pending_ = 0;
  // The applicant that has the turn, until its change is done or time is up.
  std::string turn_;
  Time turn_end_ = {};
  bool changing_ = false;
  std::map<std::string, Time> admitted_;  // recently, by name
  // Since an application first found them silent, without interruption.
  std::map<MemberId, Time> silent_since_;
  bool watching_ = false;
  Status last_refusal_;
  Tasks tasks_;
};

}  // namespace strata::node::rejoin
