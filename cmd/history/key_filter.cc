#include "cmd/history/key_filter.h"

#include <algorithm>

#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/history/log.h"
#include "extras/kubernetes/keys.h"
#include "library/db/key_intervals.h"

namespace strata::history {
namespace {

using readable::ObjectSelector;

// Returns the longest prefix that ends with a slash, and that the keys of all
// `selectors` share.
std::string CommonFolder(const std::vector<ObjectSelector>& selectors) {
  std::string common = selectors[0].prefix();
  for (const ObjectSelector& each : selectors)
    common.erase(std::ranges::mismatch(common, each.prefix()).in1,
                 common.end());
  return common.substr(0, common.rfind('/') + 1);
}

bool SelectsKind(const std::vector<ObjectSelector>& selectors,
                 const readable::ObjectKey& kind) {
  return std::ranges::any_of(selectors, [&](const ObjectSelector& each) {
    return !each.KeysOfKind(kind).empty();
  });
}

}  // namespace

readable::ObjectChange CompareRecords(const KeyDiff& records) {
  const auto value = [](const std::optional<Record>& record) {
    return record ? readable::OptionalValue((*record)->value) : std::nullopt;
  };
  return readable::CompareObjects(value(records.before), value(records.after));
}

StatusOr<KeyFilter> KeyFilter::Of(const CommonArguments& arguments,
                                  bool complete) {
  KeyFilter filter(&arguments, complete);
  std::string key = arguments.key.value_or("");
  bool is_prefix = arguments.prefix || !arguments.key;
  if (arguments.objects.given()) {
    if (arguments.prefix)
      return InvalidArgumentError(
          Format("{} takes KIND or KIND/NAME; remove --prefix",
                 arguments.objects.space ? "--namespace" : "--kubernetes"));
    std::vector<ObjectSelector>& objects = filter.objects_;
    for (const std::string& name : arguments.names.empty()
                                       ? std::vector{std::string()}
                                       : arguments.names) {
      ASSIGN_OR_RETURN(auto selector, arguments.objects.Select(name));
      objects.push_back(std::move(selector));
    }
    filter.found_.resize(objects.size());
    key = objects.size() == 1 ? objects[0].prefix() : CommonFolder(objects);
    is_prefix = objects.size() > 1 || !objects[0].is_one_key();
  }
  // It may come from an unset shell variable.
  if (key.empty() && !is_prefix) {
    return InvalidArgumentError("the key is empty; add --prefix for all keys");
  }
  filter.keys_ = is_prefix ? KeyBounds::OfPrefix(key) : KeyBounds::OfKey(key);
  return filter;
}

StatusOr<std::vector<KeyBounds>> KeyFilter::Ranges(Db* db, Revision from,
                                                   Revision to) const {
  if (!has_objects()) return std::vector{keys_};
  return kubernetes::RangesOf(objects_, {db, from}, {db, to});
}

void KeyFilter::Narrow(ChangesOptions* options) const {
  const ObjectSelector& first = objects_[0];
  if (objects_.size() == 1) {
    options->component = first.component();
    options->skip_prefixes = first.skip_prefixes();
    return;
  }
  const std::string& root = first.root();
  if (keys_.begin != root) return;
  const auto is_in_namespace = [&](const ObjectSelector& each) {
    const auto key = readable::ParseObjectKey(root, each.prefix());
    return key && !key->space.empty();
  };
  if (std::ranges::all_of(objects_, is_in_namespace))
    options->component = first.space();
  const auto skip_unless_selected = [&](const char* kind) {
    const std::string prefix = root + kind;
    if (!SelectsKind(objects_, *readable::ParseObjectKey(root, prefix)))
      options->skip_prefixes.emplace_back(kind);
  };
  std::ranges::for_each(readable::kChurnKinds, skip_unless_selected);
  std::ranges::for_each(readable::kTransientKinds, skip_unless_selected);
}

// Only the values tell a cordon from a heartbeat, and a day of heartbeats of
// 5,000 nodes has 19 GB of them. So a folded list of the whole cluster reads
// those kinds only so far.
Status KeyFilter::VisitChanges(
    Db* db, ChangesOptions options,
    const std::function<bool(const WatchedChange&)>& visit) {
  constexpr uint64_t kChurnBytesMax = 32 << 20;
  if (has_objects()) Narrow(&options);
  if (!folds_controllers() || !objects_[0].space().empty())
    return VisitNewestFirst(db, options, visit);
  for (const char* kind : readable::kTransientKinds)
    options.skip_prefixes.emplace_back(kind);
  uint64_t bytes = 0;
  Revision last;
  RETURN_IF_ERROR(
      VisitNewestFirst(db, options, [&](const WatchedChange& change) {
        const Revision revision = change.kv->mod_revision;
        if (std::exchange(last, revision) != revision &&
            bytes > kChurnBytesMax) {
          churn_unread_ = revision;
          return false;
        }
        const auto key =
            readable::ParseObjectKey(objects_[0].root(), change.kv->key);
        if (key && key->IsAny(readable::kChurnKinds))
          bytes += change.kv->value.size();
        return visit(change);
      }));
  if (churn_unread_ == Revision()) return Status::Ok();
  options.until = churn_unread_;
  for (const char* kind : readable::kChurnKinds)
    options.skip_prefixes.emplace_back(kind);
  return VisitNewestFirst(db, options, visit);
}

bool KeyFilter::Admit(std::string_view key,
                      const readable::ObjectChange& change) {
  const ObjectSelector* selector = nullptr;
  for (size_t i = 0; i < objects_.size(); ++i) {
    if (!objects_[i].Contains(key)) continue;
    selector = &objects_[i];
    found_[i] = true;
  }
  if (has_objects() && selector == nullptr) return false;
  matched_ = true;
  if (selector == nullptr || arguments_->show_status) return true;
  const bool is_status = change.status_only || selector->IsIncidentalEvent(key);
  if (!is_status && (complete_ || !readable::IsFolded(*selector, key, change)))
    return true;
  ++(is_status ? folded_status_ : folded_others_);
  return false;
}

bool KeyFilter::Admit(const KeyDiff& records) {
  return Admit(records.key(), has_objects() ? CompareRecords(records)
                                            : readable::ObjectChange());
}

bool KeyFilter::Concerns(const HistoryGap& gap) const {
  if (!has_objects()) return true;
  if (gap.cause == HistoryGap::Cause::kPurged) {
    return std::ranges::any_of(objects_, [&](const ObjectSelector& each) {
      return each.Contains(gap.begin);
    });
  }
  const auto kind = kubernetes::KindOf(objects_[0].root(), gap.begin, gap.end);
  return !kind || (SelectsKind(objects_, *kind) &&
                   !(folds_controllers() && kind->is_transient()));
}

void KeyFilter::PrintNotes(std::ostream* err, bool saw_all) const {
  if (folded_status_ + folded_others_ > 0) {
    *err << "Note: --show-status adds "
         << text::Counted(folded_status_ + folded_others_, "change")
         << " of status"
         << (folded_others_ > 0 ? ", by controllers, or of Helm's records\n"
                                : "\n");
  }
  if (churn_unread_ != Revision()) {
    *err << "Note: Nodes, Pods, ReplicaSets and endpoints change so often that "
            "they were not read up to revision "
         << churn_unread_
         << "; name a kind or an object, or pass --namespace or --until\n";
  }
  for (size_t i = 0; saw_all && i < objects_.size(); ++i) {
    if (found_[i]) continue;
    *err << "Note: no matching object has changed "
         << (objects_.size() == 1
                 ? Format("at {}", NameText(objects_[i].prefix()))
                 : Format("for {}", NameText(arguments_->names[i])))
         << "; check the namespace, the kind and the name\n";
  }
}

std::string_view KeyFilter::SuggestObject() const {
  if (has_objects() || !api::IsOneKey(keys_)) return "";
  const auto object = readable::ObjectSelector::Parse(
      arguments_->objects.etcd_prefix, "default", keys_.begin);
  if (!object.ok() || !object->is_one_key()) return "";
  return " If it names a Kubernetes object, add --namespace or --kubernetes.";
}

}  // namespace strata::history
