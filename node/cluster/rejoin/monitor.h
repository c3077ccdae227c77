#pragma once

#include <functional>
#include <vector>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/survey.h"

namespace strata::node::rejoin {

// Watches a running member: completes its rejoin, ends CORRUPT alarms that a
// rejoin has made obsolete, and asks for its replacement if it is damaged. A
// damaged member keeps voting until the leader agrees. Bound to the context's
// loop.
class Monitor {
 public:
  // Called at most once, with a DataLoss status: the node must stop.
  using Replace = std::function<void(const Status&)>;

  Monitor(Context* context, const OpenNode& open, Replace replace);

 private:
  void Check();
  void CheckAfter(int timeouts);
  void NoteProgress();
  void EndUsedInvitations();
  void Compared(const HashVote& vote);
  void EndAlarm(MemberId member);
  void AskForReplacement(const Status& damage);
  void Agreed(const Status& damage, const Application& application,
              const std::vector<Urls>& peers);
  void GiveUpLeadership();

  Context* const context_;
  const OpenNode open_;
  const Replace replace_;
  bool reported_ = false;
  int minority_votes_ = 0;  // in a row
  Tasks tasks_;
};

}  // namespace strata::node::rejoin
