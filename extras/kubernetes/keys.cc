#include "extras/kubernetes/keys.h"

#include <algorithm>
#include <array>

#include "base/format.h"
#include "base/text.h"
#include "library/db/gaps.h"
#include "library/db/key_intervals.h"

namespace strata::kubernetes {
namespace {

// Small kinds share a request. Of a large one, the other keys are skipped.
constexpr int64_t kKindSearchKeys = 256;

Status AddKindPrefixes(State state, const std::string& root, KeyBounds rest,
                       Kinds* kinds) {
  ASSIGN_OR_RETURN(const ReadView view, state.db->NewView(state.revision));
  while (rest.begin < rest.end) {
    ASSIGN_OR_RETURN(const RangeResult page,
                     view.Range({.range = rest.range(),
                                 .limit = kKindSearchKeys,
                                 .keys_only = true,
                                 .uncounted = true}));
    for (const KeyValue& kv : page) {
      const auto key = readable::ParseObjectKey(root, kv.key);
      if (key) kinds->prefixes.emplace(key->kind_prefix);
      if (key && key->space.empty())
        kinds->cluster_scoped.emplace(key->kind_prefix);
      rest.begin = key ? PrefixEnd(key->kind_prefix) : KeyAfter(kv.key);
    }
    if (!page.more || page.empty()) break;
  }
  return Status::Ok();
}

KeyBounds KeyOrFolder(const std::string& key) {
  return key.ends_with('/') ? KeyBounds::OfPrefix(key) : KeyBounds::OfKey(key);
}

}  // namespace

std::optional<readable::ObjectKey> KindOf(std::string_view root,
                                          std::string_view begin,
                                          std::string_view end) {
  const auto key = readable::ParseObjectKey(root, begin);
  return key && !end.empty() && end <= PrefixEnd(key->kind_prefix)
             ? key
             : std::nullopt;
}

StatusOr<Kinds> Kinds::In(const std::string& root,
                          std::span<const State> states) {
  Kinds kinds = {.prefixes = {root + "namespaces/"}};
  const auto add_gap = [&](const HistoryGap& gap) {
    if (const auto kind = KindOf(root, gap.begin, gap.end)) {
      kinds.prefixes.emplace(kind->kind_prefix);
    } else if (gap.cause != HistoryGap::Cause::kPurged) {
      kinds.gaps.push_back({gap.begin, gap.end});
    }
    return Status::Ok();
  };
  for (const State& state : states) {
    const auto add_known = [&](const KeyBounds& keys) {
      return AddKindPrefixes(state, root, keys, &kinds);
    };
    RETURN_IF_ERROR(api::ForEachPart(api::GapsAt(*state.db, state.revision),
                                     KeyBounds::OfPrefix(root), add_known,
                                     add_gap));
  }
  return kinds;
}

StatusOr<std::vector<KeyBounds>> RangesOf(
    std::span<const ObjectSelector> selectors, State past, State now) {
  api::KeyIntervals ranges;
  std::optional<Kinds> kinds;
  for (const ObjectSelector& objects : selectors) {
    const std::string& root = objects.root();
    if (objects.prefix() != root) {
      ranges.Add(KeyOrFolder(objects.prefix()));
      continue;
    }
    if (!kinds) {
      ASSIGN_OR_RETURN(kinds, Kinds::In(root, std::array{past, now}));
      for (const KeyBounds& gap : kinds->gaps) ranges.Add(gap);
    }
    for (const std::string& kind : kinds->prefixes) {
      for (const std::string& key :
           objects.KeysOfKind(*readable::ParseObjectKey(root, kind)))
        ranges.Add(KeyOrFolder(key));
    }
  }
  return ranges.List();
}

StatusOr<bool> MayExist(const ObjectSelector& objects, State past, State now) {
  ASSIGN_OR_RETURN(const auto ranges, RangesOf({&objects, 1}, past, now));
  for (const KeyBounds& keys : ranges) {
    for (const State& state : {now, past}) {
      Iterator first = state.db->NewIterator({.begin = keys.begin,
                                              .end = keys.end,
                                              .revision = state.revision,
                                              .keys_only = true});
      first.SeekToFirst();
      if (first.Valid() || first.status().reason() == Reason::kCompacted)
        return true;
      RETURN_IF_ERROR(first.status());
    }
  }
  return false;
}

StatusOr<std::string> FindKey(Db* db, const ObjectSelector& object,
                              std::string_view typed) {
  if (object.is_one_key()) return object.prefix();
  if (!object.has_name())
    return InvalidArgumentError(
        Format("{} is not one object; write KIND NAME or KIND/NAME, such as "
               "deployment/web",
               QuotedShort(typed)));
  std::set<std::string> keys;
  ChangeIterator changes =
      db->Changes({.prefix = object.root(),
                   .deleted = true,
                   .keys_only = true,
                   .skip_gaps = true,
                   .component = object.component(),
                   .skip_prefixes = object.skip_prefixes()});
  for (const WatchedChange& change : changes) {
    if (object.Contains(change.kv->key)) keys.emplace(change.kv->key);
  }
  RETURN_IF_ERROR(changes.status());
  const State now = {db, changes.until()};
  ASSIGN_OR_RETURN(const auto ranges, RangesOf({&object, 1}, now, now));
  for (const KeyBounds& key : ranges) {
    ASSIGN_OR_RETURN(const auto found, db->Get(key.begin));
    if (found) keys.insert(key.begin);
  }
  if (keys.size() == 1) return *keys.begin();
  if (keys.empty()) {
    return NotFoundError(
        Format("there is no {}, now or in the history; check the kind, the "
               "name and --namespace",
               QuotedShort(typed)));
  }
  return InvalidArgumentError(Format("{} fits {} and {}; write KIND.GROUP/NAME",
                                     QuotedShort(typed), Quoted(*keys.begin()),
                                     Quoted(*keys.rbegin())));
}

}  // namespace strata::kubernetes
