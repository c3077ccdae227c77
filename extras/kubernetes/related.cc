#include "extras/kubernetes/related.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "extras/kubernetes/facts.h"
#include "extras/readable/intent.h"
#include "extras/readable/object_change.h"

namespace strata::kubernetes {
namespace {

// Deletions that are further apart belong to separate commands.
constexpr auto kDeletionPause = std::chrono::minutes(1);
constexpr int64_t kDeletionChangesMax = 100'000;

struct Release {
  static Release Of(std::string_view value) {
    if (!value.contains("meta.helm.sh/")) return {};
    const Tree object = readable::DecodeStored(value);
    // A Deployment's controller copies the annotations to its ReplicaSets.
    if (readable::IsDerived(object)) return {};
    const Tree& annotations = MemberOf(object, "metadata", "annotations");
    return {TextOf(annotations, "meta.helm.sh/release-namespace"),
            TextOf(annotations, "meta.helm.sh/release-name")};
  }
  // Empty if that is unknown.
  static StatusOr<Release> OfNamespace(const std::string& key, State at) {
    const auto space = at.db->Get(key, at.revision);
    if (space.status().reason() == Reason::kCompacted) return Release();
    RETURN_IF_ERROR(space.status());
    return *space ? Of((**space)->value) : Release();
  }
  friend bool operator==(const Release&, const Release&) = default;

  bool empty() const { return name.empty(); }
  // The names go on with a number.
  KeyBounds Records(const std::string& root) const {
    const std::string stem =
        root + "secrets/" + space + "/" + readable::kHelmRecord + name + ".v";
    return {stem + "0", stem + ":"};
  }

