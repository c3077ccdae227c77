#include "cmd/ctl/undo/deletion.h"

#include <optional>

#include "cmd/ctl/undo/kubernetes.h"

namespace strata::ctl::undo {
namespace {

enum class Phase { kAbsent, kActive, kTerminating, kUnreadable };

struct NamespaceVersion {
  Phase phase = Phase::kAbsent;
  int64_t mod_revision = 0;
  std::string uid = {};
};

StatusOr<NamespaceVersion> ReadNamespace(const Selection& selection,
                                         State state) {
  ASSIGN_OR_RETURN(const auto kv,
                   state.source->Get(selection.NamespaceKey(), state.revision));
  if (!kv.has_value()) return NamespaceVersion{};
  const std::optional<ObjectMeta> meta = ParseObjectMeta(kv->value());
  return NamespaceVersion{.phase = !meta               ? Phase::kUnreadable
                                   : meta->terminating ? Phase::kTerminating
                                                       : Phase::kActive,
                          .mod_revision = kv->mod_revision(),
                          .uid = meta ? meta->uid : ""};
}

StatusOr<int64_t> SearchBeforeDeletion(const Selection& selection, State at) {
  ASSIGN_OR_RETURN(NamespaceVersion version, ReadNamespace(selection, at));
  int64_t changed = version.mod_revision;
  if (version.phase != Phase::kTerminating) {
    ASSIGN_OR_RETURN(changed, at.source->LastDeletion(selection.NamespaceKey(),
                                                      at.revision));
  }
  do {
    at.revision = changed - 1;
    ASSIGN_OR_RETURN(version, ReadNamespace(selection, at));
    changed = version.mod_revision;
  } while (version.phase == Phase::kTerminating);
  if (version.phase == Phase::kActive) return at.revision;
  return FailedPreconditionError(
      "at revision " + std::to_string(at.revision) + " its object is " +
      (version.phase == Phase::kAbsent ? "missing"
                                       : "encrypted or unreadable") +
      "; pass an earlier --to-revision or --to-time");
}

}  // namespace

StatusOr<int64_t> RevisionBeforeDeletion(const Selection& selection,
                                         State latest) {
  StatusOr<int64_t> found = SearchBeforeDeletion(selection, latest);
  if (found.ok()) return found;
  return found.status().WithContext(
      "cannot find when the deletion of namespace " + selection.space +
      " began");
}

bool RevivesObject(const Selection& selection, const KeyValue* past,
                   const KeyValue* now) {
  // Only Events have a lease, and the collector ignores them.
  if (past == nullptr || past->lease() != 0) return false;
  if (now != nullptr && now->value() == past->value()) return false;
  const auto key = ParseObjectKey(selection.root, past->key());
  if (!key || key->space != selection.space) return false;
  if (now == nullptr) return true;
  const auto before = ParseObjectMeta(past->value());
  const auto current = ParseObjectMeta(now->value());
  return before && current && before->uid != current->uid;
}

StatusOr<std::vector<std::string>> NamespaceWarnings(const Selection& selection,
                                                     State past, State now,
                                                     bool revives) {
  std::vector<std::string> warnings;
  const std::string subject = "namespace " + selection.space;
  const std::string then = " at revision " + std::to_string(past.revision);
  ASSIGN_OR_RETURN(const auto before, ReadNamespace(selection, past));
  if (before.phase == Phase::kTerminating) {
    const StatusOr<int64_t> earlier = RevisionBeforeDeletion(selection, past);
    warnings.push_back(
        subject + " was already terminating" + then +
        ": objects may be missing, and Kubernetes will delete it again; pass " +
        (earlier.ok() ? "--to-revision " + std::to_string(*earlier)
                      : "--archive URL --before-deletion") +
        " to go back to before the deletion began");
  } else if (before.phase == Phase::kAbsent) {
    warnings.push_back(subject + " did not exist" + then +
                       "; check its name and --etcd-prefix, or pass "
                       "--before-deletion to find when it last did");
  } else if (before.phase == Phase::kUnreadable) {
    warnings.push_back("cannot check whether " + subject +
                       " was already terminating" + then +
                       ", because its object is encrypted or unreadable");
  }
  ASSIGN_OR_RETURN(const auto current, ReadNamespace(selection, now));
  if (current.phase == Phase::kTerminating) {
    warnings.push_back(subject +
                       " is still being deleted, so Kubernetes may delete "
                       "restored objects; wait until it is gone, or stop "
                       "kube-controller-manager first");
  } else if (current.phase == Phase::kActive &&
             before.phase == Phase::kActive && current.uid != before.uid) {
    warnings.push_back(subject +
                       " has been created again; the old objects replace the "
                       "new ones, and other new objects are deleted unless you "
                       "pass --keep-new");
  }
  if (revives) {
    warnings.push_back(
        "restart kube-controller-manager before this undo, unless you have "
        "done so since the deletion: its garbage collector may still have the "
        "deleted objects of " +
        subject + " in its queue, and would delete them again");
  }
  return warnings;
}

}  // namespace strata::ctl::undo
