#include "member/console/key_change.h"

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "engine/keep/read/past_reader.h"
#include "readable/object.h"
#include "readable/object_change.h"
#include "readable/patch.h"
#include "strata/record.h"

namespace strata::console {
namespace {

// More would stall the browser.
constexpr int kPatchLines = 2000;

// Returns the number of lines that it removes.
int64_t CutPatch(std::string* patch) {
  size_t end = 0;
  for (int i = 0; i < kPatchLines && end < patch->size(); ++i)
    end = patch->find('\n', end) + 1;
  const int64_t removed =
      std::ranges::count(std::string_view(*patch).substr(end), '\n');
  patch->resize(end);
  return removed;
}

// Kubernetes deletes an object in several revisions. A revert of the last would
// restore it as terminating, and one of the first conflicts with the others.
bool BeginsOrEndsDeletion(const ChangedValues& values) {
  const auto terminating = [](const std::string& value) {
    const auto object = readable::DecodeObject(value);
    return object && readable::IsTerminating(*object);
  };
  if (!values.before) return false;
  if (!values.after) return terminating(*values.before);
  return terminating(*values.after) && !terminating(*values.before);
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
  ASSIGN_OR_RETURN(const auto found, past.Find(key, at));
  if (found) return std::optional<std::string>(found->kv.value);
  return std::optional<std::string>();
}

Json DescribeValue(const std::string& value, readable::Reveal reveal) {
  using Form = readable::Rendered::Form;
  const auto [form, text] = readable::Render(value, reveal);
  if (form == Form::kText || form == Form::kBinary) return Json::object();
  Json json = {{"form", form == Form::kJson ? "json" : "kubernetes"},
               {"text", readable::VisibleText(text)}};
  if (const auto object = readable::DecodeObject(value)) {
    const auto add = [&json](const readable::Tree& parent, const char* name) {
      json["object"][name] =
          readable::VisibleText(readable::TextOf(parent, name));
    };
    for (const char* name : {"apiVersion", "kind"}) add(*object, name);
    for (const char* name : {"name", "namespace", "uid", "creationTimestamp"})
      add(object->at("metadata"), name);
  }
  return json;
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

Json ChangedValues::Describe(readable::Reveal reveal) const {
  std::string patch =
      before || after ? readable::Patch(before, after, reveal) : "";
  const int64_t more_lines = CutPatch(&patch);
  return {{"patch", std::move(patch)},
          {"more_lines", more_lines},
          {"before_unknown", before_unknown},
          {"manager", Compare().manager}};
}

Json ChangedValues::Classify(const std::string& etcd_prefix,
                             std::string_view key) const {
  const readable::ObjectSelector cluster = WholeCluster(etcd_prefix);
  const readable::ObjectChange change = Compare();
  Json json = {{"undo", ""}};
  if (const auto parts = readable::ParseObjectKey(cluster.root(), key)) {
    json["object"] = EncodeBase64(readable::KubectlName(*parts));
    json["namespace"] = EncodeBase64(parts->space);
    json["root"] = EncodeBase64(cluster.root());
    if (readable::IsFolded(cluster, key, change)) return json;
  }
  if (!before_unknown && !change.by_controller && !change.status_only &&
      key != kApiServerCompactKey)
    json["undo"] = BeginsOrEndsDeletion(*this) ? "before_deletion" : "revert";
  return json;
}

readable::ObjectChange ChangedValues::Compare() const {
  if (before_unknown || (!before && !after)) return {};
  return readable::CompareObjects(before, after);
}

}  // namespace strata::console
