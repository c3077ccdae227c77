#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/admission.h"
#include "extras/kubernetes/advice.h"
#include "extras/kubernetes/deletions.h"
#include "extras/kubernetes/judge.h"
#include "extras/kubernetes/revivals.h"
#include "library/db/undo/change.h"

namespace strata::kubernetes {

struct ObjectPlannerOptions {
  using Choice = std::function<bool(std::string_view key)>;

  std::string root = {};
  State past = {};
  State now = {};
  bool keep_new = false;
  // The edits are for `kubectl replace`, so they include those that the API
  // server should judge.
  bool for_kubectl = false;
  // Whether the user has selected the key by its name or its kind. If it stays
  // as it is, the result is then incomplete, even if it is a controller's.
  Choice is_named = nullptr;
  // Whether the user has selected it by its name. It then goes back even if an
  // operator has changed it, or if it is a deleted Node.
  Choice insists = nullptr;
  Choice is_doubtful = nullptr;  // as Related::IsDoubtful; may be null
  CommandLine line = {};
};

// Turns a plan that copies bytes into one that restores intent. The caller
// keeps the changes, and passes them twice: all to Add, and after Settle, to
// Finish. Its memory grows with the objects that come back or go, but holds no
// values. Used by one thread.
class ObjectPlanner {
 public:
  using Visit = std::function<void(const undo::Change&)>;

  explicit ObjectPlanner(ObjectPlannerOptions options)
      : options_(std::move(options)), facts_(options_.past, options_.now) {}
  ObjectPlanner(const ObjectPlanner&) = delete;
  ObjectPlanner& operator=(const ObjectPlanner&) = delete;

  // Whether the methods below may alter it.
  bool Concerns(const undo::Change& change) const;
  // False: drop the change. REQUIRES: it has its `current` value
  StatusOr<bool> Add(undo::Change* change);
  // `replay` visits the changes as Add has left them.
  Status Settle(const std::function<Status(const Visit&)>& replay);
  void Finish(undo::Change* change) const;
  // Of the edits that are printed although they may do harm.
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  bool AddGap(undo::Change* change);
  StatusOr<bool> SettleHelmRecord(undo::Change* change);
  Status KeepAutoscaledReplicas(undo::Change* change);
  StatusOr<Verdict> Decide(const Object* past, const Object* now);
  StatusOr<bool> AddObject(undo::Change* change);
  Status RestoreLostOwners(const Object& past, const Object& now,
                           Verdict* verdict);
  // Whether it is printed in spite of that verdict, which is kRisky.
  bool Overrides(const std::string& key, const Verdict& verdict);
  void NoteHiddenOwners(const Object* past, const Object* now,
                        const Verdict& verdict);
  void NoteRisks(const Object* past, const Object* now, const Verdict& verdict);
  void SettleRisks();
  void Leave(const Verdict& verdict, undo::Change* change) const;

  const ObjectPlannerOptions options_;
  Facts facts_;
  Admission admission_{&facts_};
  Revivals revivals_{&facts_};
  Deletions deletions_;
  std::vector<std::string> warnings_;
  // By key.

  std::map<std::string, std::string> delete_commands_;
  std::map<std::string, Verdict> overruled_;
  std::map<std::string, std::string> new_and_owned_;  // their UIDs
  // By UID: the key of each custom resource that changes, and of what would
  // lose data if its operator went back.
  std::map<std::string, std::string> operated_, endangered_;
  // The keys that get an old caBundle, and whether each is deleted now.
  std::map<std::string, bool> trusting_;
  // By namespace: the key of an object that has another UID now, and the keys
  // of the encrypted objects that would come back.
  std::map<std::string, std::string> replaced_;
  std::multimap<std::string, std::string> encrypted_;
  bool lacks_secrets_ = false;
  std::set<std::string> stuck_releases_;  // their records' keys, without vN
};

}  // namespace strata::kubernetes
