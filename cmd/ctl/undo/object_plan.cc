#include "cmd/ctl/undo/object_plan.h"

#include <chrono>
#include <set>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/text.h"
#include "extras/kubernetes/rebase.h"

namespace strata::ctl::undo {
namespace {

// How long the controllers get to delete a restored object again.
constexpr Duration kReactionTime = std::chrono::seconds(1);

Status ForEachChange(ChangeReader reader, const ObjectPlan::Sink& visit) {
  while (!reader.done()) {
    ASSIGN_OR_RETURN(Change change, reader.Next());
    RETURN_IF_ERROR(visit(std::move(change)));
  }
  return Status::Ok();
}

Status FinishAll(kubernetes::ObjectPlanner* planner,
                 const ChangeReader& changes, const ObjectPlan::Sink& sink) {
  RETURN_IF_ERROR(
      planner->Settle([&](const kubernetes::ObjectPlanner::Visit& visit) {
        return ForEachChange(changes, [&](const Change& change) {
          visit(change);
          return Status::Ok();
        });
      }));
  return ForEachChange(changes, [&](Change change) {
    planner->Finish(&change);
    return sink(std::move(change));
  });
}

}  // namespace

Status ObjectPlan::Add(Change change) {
  if (spool_ == nullptr && !planner_.Concerns(change))
    return sink_(std::move(change));
  ASSIGN_OR_RETURN(const bool stays, planner_.Add(&change));
  if (!stays) return Status::Ok();
  if (spool_ == nullptr) {
    ASSIGN_OR_RETURN(spool_, Spool::Create(env_, spool_path_));
  }
  return spool_->Add(change);
}

Status ObjectPlan::Finish() {
  if (spool_ == nullptr) return Status::Ok();
  ASSIGN_OR_RETURN(const ChangeReader changes, spool_->Read());
  return FinishAll(&planner_, changes, sink_);
}

Status RecheckObjects(Cluster* cluster, const Plan& plan) {
  const PlanHeader& header = plan.header();
  if (header.intent_root.empty()) return Status::Ok();
  Db* const db = cluster->db();
  ASSIGN_OR_RETURN(const auto present, cluster->Header(header.any_key));
  const Revision now(present.revision());
  kubernetes::ObjectPlanner planner(
      {.root = header.intent_root,
       .past = {db, std::min(now, Revision(header.target))},
       .now = {db, now},
       // The first plan has decided what the user's selection allows.
       .is_named = [](std::string_view) { return false; },
       .insists = [](std::string_view) { return true; }});
  std::set<std::string> judged;
  const auto refuse_if_left = [&](const Change& change) {
    if (change.action != Action::kLeave || !judged.contains(change.key))
      return Status::Ok();
    return Status(Code::kAborted,
                  Format("the cluster has changed since the plan was made, so "
                         "start a new undo. {} must stay as it is: {}",
                         Quoted(change.key),
                         change.value.substr(0, change.value.find('\n'))));
  };
  const auto judge = [&](Change change) -> Status {
    if (!IsWrite(change.action) || IsSecondWrite(change)) return Status::Ok();
    ASSIGN_OR_RETURN(const auto record, db->Get(change.key, now));
    if ((record ? (*record)->mod_revision.value() : 0) != change.guard &&
        (!record ||
         kubernetes::Rebase(**record, &change) != strata::undo::Fate::kPending))
      return Status::Ok();  // its guard fails
    if (record) change.current = (*record)->value;
    if (planner.Concerns(change)) judged.insert(change.key);
    RETURN_IF_ERROR(planner.Add(&change).status());
    return refuse_if_left(change);
  };
  RETURN_IF_ERROR(ForEachChange(plan.Remaining(), judge));
  return FinishAll(&planner, plan.Remaining(), refuse_if_left);
}

void SurvivalCheck::Add(const Change& change) {
  if (root_.empty() || !change.revives) return;
  const auto object = kubernetes::Object::Of(root_, change.key, change.value);
  // Controllers clean up finished Jobs and old ReplicaSets.
  if (!object.place.has_derived_kind() && !readable::IsTerminating(object.tree))
    uids_[change.key] = readable::UidOf(object.tree);
}

Status SurvivalCheck::AddEarlier(const Plan& plan) {
  // The plan does not record which of them were in conflict.
  if (root_.empty() || plan.checkpoint().conflicts > 0) return Status::Ok();
  return ForEachChange(plan.Applied(), [this](const Change& change) {
    Add(change);
    return Status::Ok();
  });
}

StatusOr<std::vector<std::string>> SurvivalCheck::FindDeleted(Db* db) const {
  std::vector<std::string> keys;
  if (!uids_.empty()) SleepFor(kReactionTime);
  for (const auto& [key, uid] : uids_) {
    ASSIGN_OR_RETURN(const auto now, db->Get(key));
    if (!now || kubernetes::IsGone(&**now) ||
        readable::UidOf(readable::DecodeStored((*now)->value)) != uid)
      keys.push_back(key);
  }
  return keys;
}

}  // namespace strata::ctl::undo
