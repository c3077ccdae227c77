#include "library/db/undo/key_planner.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/history/history_gap.h"
#include "library/db/diff.h"
#include "library/db/gaps.h"
#include "library/db/keep.h"
#include "library/db/key_intervals.h"
#include "library/db/reads.h"
#include "library/db/undo/key_rules.h"
#include "strata/sources.h"

namespace strata::undo {
namespace {

// Plans the change that takes each key of some ranges back to its past state.
class KeyPlanner {
 public:
  // The views `past` and `present` keep a compaction from discarding the two
  // revisions that the plan compares.
  KeyPlanner(const Comparison& states, ReadView past, ReadView present,
             const std::function<Status(Change)>& add)
      : states_(states),
        past_(std::move(past)),
        present_(std::move(present)),
        rules_({.store = states.present.db,
                .past_deadlines = std::bind_front(DeadlinesIn, past_),
                .present_deadlines = std::bind_front(DeadlinesIn, present_),
                .keep_new = states.keep_new,
                .past_time = states.past_time,
                .add = add}) {}

  Status AddRange(const KeyBounds& keys) {
    read_.push_back(keys);
    // A single key is read with a get. Unlike a diff, a get also finds a
    // version that has survived within a gap (a span of partly lost history),
    // so an undo can restore each version that Db::History lists.
    if (api::IsOneKey(keys)) {
      const auto past = past_.Get(keys.begin);
      if (past.status().reason() != Reason::kCompacted) {
        RETURN_IF_ERROR(past.status());
        ASSIGN_OR_RETURN(const auto now, present_.Get(keys.begin));
        return *past || now ? AddKey({*past, now}) : Status::Ok();
      }
    }
    Db* const db = states_.past.db;
    return api::ForEachPart(
        api::GapsAt(*db, past_.revision()), keys,
        std::bind_front(&KeyPlanner::AddKnown, this),
        std::bind_front(&KeyPlanner::AddGap, this),
        is_one_store()
            ? api::ChangesBetween(db, past_.revision(), present_.revision())
            : nullptr);
  }

  StatusOr<std::vector<KeyBounds>> Finish() {
    std::erase_if(read_, std::mem_fn(&KeyBounds::empty));
    RETURN_IF_ERROR(read_.empty() ? first_gap_ : rules_.Flush());
    return std::move(read_);
  }

 private:
  bool is_one_store() const { return states_.past.db == states_.present.db; }

  Status AddKey(const KeyDiff& key) {
    if (states_.select != nullptr) {
      ASSIGN_OR_RETURN(const bool selected,
                       states_.select(OrNull(key.before), OrNull(key.after)));
      if (!selected) return Status::Ok();
    }
    return rules_.Add(OrNull(key.before), OrNull(key.after));
  }

  Status AddKnown(const KeyBounds& keys) {
    ASSIGN_OR_RETURN(DiffIterator diff, Diff({.begin = keys.begin,
                                              .end = keys.end,
                                              .from = past_.revision(),
                                              .to = present_.revision(),
                                              .rewritten = true}));
    for (const KeyDiff& key : diff) RETURN_IF_ERROR(AddKey(key));
    return diff.status();
  }

  StatusOr<DiffIterator> Diff(const DiffOptions& options) const {
    const api::AcrossPurges keeps_no_copy;
    if (is_one_store()) return states_.past.db->Diff(options);
    // past_ is a partial view, which omits the keys whose history is unknown. A
    // key whose history has just been discarded would look absent there, and
    // the undo would delete it. An ordinary view fails instead.
    ASSIGN_OR_RETURN(const ReadView past,
                     states_.past.db->NewView(options.from));
    return DiffIterator(api::MergeViews(past, present_, options), options.from,
                        options.to);
  }

  // The undo does not write the keys of a gap, whose past is unknown, so this
  // removes them from the ranges that the write checks for conflicts. A purged
  // key is left in: the purge of a prefix leaves a gap for each key, which
  // would split one range into more than a transaction can check.
  Status AddGap(const HistoryGap& gap) {
    if (first_gap_.ok()) first_gap_ = errors::NotKept(gap);
    if (gap.cause != HistoryGap::Cause::kPurged) {
      std::string end = std::exchange(read_.back().end, gap.begin);
      if (!gap.end.empty()) read_.push_back({gap.end, std::move(end)});
    }
    return rules_.AddGap(gap);
  }

  const Comparison& states_;
  const ReadView past_;
  const ReadView present_;
  KeyRules rules_;
  // The ranges on whose present state the plan depends. PlanChanges returns
  // them.
  std::vector<KeyBounds> read_;
  Status first_gap_;
};

}  // namespace

StatusOr<std::vector<KeyBounds>> PlanChanges(
    const Comparison& states, std::span<const KeyBounds> ranges,
    const std::function<Status(Change)>& add) {
  ASSIGN_OR_RETURN(ReadView past,
                   states.past.db->NewPartialView(states.past.revision));
  ASSIGN_OR_RETURN(ReadView present,
                   states.present.db->NewView(states.present.revision));
  KeyPlanner planner(states, std::move(past), std::move(present), add);
  for (const KeyBounds& keys : ranges) {
    if (!keys.empty()) RETURN_IF_ERROR(planner.AddRange(keys));
  }
  return planner.Finish();
}

}  // namespace strata::undo
