#include "cmd/ctl/undo/selection.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/undo/kubernetes.h"
#include "db/gaps.h"
#include "db/key_intervals.h"

namespace strata::ctl::undo {
namespace {

// Small kinds share a request. Of a large one, the other keys are skipped.
constexpr int64_t kKindSearchKeys = 256;

Status AddKindPrefixes(State state, const std::string& root, KeyBounds rest,
                       std::set<std::string>* kinds) {
  ASSIGN_OR_RETURN(const ReadView view, state.db->NewView(state.revision));
  while (rest.begin < rest.end) {
    ASSIGN_OR_RETURN(const RangeResult page,
                     view.Range({.range = rest.range(),
                                 .limit = kKindSearchKeys,
                                 .keys_only = true,
                                 .uncounted = true}));
    for (const KeyValue& kv : page) {
      const std::optional<ObjectKey> key = ParseObjectKey(root, kv.key);
      if (key.has_value()) kinds->emplace(key->kind_prefix);
      rest.begin = key ? PrefixEnd(key->kind_prefix) : api::KeyAfter(kv.key);
    }
    if (!page.more || page.empty()) break;
  }
  return Status::Ok();
}

// Adds the intervals that may have objects of a namespace in either state.
Status AddNamespace(const std::string& root, const std::string& space,
                    State past, State now, api::KeyIntervals* intervals) {
  const KeyBounds all = KeysOf(root);
  std::set<std::string> kinds;
  const auto add_known = [&](const api::KeyBounds& keys) {
    return AddKindPrefixes(past, root, keys, &kinds);
  };
  const auto add_gap = [&](const HistoryGap& gap) {
    const std::optional<ObjectKey> key = ParseObjectKey(root, gap.begin);
    if (key && gap.end <= PrefixEnd(key->kind_prefix)) {
      kinds.emplace(key->kind_prefix);
    } else if (gap.cause != HistoryGap::Cause::kPurged) {
      intervals->Add({gap.begin, gap.end});
    }
    return Status::Ok();
  };
  RETURN_IF_ERROR(api::ForEachPart(api::GapsAt(*past.db, past.revision), all,
                                   add_known, add_gap));
  RETURN_IF_ERROR(AddKindPrefixes(now, root, all, &kinds));
  for (const char* const kind : kServerLeaseKinds) kinds.erase(root + kind);
  for (const std::string& kind : kinds) {
    intervals->Add(KeysOf(kind + space + "/"));
  }
  return Status::Ok();
}

}  // namespace

std::string Selection::AnyKey() const {
  if (!space.empty()) return NamespaceKey();
  return keys.empty() ? KeysOf(prefixes.front()).begin : keys.front();
}

std::string Selection::Arguments() const {
  std::string text;
  for (const std::string& key : keys) text += " --exact " + ShellWord(key);
  for (const std::string& prefix : prefixes) {
    text += prefix.empty() ? " --all" : " --prefix " + ShellWord(prefix);
  }
  if (!space.empty()) text += " --namespace " + ShellWord(space);
  if (root != kDefaultRoot) text += " --etcd-prefix " + ShellWord(root);
  return Trimmed(text);
}

StatusOr<std::vector<KeyBounds>> Selection::Intervals(State past,
                                                      State now) const {
  api::KeyIntervals intervals;
  for (const std::string& key : keys) {
    intervals.Add({.begin = key, .end = key + '\0'});
  }
  for (const std::string& prefix : prefixes) {
    intervals.Add(KeysOf(prefix));
  }
  if (!space.empty()) {
    RETURN_IF_ERROR(AddNamespace(root, space, past, now, &intervals));
    intervals.Add({.begin = NamespaceKey(), .end = NamespaceKey() + '\0'});
  }
  return intervals.List();
}

bool Selection::Contains(const KeyValue& kv) const {
  if (std::ranges::find(keys, kv.key) != keys.end()) return true;
  for (const std::string& prefix : prefixes) {
    if (kv.key.starts_with(prefix)) return true;
  }
  if (kv.key == NamespaceKey()) return true;
  const std::optional<ObjectKey> key = ParseObjectKey(root, kv.key);
  if (!key || key->space != space ||
      key->name.find('/') != std::string_view::npos) {
    return false;
  }
  // An extension API server may lay out its keys differently, so the object's
  // own metadata decides if it is readable.
  const std::optional<ObjectMeta> meta = ParseObjectMeta(kv.value);
  return !meta || meta->space == space;
}

}  // namespace strata::ctl::undo
