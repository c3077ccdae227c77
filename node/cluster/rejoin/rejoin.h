#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/founding.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/recovery.h"
#include "node/common/options.h"
#include "node/directory/start_plan.h"
#include "node/node.h"

namespace strata::node::rejoin {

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
  FoundingCheck check_founding = nullptr;
  Restore restore = Restore::kNothing;  // which check_founding does
};

// Gives a member that has lost its data a new id and a fresh copy.
//
// Raft is safe only if a member remembers its votes and what it acknowledged.
// One that lost them could elect a second leader, or one without a committed
// write. So such a member never uses its id again: the leader removes that id,
// and adds a new one as a learner. The states are Record::Phase, on disk:
//
//   kEmpty    no data. It founds the cluster with its peers if all of them are
//             empty at one moment, and otherwise applies to the leader.
//   kDamaged  unusable data, still in place. It applies to the leader, and runs
//             on the old files again if it can and nothing has replaced it.
//   kChosen   it has an id, but has sent nothing under it. It sets the old
//             files aside and creates the log; each step can be repeated.
//   kStarted  an ordinary member. Damage leads back to kDamaged.
//
// Invariants:
//
// 1. An id is used by one directory, once. Every way to an id needs the nonce
//    of kEmpty or kDamaged, and kStarted erases it before the first message. So
//    a repeated application finds the same id, and a later loss cannot.
// 2. Each state is stored before a peer or the disk can show its effects, so a
//    crash at any point resumes.
// 3. No file is set aside before the leader has admitted the new id, which it
//    does for one member at a time, and only if a quorum remains.
// 4. Silence founds nothing: a peer that does not respond may have the data.
//
// This object serves one start of a node (NodeOptions::auto_rejoin):
//
//   Prepare, while the peer port serves Describe and Dialed
//   Node::Open, with the options that Prepare returns
//   Attach, and the peer port serves Describe and Apply
//
// If the node fails to open, fails later, or is to be replaced, and MayHeal
// says so, the caller stops it and starts again with a new Rejoin.
// Bound to deps.loop, except where noted.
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
  Tasks tasks_;
};

// Whether to start again after this failure of a node. Prepare then
// distinguishes a removal that the member requested from an operator's.
bool MayHeal(const Status& failure);

// Describes a running member. Those without the option respond too, so that
// others do not mistake them for etcd. Any thread.
PeerState DescribeNode(Node& node);
DataSummary DescribeData(Node& node);
// The reply of such a member to an application.
Status RejoinDisabledError();

}  // namespace strata::node::rejoin
