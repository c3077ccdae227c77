#include "engine/store/compare_sweep.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "engine/key_value.h"
#include "engine/read/selection.h"
#include "engine/store/compare.h"

namespace strata::engine {
namespace {

// The compares whose range contains the sweep's position, and that have held
// for every key so far. Those of one target and result are ordered by operand,
// so the ones that a key disproves are at the ends or, for "not equal", around
// the key's own operand. A key thus costs a few lookups, not one per compare.
class OpenCompares {
 public:
  bool empty() const { return groups_.empty(); }
  bool need_values() const {
    return std::ranges::any_of(groups_, [](const auto& group) {
      return group.first.first == CompareTarget::kValue ||
             group.first.first == CompareTarget::kLease;
    });
  }

  void Add(const Compare* compare) {
    groups_[KindOf(*compare)].insert(EntryOf(compare));
  }
  // Returns false if a key has disproved the compare.
  bool Remove(const Compare* compare) {
    const auto group = groups_.find(KindOf(*compare));
    if (group == groups_.end()) return false;
    const bool found = group->second.erase(EntryOf(compare)) > 0;
    if (group->second.empty()) groups_.erase(group);
    return found;
  }

  void DropDisproved(const KeyValue& kv) {
    for (auto at = groups_.begin(); at != groups_.end();) {
      DropDisproved(kv, at->first, &at->second);
      at = at->second.empty() ? groups_.erase(at) : std::next(at);
    }
  }

 private:
  using Kind = std::pair<CompareTarget, CompareResult>;
  using Entry = std::tuple<int64_t, std::string_view, const Compare*>;
  using Group = std::set<Entry>;

  // A client can send any number for either. The unknown ones act alike, and
  // must not get a group each.
  static Kind KindOf(const Compare& compare) {
    const auto known = [](auto value, auto last) {
      return static_cast<decltype(value)>(std::min(
          static_cast<unsigned>(value), static_cast<unsigned>(last) + 1));
    };
    return {known(compare.target, CompareTarget::kLease),
            known(compare.result, CompareResult::kNotEqual)};
  }
  static Entry EntryOf(const Compare* compare) {
    if (compare->target == CompareTarget::kValue) {
      return {0, compare->value, compare};
    }
    return {compare->number, {}, compare};
  }
  // Sorts before the compares whose operand is that of `kv`.
  static Entry EntryOf(const KeyValue& kv, CompareTarget target) {
    if (target == CompareTarget::kValue) return {0, kv.value, nullptr};
    return {ComparedNumber(target, kv), {}, nullptr};
  }

  static void DropDisproved(const KeyValue& kv, Kind kind, Group* group) {
    const auto fails = [&kv](const Entry& entry) {
      return !HoldsFor(*std::get<const Compare*>(entry), kv);
    };
    const auto drop_from = [&](Group::iterator at) {
      while (at != group->end() && fails(*at)) at = group->erase(at);
    };
    drop_from(group->begin());
    while (!group->empty() && fails(*group->rbegin())) {
      group->erase(std::prev(group->end()));
    }
    if (kind.second == CompareResult::kNotEqual) {
      drop_from(group->lower_bound(EntryOf(kv, kind.first)));
    }
  }

  std::map<Kind, Group> groups_;  // none is empty
};

class CompareSweep {
 public:
  explicit CompareSweep(const Keyspace& keyspace) : keyspace_(keyspace) {}

  void Collect(const TxnRequest& txn) {
    for (const Compare& compare : txn.compare) {
      const KeyRange& range = compare.range;
      if (IsReversed(range)) continue;
      edges_.emplace_back(range.key, &compare);
      if (range.single()) {
        edges_.emplace_back(ends_.emplace_back(range.key) += '\0', &compare);
      } else if (!range.open_ended()) {
        edges_.emplace_back(range.end, &compare);
      }
    }
    for (const auto* branch : {&txn.success, &txn.failure}) {
      for (const Op& op : *branch) {
        const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op);
        if (nested != nullptr) Collect(**nested);
      }
    }
  }

  StatusOr<CompareResults> Run() {
    constexpr std::string_view kNoEnd("\0", 1);
    std::ranges::sort(edges_, {}, &Edge::first);
    for (size_t i = 0; i < edges_.size(); ++i) {
      const auto [key, compare] = edges_[i];
      if (keys_before_.try_emplace(compare, keys_).second) {
        open_.Add(compare);
      } else {
        Close(compare);
      }
      if (i + 1 == edges_.size()) {
        RETURN_IF_ERROR(Scan({key, kNoEnd}));
      } else if (const std::string_view end = edges_[i + 1].first;
                 end != key && end != kNoEnd) {  // no key is before "\0"
        RETURN_IF_ERROR(Scan({key, end}));
      }
    }
    for (const auto& [key, compare] : edges_) {
      if (compare->range.open_ended()) Close(compare);
    }
    return std::move(results_);
  }

 private:
  // Where the range of a compare begins or ends.
  using Edge = std::pair<std::string_view, const Compare*>;

  void Close(const Compare* compare) {
    results_[compare] =
        open_.Remove(compare) &&
        (keys_ > keys_before_.at(compare) || HoldsForNoKey(*compare));
  }

  Status Scan(const KeyRange& range) {
    constexpr size_t kChunkKeys = 256;
    if (open_.empty()) return Status::Ok();
    const RangeRequest request = {.range = range, .uncounted = true};
    Selection selection(keyspace_, request, {.current = keyspace_.revision()});
    for (bool done = false; !done;) {
      size_t work = kChunkKeys;
      ASSIGN_OR_RETURN(done, selection.Step(&work));
      uint64_t matches = 0;
      for (const KeyState& key : selection.TakeKeys(&matches)) {
        ++keys_;
        RETURN_IF_ERROR(Visit(selection, key));
        if (open_.empty()) return Status::Ok();
      }
    }
    return Status::Ok();
  }

  Status Visit(const Selection& selection, const KeyState& key) {
    if (!open_.need_values()) {
      open_.DropDisproved(WithoutValue(key));
      return Status::Ok();
    }
    const auto state = ForOneRange(selection.state());
    ASSIGN_OR_RETURN(const std::string_view row, keyspace_.Value(*state, key));
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
    open_.DropDisproved(kv);
    return Status::Ok();
  }

  const Keyspace& keyspace_;
  std::deque<std::string> ends_;  // of single keys
  std::vector<Edge> edges_;
  OpenCompares open_;
  uint64_t keys_ = 0;  // visited so far
  std::unordered_map<const Compare*, uint64_t> keys_before_;
  CompareResults results_;
};

}  // namespace

StatusOr<CompareResults> SweepCompares(const Keyspace& keyspace,
                                       const TxnRequest& txn) {
  CompareSweep sweep(keyspace);
  sweep.Collect(txn);
  return sweep.Run();
}

}  // namespace strata::engine
