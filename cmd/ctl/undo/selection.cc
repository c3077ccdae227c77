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

namespace strata::ctl::undo {
namespace {

// Small kinds share a request. Of a large one, the other keys are skipped.
constexpr int64_t kKindSearchKeys = 256;

Status AddKindPrefixes(State state, const std::string& root, Interval rest,
                       std::set<std::string>* kinds) {
  while (rest.begin < rest.end) {
    etcdserverpb::RangeRequest request = rest.Request(state.revision);
    request.set_keys_only(true);
    request.set_limit(kKindSearchKeys);
    ASSIGN_OR_RETURN(const auto page, state.source->Range(request));
    for (const KeyValue& kv : page.kvs()) {
      const std::optional<ObjectKey> key = ParseObjectKey(root, kv.key());
      if (key.has_value()) kinds->emplace(key->kind_prefix);
      rest.begin = key ? PrefixEnd(key->kind_prefix) : kv.key() + '\0';
    }
    if (!page.more() || page.kvs().empty()) break;
  }
  return Status::Ok();
}

// Adds the intervals that may have objects of a namespace in either state.
Status AddNamespace(const std::string& root, const std::string& space,
                    State past, State now, std::vector<Interval>* intervals) {
  const Interval all = Interval::OfPrefix(root);
  std::set<std::string> kinds;
  const auto add_known = [&](const api::KeyBounds& keys) {
    return AddKindPrefixes(past, root, {keys.begin, keys.end}, &kinds);
  };
  const auto add_gap = [&](const HistoryGap& gap) {
    const std::optional<ObjectKey> key = ParseObjectKey(root, gap.begin);
    if (key && gap.end <= PrefixEnd(key->kind_prefix)) {
      kinds.emplace(key->kind_prefix);
    } else if (gap.cause != HistoryGap::Cause::kPurged) {
      intervals->push_back({gap.begin, gap.end});
    }
    return Status::Ok();
  };
  RETURN_IF_ERROR(history::ForEachPart(GapsOf(past), {all.begin, all.end},
                                       add_known, add_gap));
  RETURN_IF_ERROR(AddKindPrefixes(now, root, all, &kinds));
  for (const char* const kind : kServerLeaseKinds) kinds.erase(root + kind);
  for (const std::string& kind : kinds) {
    intervals->push_back(Interval::OfPrefix(kind + space + "/"));
  }
  return Status::Ok();
}

std::vector<Interval> Merged(std::vector<Interval> intervals) {
  std::ranges::sort(intervals, {}, &Interval::begin);
  std::vector<Interval> merged;
  for (Interval& next : intervals) {
    if (!merged.empty() && merged.back().end.empty()) break;
    if (merged.empty() || merged.back().end < next.begin) {
      merged.push_back(std::move(next));
    } else if (next.end.empty() || merged.back().end < next.end) {
      merged.back().end = std::move(next.end);
    }
  }
  return merged;
}

}  // namespace

history::GapSource GapsOf(State state) {
  return [state](const api::KeyBounds& keys) {
    return state.source->Gaps({keys.begin, keys.end}, state.revision);
  };
}

std::string Selection::AnyKey() const {
  if (!space.empty()) return NamespaceKey();
  return keys.empty() ? Interval::OfPrefix(prefixes.front()).begin
                      : keys.front();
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

StatusOr<std::vector<Interval>> Selection::Intervals(State past,
                                                     State now) const {
  std::vector<Interval> intervals;
  intervals.reserve(keys.size() + prefixes.size());
  for (const std::string& key : keys) {
    intervals.push_back({.begin = key, .end = key + '\0'});
  }
  for (const std::string& prefix : prefixes) {
    intervals.push_back(Interval::OfPrefix(prefix));
  }
  if (!space.empty()) {
    RETURN_IF_ERROR(AddNamespace(root, space, past, now, &intervals));
    intervals.push_back(
        {.begin = NamespaceKey(), .end = NamespaceKey() + '\0'});
  }
  return Merged(std::move(intervals));
}

bool Selection::Contains(const KeyValue& kv) const {
  if (std::ranges::find(keys, kv.key()) != keys.end()) return true;
  for (const std::string& prefix : prefixes) {
    if (kv.key().starts_with(prefix)) return true;
  }
  if (kv.key() == NamespaceKey()) return true;
  const std::optional<ObjectKey> key = ParseObjectKey(root, kv.key());
  if (!key || key->space != space ||
      key->name.find('/') != std::string_view::npos) {
    return false;
  }
  // An extension API server may lay out its keys differently, so the object's
  // own metadata decides if it is readable.
  const std::optional<ObjectMeta> meta = ParseObjectMeta(kv.value());
  return !meta || meta->space == space;
}

}  // namespace strata::ctl::undo