  std::string space = {};
  std::string name = {};
};

// Helm begins by marking its newest record. Returns that revision, or 0.
// `has_deleted`: the release has lost objects, so an encrypted one is marked.
StatusOr<Revision> FindMark(const KeyBounds& records, State last,
                            bool has_deleted) {
  Revision newest;
  bool marked = false;
  RETURN_IF_ERROR(ForEachValue(last, records, [&](const KeyValue& kv) {
    if (kv.mod_revision < newest) return true;
    newest = kv.mod_revision;
    marked =
        readable::IsEncrypted(kv.value)
            ? has_deleted
            : HelmStatusOf(readable::DecodeStored(kv.value)) == "uninstalling";
    return true;
  }));
  return marked ? newest : Revision();
}

struct Deletion {
  Revision revision;
  std::string key;
  Release release = {};
};

// If the object's release had been uninstalled by `last`, the deletion began
// with Helm's mark. The result is only a suggestion, so errors are ignored.
Revision FindBeginning(const std::string& root, const Deletion& first,
                       State last) {
  if (first.release.empty()) return first.revision;
  const KeyBounds records = first.release.Records(root);
  bool is_installed = false;
  const Status status = ForEachValue(last, records, [&](const KeyValue&) {
    is_installed = true;
    return false;
  });
  if (!status.ok() || is_installed) return first.revision;
  const auto mark =
      FindMark(records, {last.db, first.revision}, /*has_deleted=*/true);
  return mark.ok() && *mark != Revision() ? *mark : first.revision;
}

// What people deleted just before the namespace, the newest first.
StatusOr<std::vector<Deletion>> LastDeletions(const ObjectSelector& objects,
                                              const Release& release,
                                              State last) {
  std::vector<Deletion> deletions;
  std::optional<Timestamp> time;
  ChangeIterator changes = last.db->Changes({.prefix = objects.root(),
                                             .until = last.revision + 1,
                                             .prev_kv = true,
                                             .reverse = true,
                                             .limit = kDeletionChangesMax,
                                             .skip_gaps = true,
                                             .component = objects.component()});
  for (const WatchedChange& change : changes) {
    const KeyValue& kv = *change.kv;
    if (kv.mod_revision > last.revision) time = change.time;
    if (time && change.time && *time - *change.time > kDeletionPause) break;
    if (kv.mod_revision > last.revision || !objects.Contains(kv.key)) continue;
    if (kv.key == objects.root() + "namespaces/" + objects.space()) break;
    readable::OptionalValue before, after;
    if (change.prev) before = (*change.prev)->value;
    if (!change.is_delete) after = kv.value;
    if (readable::IsFolded(objects, kv.key,
                           readable::CompareObjects(before, after)))
      continue;
    const std::string_view value = after.value_or(before.value_or(""));
    const Release its_release = Release::Of(value);
    const bool of_release = !release.empty() && its_release == release;
    if (IsGone(after ? &kv : nullptr)) {
      deletions.push_back({kv.mod_revision, std::string(kv.key), its_release});
      time = change.time;
    } else if (of_release || release.empty()) {
      break;
    }
  }
  // On etcd, it takes permission to watch all keys.
  if (changes.status().code() != Code::kPermissionDenied)
    RETURN_IF_ERROR(changes.status());
  return deletions;
}

// The release that had the namespace, if that release is gone. One that is
// still installed may have many namespaces.
StatusOr<Release> FindUninstalled(const std::string& root,
                                  const std::string& space, State past,
                                  State now) {
  ASSIGN_OR_RETURN(Release release,
                   Release::OfNamespace(root + "namespaces/" + space, past));
  if (release.empty()) return release;
  RETURN_IF_ERROR(
      ForEachValue(now, release.Records(root), [&release](const KeyValue&) {
        release = {};
        return false;
      }));
  return release;
}

// All keys under `root`, but for the kinds that controllers write all the time.
std::vector<KeyBounds> QuietRanges(const std::string& root) {
  std::set<std::string> skipped;
  for (const char* kind : readable::kTransientKinds)
    skipped.insert(root + kind);
  for (const char* kind : readable::kChurnKinds) skipped.insert(root + kind);
  std::vector<KeyBounds> ranges = {KeyBounds::OfPrefix(root)};
  for (const std::string& kind : skipped) {
    std::string end = std::exchange(ranges.back().end, kind);
    ranges.push_back({PrefixEnd(kind), std::move(end)});
  }
  return ranges;
}

// Those kinds are most of a cluster, and a chart rarely has them. So they are
// read only in the namespaces of `keys`, where a release has other objects.
std::vector<KeyBounds> BusyRanges(const std::string& root,
                                  const std::vector<std::string>& keys) {
  api::KeyIntervals ranges;
  for (const std::string& key : keys) {
    const std::string_view space = readable::ParseObjectKey(root, key)->space;
    if (space.empty()) continue;
    for (const char* kind : readable::kChurnKinds)
      ranges.Add(KeyBounds::OfPrefix((root + kind).append(space) + "/"));
  }
  return ranges.List();
}

// The UIDs without which Kubernetes deletes the object. A token has that of its
// account in an annotation.
std::vector<std::string> OwnerUidsOf(const Tree& object) {
  std::vector<std::string> uids;
  for (const Tree& owner : readable::OwnersOf(object))
    uids.push_back(TextOf(owner, "uid"));
  std::string account = TextOf(object, "metadata", "annotations",
                               "kubernetes.io/service-account.uid");
  if (!account.empty()) uids.push_back(std::move(account));
  return uids;
}

// Whether the past object is gone, terminating, or replaced by another.
bool WasDeleted(const KeyValue* past, const KeyValue* now) {
  if (past == nullptr) return false;
  if (IsGone(now)) return true;
  // An encrypted object that an undo has brought back has its old bytes.
  if (readable::IsEncrypted(past->value))
    return past->create_revision != now->create_revision &&
           past->value != now->value;
  return readable::UidOf(readable::DecodeStored(past->value)) !=
         readable::UidOf(readable::DecodeStored(now->value));
}

void AddIfDeleted(std::vector<std::string>* uids, const KeyValue* past,
                  const KeyValue* now) {
  if (WasDeleted(past, now))
    uids->push_back(readable::UidOf(readable::DecodeStored(past->value)));
}

}  // namespace

Status Related::ForEachDifference(std::span<const KeyBounds> ranges,
                                  const Visit& visit) const {
  const auto select = [&](const KeyValue* past, const KeyValue* now) {
    visit(past, now);
    return false;
  };
  const auto read = undo::PlanChanges(
      {.past = past_, .present = now_, .select = select}, ranges,
      [](const undo::Change&) { return Status::Ok(); });
  return read.status().reason() == Reason::kCompacted ? Status::Ok()
                                                      : read.status();
}

Status Related::AddReleases(std::span<const std::string> spaces) {
  if (spaces.empty()) return Status::Ok();
  std::vector<Release> uninstalled;
  for (const std::string& space : spaces) {
    ASSIGN_OR_RETURN(Release own, FindUninstalled(root_, space, past_, now_));
    if (own.empty()) continue;
    ranges_.Add(own.Records(root_));
    uninstalled.push_back(std::move(own));
  }
  const auto is_released = [&](const KeyValue* kv) {
    const Release release = kv != nullptr ? Release::Of(kv->value) : Release();
    return std::ranges::count(spaces, release.space) +
               std::ranges::count(uninstalled, release) >
           0;
  };
  std::vector<std::string> keys;
  std::string encrypted;  // the first such key elsewhere
  bool has_records = !uninstalled.empty();
  const auto visit = [&](const KeyValue* past, const KeyValue* now) {
    const KeyValue& kv = now != nullptr ? *now : *past;
    const auto place = readable::ParseObjectKey(root_, kv.key);
    if (!place) return;
    const std::string_view space =
        place->Is("namespaces") ? place->name : place->space;
    if (std::ranges::count(spaces, space) > 0) {
      has_records = has_records || place->is_helm_record();
    } else if (is_released(past) || is_released(now)) {
      keys.emplace_back(kv.key);
    } else if (encrypted.empty() && readable::IsEncrypted(kv.value) &&
               !place->is_helm_record()) {
      encrypted = kv.key;
    }
  };
  RETURN_IF_ERROR(ForEachDifference(QuietRanges(root_), visit));
  RETURN_IF_ERROR(ForEachDifference(BusyRanges(root_, keys), visit));
  if (has_records && !encrypted.empty())
    warning_ = Format(
        "encrypted objects elsewhere have changed too, such as {}; they do not "
        "show their Helm release, so if a chart has one outside its namespace, "
        "undo that by its name",
        Quoted(encrypted));
  for (const std::string& key : keys) {
    released_.insert(key);
    ranges_.Add(KeyBounds::OfKey(key));
    RETURN_IF_ERROR(AddIfGone(key));
  }
  return Status::Ok();
}

// What Kubernetes deletes with an object, though that is not its owner. The
// objects of a definition may own others, so this adds their UIDs.
Status Related::AddContents(const ObjectKey& place,
                            std::vector<std::string>* uids) {
  const std::string name(place.name);
  if (place.Is("services/specs")) {
    ranges_.Add(KeyBounds::OfKey(
        (root_ + "services/endpoints/").append(place.space) + "/" + name));
  } else if (place.Is("namespaces")) {
    ASSIGN_OR_RETURN(const auto space, ObjectSelector::Parse(root_, name, ""));
    ASSIGN_OR_RETURN(const auto ranges, RangesOf({&space, 1}, past_, now_));
    for (const KeyBounds& keys : ranges) {
      // A gap that may hide several kinds has other namespaces too.
      if (KindOf(root_, keys.begin, keys.end)) ranges_.Add(keys);
    }
  } else if (place.is_definition()) {
    const size_t dot = name.find('.');  // of PLURAL.GROUP
    const KeyBounds keys = KeyBounds::OfPrefix(root_ + name.substr(dot + 1) +
                                               "/" + name.substr(0, dot) + "/");
    ranges_.Add(keys);
    return ForEachDifference({&keys, 1}, std::bind_front(AddIfDeleted, uids));
  }
  return Status::Ok();
}

Status Related::AddObject(const std::string& key) {
  // Kubernetes' own cluster-scoped objects own no Secrets.
  const auto place = readable::ParseObjectKey(root_, key);
  if (place && (!place->space.empty() || !place->group.empty()))
    doubtful_spaces_.emplace(place->space);
  return AddIfGone(key);
}

Status Related::AddIfGone(const std::string& key) {
  std::vector<std::string> uids;
  const KeyBounds keys = KeyBounds::OfKey(key);
  RETURN_IF_ERROR(
      ForEachDifference({&keys, 1}, std::bind_front(AddIfDeleted, &uids)));
  const auto place = readable::ParseObjectKey(root_, key);
  if (uids.empty() || !place) return Status::Ok();
  RETURN_IF_ERROR(AddContents(*place, &uids));
  std::vector<std::string>& owners = owners_[std::string(place->space)];
  owners.insert(owners.end(), uids.begin(), uids.end());
  return Status::Ok();
}

StatusOr<std::vector<KeyBounds>> Related::Ranges() {
  for (auto& [space, uids] : owners_)
    RETURN_IF_ERROR(AddDependents(space, std::move(uids)));
  return ranges_.List();
}

void Related::AddDoubtful(std::string_view key) {
  const auto place = readable::ParseObjectKey(root_, key);
  if (!place || place->is_helm_record() || ranges_.Contains(key)) return;
  doubtful_.emplace(key);
  ranges_.Add(KeyBounds::OfKey(key));
}

Status Related::AddDependents(std::string_view space,
                              std::vector<std::string> uids) {
  ASSIGN_OR_RETURN(
      const auto scope,
      ObjectSelector::Parse(
          root_,
          space.empty() ? std::nullopt : std::optional<std::string>(space),
          ""));
  ASSIGN_OR_RETURN(auto ranges, RangesOf({&scope, 1}, past_, now_));
  std::erase_if(ranges, [this](const KeyBounds& keys) {
    const auto kind = KindOf(root_, keys.begin, keys.end);
    return kind && (kind->is_transient() ||
                    kind->Is("endpointslices", "minions", "pods"));
  });
  // By the owner's UID, a key and its UID.
  std::multimap<std::string, std::pair<std::string, std::string>> deleted;
  RETURN_IF_ERROR(ForEachDifference(ranges, [&](const KeyValue* past,
                                                const KeyValue* now) {
    if (!WasDeleted(past, now)) return;
    const Tree object = readable::DecodeStored(past->value);
    if (readable::IsEncrypted(past->value) && doubtful_spaces_.contains(space))
      AddDoubtful(past->key);
    for (const std::string& owner : OwnerUidsOf(object))
      deleted.emplace(owner, std::pair(past->key, readable::UidOf(object)));
  }));
  for (size_t i = 0; i < uids.size(); ++i) {
    while (const auto dependent = deleted.extract(uids[i])) {
      const auto& [key, uid] = dependent.mapped();
      ranges_.Add({key, KeyAfter(key)});
      uids.push_back(uid);
    }
  }
  return Status::Ok();
}

bool Related::Contains(const KeyValue* past, const KeyValue* now) const {
  const std::string_view key = (past != nullptr ? past : now)->key;
  return released_.contains(key) ||
         (ranges_.Contains(key) && WasDeleted(past, now));
}

StatusOr<Uninstall> FindUninstall(const std::string& root,
                                  const std::string& space, State last) {
  ASSIGN_OR_RETURN(const auto objects, ObjectSelector::Parse(root, space, ""));
  ASSIGN_OR_RETURN(const Release release,
                   Release::OfNamespace(root + "namespaces/" + space, last));
  ASSIGN_OR_RETURN(const auto deletions, LastDeletions(objects, release, last));
  Uninstall found = {last.revision};
  for (const Deletion& deletion : deletions) {
    if (!release.empty() && deletion.release == release)
      found.before = deletion.revision - 1;
  }
  if (!release.empty()) {
    ASSIGN_OR_RETURN(
        const Revision mark,
        FindMark(release.Records(root), last, found.before < last.revision));
    if (mark != Revision()) found.before = mark - 1;
  }
  if (deletions.empty() || deletions.back().revision > found.before)
    return found;
  const Revision began = FindBeginning(root, deletions.back(), last);
  found.warning = Format(
      "objects such as {} were deleted just before the namespace; to bring "
      "them back too, pass --to {}",
      Quoted(deletions.back().key), began.value() - 1);
  return found;
}

}  // namespace strata::kubernetes
