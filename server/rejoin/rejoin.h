#ifndef STRATA_SERVER_REJOIN_REJOIN_H_
#define STRATA_SERVER_REJOIN_REJOIN_H_

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "server/directory/start_plan.h"
#include "server/node/node.h"
#include "server/options.h"
#include "server/rejoin/context.h"
#include "server/rejoin/founding.h"
#include "server/rejoin/protocol.h"
#include "server/rejoin/recovery.h"
#include "server/rejoin/strand.h"

namespace strata::server::rejoin {

class Admissions;
class Applicant;
class Monitor;

// The inputs to a member's start.
struct Start {
  // Why the previous node of this process ended; OK if there was none.
  Status failure = {};
  bool was_running = false;  // that node had opened its files
  bool may_found = true;     // --initial-cluster-state is "new"
  PeerState former = {};     // that node, when it stopped
  // --recover-from and --recovery-id; empty if this directory has used the id.
  std::string recover_from = {};
  std::string recovery_id = {};
  bool discard_later_commits = false;
  bool skips_revisions = false;  // the caller does so after a recovery
  FoundingCheck check_founding = nullptr;
};

// NodeOptions::auto_rejoin, for one start of a node:
//
//   Prepare, while the peer port serves Describe and Dialed
//   Node::Open, with the options that Prepare returns
//   Attach, and the peer port serves Describe and Apply
//
// If the node fails to open, fails later, or is to be replaced, and MayHeal
// says so, the caller stops it and starts again with a new Rejoin. A crash at
// any point resumes. Bound to deps.loop, except where noted.
class Rejoin {
 public:
  using Prepared = std::function<void(StatusOr<NodeOptions>)>;

  Rejoin(const NodeOptions& options, const Deps& deps);
  ~Rejoin();

  // Calls `done` once the directory has an id that is safe to use. It waits for
  // peers without limit. An error is final.
  void Prepare(const Start& start, const Prepared& done);
  // `replace` is called at most once, with the reason why the node must stop.
  void Attach(const OpenNode& open, std::function<void(const Status&)> replace);
  void Detach();  // before the node stops

  // Requests from peers. Any thread; a reply is dropped if this is destroyed.
  void Describe(std::function<void(const PeerState&)> reply);
  // `certified`: the caller presented a verified peer certificate.
  void Apply(const Application& application, bool certified,
             std::function<void(StatusOr<Admission>)> reply);
  void Dialed(const Urls& urls);

 private:
  StatusOr<StartFacts> GatherFacts(const Start& start);
  void Execute(const Start& start, Contents contents, const StartPlan& plan,
               const Prepared& done);
  StatusOr<NodeOptions> Force(const Start& start, const StartPlan& plan);
  // Updates the record of a member that needs a new id.
  Status GiveUpId(const Start& start, Contents contents,
                  StartPlan::Cause cause);
  void FindId(const Start& start, Contents contents, const Prepared& done);
  Status LockRecord();
  Status LoadRecord();
  Status MarkSuperseded(const PeerState& former);
  Status MarkDamaged(const Status& damage);
  Status KeepData();
  Status CreateLog();
  StatusOr<NodeOptions> Finish();

  Context context_;
  std::unique_ptr<File> lock_;
  Node* node_ = nullptr;
  std::unique_ptr<Recovery> recovery_;
  std::unique_ptr<Applicant> applicant_;
  std::unique_ptr<Admissions> admissions_;
  std::unique_ptr<Monitor> monitor_;
  Strand strand_;
};

// Whether to start again after this failure of a node. Prepare then
// distinguishes a removal that the member requested from an operator's.
bool MayHeal(const Status& failure);

// Describes a running member. Those without the option respond too, so that
// others do not mistake them for etcd. Any thread.
PeerState DescribeNode(const Node& node);
// The reply of such a member to an application.
Status RejoinDisabledError();

}  // namespace strata::server::rejoin

#endif  // STRATA_SERVER_REJOIN_REJOIN_H_
