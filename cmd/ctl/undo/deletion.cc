#include "cmd/ctl/undo/deletion.h"

#include <optional>

#include "base/format.h"
#include "base/text.h"
#include "extras/readable/object.h"

namespace strata::ctl::undo {
namespace {

enum class Phase { kAbsent, kActive, kTerminating, kUnreadable };

constexpr size_t kNamedMarkedObjects = 10;
constexpr int64_t kSearchedVersionsMax = 10'000;

struct ObjectVersion {
  Phase phase = Phase::kAbsent;
  Revision mod_revision = {};
  std::string uid = {};
};

// A key that is not Kubernetes' is active for as long as it exists.
StatusOr<ObjectVersion> ReadObject(const Selection& selection,
                                   const std::string& key, State state) {
  ASSIGN_OR_RETURN(const auto kv, state.db->Get(key, state.revision));
  if (!kv.has_value()) return ObjectVersion{};
  ObjectVersion version = {Phase::kActive, (*kv)->mod_revision};
  if (const auto object = readable::DecodeStored((*kv)->value);
      !object.is_null()) {
    if (readable::IsTerminating(object)) version.phase = Phase::kTerminating;
    version.uid = readable::UidOf(object);
  } else if (key.starts_with(selection.root) ||
             readable::IsEncrypted((*kv)->value)) {
    version.phase = Phase::kUnreadable;
  }
  return version;
}

// The change before a key's creation is its deletion, so this skips the rest.
// It returns 0 if there is none.
StatusOr<Revision> LastListedDeletion(const std::string& key, State at) {
  while (at.revision > Revision(1)) {
    const auto last =
        at.db->History(key, {.limit = 1, .revision = at.revision});
    if (last.status().reason() == Reason::kCompacted) break;
    RETURN_IF_ERROR(last.status());
    if (last->empty()) break;
    if (last->front().is_delete) return last->front().kv->mod_revision;
    at.revision = last->front().kv->create_revision - 1;
  }
  return Revision();
}

// An archive's History ends at a base, but its Changes do not.
StatusOr<Revision> LastArchivedDeletion(const std::string& key, State at) {
  ASSIGN_OR_RETURN(const Revision listed, LastListedDeletion(key, at));
  if (listed != Revision()) return listed;
  const ChangeIterator last = at.db->Changes({.begin = key,
                                              .end = KeyAfter(key),
                                              .until = at.revision,
                                              .reverse = true,
                                              .limit = 1,
                                              .deleted = true,
                                              .skip_gaps = true});
  RETURN_IF_ERROR(last.status());
  if (last.Valid()) return last->kv->mod_revision;
  return NotFoundError("the archive has no deletion of it");
}

StatusOr<Revision> LastDeletion(Cluster* cluster, const std::string& key,
                                State at) {
  if (at.db != cluster->db()) return LastArchivedDeletion(key, at);
  ASSIGN_OR_RETURN(Revision last, cluster->LastDeletion(key, at.revision));
  if (last == Revision()) {
    ASSIGN_OR_RETURN(last, LastListedDeletion(key, at));
  }
  if (last != Revision()) return last;
  std::string text = "the cluster's history has no deletion of it";
  if (const std::string gap = DescribeGap(*at.db, key); !gap.empty())
    text += Format(": {}; pass --archive URL to search the archive", gap);
  if (key.contains("/namespaces/"))
    text += "; if only its objects are gone, pass --to";
  return NotFoundError(text);
}

// An undo may have canceled a deletion of the living object, which leaves no
// delete in the history. Returns the last revision at which the object was
// terminating, or 0. The history is only a hint here, so errors are ignored.
Revision LastCanceledMark(const std::string& key, State at) {
  ChangeIterator versions = at.db->Changes({.begin = key,
                                            .end = KeyAfter(key),
                                            .until = at.revision,
                                            .reverse = true,
                                            .limit = kSearchedVersionsMax,
                                            .skip_gaps = true});
  for (const WatchedChange& change : versions) {
    if (change.is_delete) break;
    if (readable::IsTerminating(readable::DecodeStored(change.kv->value)))
      return change.kv->mod_revision;
  }
  return Revision();
}

// An object that is absent just before a mark was restored with that mark, by
// an earlier undo. The search then continues with the deletion before.
StatusOr<Revision> SearchBeforeDeletion(Cluster* cluster,
                                        const Selection& selection,
                                        const std::string& key, State at) {
  ASSIGN_OR_RETURN(ObjectVersion version, ReadObject(selection, key, at));
  if (version.phase == Phase::kActive && !version.uid.empty()) {
    if (const Revision mark = LastCanceledMark(key, at); mark != Revision())
      version = {Phase::kTerminating, mark};
  }
  do {
    Revision changed = version.mod_revision;
    if (version.phase != Phase::kTerminating) {
      ASSIGN_OR_RETURN(changed, LastDeletion(cluster, key, at));
    }
    at.revision = changed - 1;
    ASSIGN_OR_RETURN(version, ReadObject(selection, key, at));
  } while (version.phase == Phase::kTerminating ||
           version.phase == Phase::kAbsent);
  if (version.phase == Phase::kActive) return at.revision;
  return FailedPreconditionError(
      Format("at revision {} its object is encrypted or unreadable; pass an "
             "earlier --to",
             at.revision));
}

std::string HowToGoBack(Cluster* cluster, const Selection& selection,
                        const std::string& key, State past) {
  const StatusOr<Revision> earlier =
      SearchBeforeDeletion(cluster, selection, key, past);
  return Format("pass {} to go back to before the deletion began",
                earlier.ok() ? Format("--to {}", earlier->value())
                             : "--archive URL --before-deletion");
}

StatusOr<std::vector<std::string>> NamespaceWarnings(Cluster* cluster,
                                                     const Selection& selection,
                                                     const std::string& space,
                                                     State past, State now,
                                                     bool raw) {
  std::vector<std::string> warnings;
  const std::string subject = Format("namespace {}", space);
  const std::string key = selection.NamespaceKey(space);
  const std::string then = Format(" at revision {}", past.revision);
  StatusOr<ObjectVersion> read = ReadObject(selection, key, past);
  if (read.status().reason() == Reason::kCompacted)
    read = ObjectVersion{.phase = Phase::kUnreadable};
  ASSIGN_OR_RETURN(const auto before, read);
  if (before.phase == Phase::kTerminating) {
    warnings.push_back(
        Format("{} was already terminating{}: objects may be missing, and "
               "Kubernetes will delete it again; {}",
               subject, then, HowToGoBack(cluster, selection, key, past)));
  } else if (before.phase == Phase::kAbsent) {
    warnings.push_back(
        Format("{} did not exist{}; check its name and --etcd-prefix, or pass "
               "--before-deletion to find when it last did",
               subject, then));
  } else if (before.phase == Phase::kUnreadable) {
    warnings.push_back(
        Format("cannot check whether {} was already terminating{}, because its "
               "object is encrypted or unreadable",
               subject, then));
  }
  ASSIGN_OR_RETURN(const auto current, ReadObject(selection, key, now));
  if (current.phase == Phase::kTerminating) {
    warnings.push_back(Format(
        "{} is still being deleted, so Kubernetes may delete restored objects; "
        "wait until it is gone, or stop kube-controller-manager first",
        subject));
  } else if (current.phase == Phase::kActive &&
             before.phase == Phase::kActive && current.uid != before.uid) {
    warnings.push_back(
        Format("{} has been created again; {}new objects are deleted unless "
               "you pass --keep-new",
               subject,
               raw ? "the old objects replace the new ones, and other " : ""));
  }
  return warnings;
}

}  // namespace

StatusOr<Revision> RevisionBeforeDeletion(Cluster* cluster,
                                          const Selection& selection,
                                          State latest) {
  const bool of_keys = selection.whole_spaces().empty();
  std::vector<std::string> keys = selection.keys;
  if (!of_keys) keys = {selection.NamespaceKey(selection.spaces[0])};
  for (size_t i = 0; i < selection.names.size(); ++i) {
    ASSIGN_OR_RETURN(keys.emplace_back(),
                     kubernetes::FindKey(latest.db, selection.objects[i],
                                         selection.names[i]));
  }
  Revision earliest = latest.revision;
  Revision last_written;
  for (const std::string& key : keys) {
    const StatusOr<Revision> found =
        SearchBeforeDeletion(cluster, selection, key, latest);
    RETURN_IF_ERROR(found.status().WithContext(
        Format("cannot find when the deletion of {} began",
               of_keys ? Printable(key, SIZE_MAX)
                       : Format("namespace {}", selection.spaces[0]))));
    ASSIGN_OR_RETURN(const ObjectVersion last,
                     ReadObject(selection, key, {latest.db, *found}));
    earliest = std::min(earliest, *found);
    last_written = std::max(last_written, last.mod_revision);
  }
  if (last_written <= earliest) return earliest;
  return FailedPreconditionError(
      "no revision has all of these keys as they were before their deletions; "
      "undo them one at a time");
}

StatusOr<bool> IsBackAlready(const Selection& selection, State past,
                             State now) {
  const std::string key = selection.NamespaceKey(selection.spaces[0]);
  ASSIGN_OR_RETURN(const ObjectVersion before,
                   ReadObject(selection, key, past));
  ASSIGN_OR_RETURN(const ObjectVersion current,
                   ReadObject(selection, key, now));
  return current.phase == Phase::kActive && current.uid == before.uid;
}

void DeletionWarnings::Inspect(const Change& change) {
  if (!strata::undo::IsPut(change.action)) return;
  const readable::Tree object = readable::DecodeStored(change.value);
  if (const auto key = readable::ParseObjectKey(selection_.root, change.key)) {
    const auto is_whole = [this](std::string_view space) {
      return std::ranges::count(selection_.whole_spaces(), space) > 0;
    };
    if (key->Is("namespaces") && is_whole(key->name)) return;
    const std::string home = readable::TextOf(object, "metadata", "annotations",
                                              "meta.helm.sh/release-namespace");
    if (is_whole(key->space) && !home.empty() && !is_whole(home))
      release_homes_.insert(home);
    if (key->is_helm_record()) written_homes_.emplace(key->space);
  }
  if (readable::IsTerminating(object) && ++marked_ <= kNamedMarkedObjects)
    marked_keys_.push_back(change.key);
}

StatusOr<std::vector<std::string>> DeletionWarnings::List(State past, State now,
                                                          bool raw) const {
  std::vector<std::string> warnings;
  for (const std::string& space : selection_.whole_spaces()) {
    ASSIGN_OR_RETURN(const auto more, NamespaceWarnings(cluster_, selection_,
                                                        space, past, now, raw));
    warnings.insert(warnings.end(), more.begin(), more.end());
  }
  for (const std::string& home : release_homes_) {
    if (raw || written_homes_.contains(home)) continue;
    warnings.push_back(
        Format("Helm's records of some objects are in the namespace {}, and do "
               "not go back; to undo that too, add its --namespace",
               ShellWord(home)));
  }
  for (const std::string& key : marked_keys_) {
    warnings.push_back(
        Format("{} was already terminating at revision {}, so Kubernetes will "
               "delete it again; {}",
               Printable(key, SIZE_MAX), past.revision,
               HowToGoBack(cluster_, selection_, key, past)));
  }
  if (marked_ > marked_keys_.size()) {
    warnings.push_back(Format("{} more objects were already terminating",
                              marked_ - marked_keys_.size()));
  }
  return warnings;
}

}  // namespace strata::ctl::undo
