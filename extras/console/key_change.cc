#include "extras/console/key_change.h"

#include <utility>

#include "base/base64.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "extras/readable/object_change.h"
#include "strata/record.h"

namespace strata::console {
namespace {

// Kubernetes deletes an object in several revisions. A revert of the last would
// restore it as terminating, and one of the first conflicts with the others.
// Returns "" if the decoder lacks the memory to tell whether the object is
// terminating, because no command is then safe to suggest.
const char* UndoOf(const ChangedValues& values, Decoder* decoder) {
  if (!values.before) return "revert";
  const std::optional<bool> was = decoder->IsTerminating(*values.before);
  const std::optional<bool> is =
      values.after ? decoder->IsTerminating(*values.after) : false;
  if (!was.has_value() || !is.has_value()) return "";
  return (values.after ? *is && !*was : *was) ? "before_deletion" : "revert";
}

// Returns nullopt if the decoder cannot reserve the memory for the comparison.
std::optional<readable::ObjectChange> TryCompare(const ChangedValues& values,
                                                 Decoder* decoder) {
  if (values.before_unknown || (!values.before && !values.after))
    return readable::ObjectChange();
  return decoder->Compare(values.before, values.after);
}

}  // namespace

readable::ObjectSelector WholeCluster(const std::string& etcd_prefix) {
  // Only a namespace or an object can be invalid.
  return *readable::ObjectSelector::Parse(etcd_prefix, std::nullopt, "");
}

Json DescribeChange(const engine::PastChange& change) {
  Json json = {{"revision", std::to_string(change.kv.mod_revision.value())},
               {"created", std::to_string(change.kv.create_revision.value())},
               {"version", change.kv.version}};
  const WatchedChange timed = {.is_delete = change.is_delete,
                               .kv = Record({}, nullptr),
                               .prev = {},
                               .time = change.stamp.time(),
                               .user = std::string(change.stamp.user),
                               .deadline = change.deadline,
                               .by = std::string(change.stamp.by)};
  if (timed.time) json["time"] = UnixMillis(*timed.time);
  if (!timed.user.empty()) json["user"] = timed.user;
  if (!timed.by.empty()) json["by"] = timed.by;
  if (timed.expired()) json["expired"] = true;
  if (timed.deadline && !timed.is_delete)
    json["deadline"] = UnixMillis(*timed.deadline);
  return json;
}

std::string DescribeGap(const HistoryGap& gap) {
  const bool rule_helps = gap.cause == HistoryGap::Cause::kNoRule ||
                          gap.cause == HistoryGap::Cause::kTooOld;
  return gap.ToString() +
         (rule_helps ? ". To keep more from now on, use stratactl keep set"
                     : "");
}

StatusOr<std::optional<std::string>> ValueAt(const engine::Store& store,
                                             const std::string& key,
                                             Revision at) {
  const auto pinned = store.Pin();
  engine::PastReader past(*pinned);
  if (at <= Revision()) at = past.kept().revision();
  RETURN_IF_ERROR(engine::CheckNotSkipped(past.kept(), at));
  ASSIGN_OR_RETURN(const auto found, past.Find(key, at));
  if (found) return std::optional<std::string>(found->kv.value);
  return std::optional<std::string>();
}

ChangedValues ChangedValues::Of(const engine::PastChange& change) {
  ChangedValues values = {.before_unknown =
                              !change.prev && change.kv.version != 1};
  if (change.prev) values.before = change.prev->value;
  if (!change.is_delete) values.after = change.kv.value;
  return values;
}

StatusOr<ChangedValues> ChangedValues::Read(const engine::Store& store,
                                            const std::string& key,
                                            Revision revision) {
  if (revision <= Revision(1))
    return InvalidArgumentError("the first change has revision 2");
  ChangedValues values;
  ASSIGN_OR_RETURN(values.after, ValueAt(store, key, revision));
  auto before = ValueAt(store, key, revision - 1);
  values.before_unknown = before.status().reason() == Reason::kCompacted;
  if (values.before_unknown) return values;
  ASSIGN_OR_RETURN(values.before, std::move(before));
  return values;
}

Json ChangedValues::Describe(readable::Reveal reveal, Decoder* decoder) const {
  Json json = decoder->DescribePatch(before, after, reveal);
  json["before_unknown"] = before_unknown;
  json["manager"] = Compare(decoder).manager;
  return json;
}

Json ChangedValues::Classify(const std::string& etcd_prefix,
                             std::string_view key, Decoder* decoder) const {
  const readable::ObjectSelector cluster = WholeCluster(etcd_prefix);
  const auto compared = TryCompare(*this, decoder);
  const auto change = compared.value_or(readable::ObjectChange());
  Json json = {{"undo", ""}};
  if (const auto parts = readable::ParseObjectKey(cluster.root(), key)) {
    json["object"] = EncodeBase64(readable::KubectlName(*parts));
    json["namespace"] = EncodeBase64(parts->space);
    json["root"] = EncodeBase64(cluster.root());
    if (readable::IsFolded(cluster, key, change)) return json;
  }
  if (compared && !before_unknown && !change.by_controller &&
      !change.status_only && key != kApiServerCompactKey)
    json["undo"] = UndoOf(*this, decoder);
  return json;
}

readable::ObjectChange ChangedValues::Compare(Decoder* decoder) const {
  return TryCompare(*this, decoder).value_or(readable::ObjectChange());
}

}  // namespace strata::console
