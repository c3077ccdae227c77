#include "cmd/ctl/undo/difference.h"

#include <utility>
#include <vector>

namespace strata::ctl::undo {
namespace {

// At most one of `past` and `now` is null. Takes the value of `past`.
Status CompareKey(KeyValue* past, const KeyValue* now,
                  const DifferenceOptions& options,
                  const std::function<Status(Change)>& add) {
  RETURN_IF_ERROR(options.inspect(past, now));
  if (past == nullptr) {
    return add({.action = options.keep_new ? Action::kKeep : Action::kDelete,
                .key = now->key(),
                .guard = now->mod_revision()});
  }
  const bool same_lease = now != nullptr && now->lease() == past->lease();
  if (same_lease && now->value() == past->value()) return Status::Ok();
  if (past->lease() != 0 && !same_lease) {
    ASSIGN_OR_RETURN(const bool exists, options.has_lease(past->lease()));
    if (!exists) {
      return add({.action = Action::kLeaseGone,
                  .key = past->key(),
                  .lease = past->lease()});
    }
  }
  return add({.action = now == nullptr ? Action::kCreate : Action::kChange,
              .key = past->key(),
              .value = std::move(*past->mutable_value()),
              .lease = past->lease(),
              .guard = now == nullptr ? 0 : now->mod_revision()});
}

}  // namespace

Status FindDifference(const Selection& selection,
                      const DifferenceOptions& options,
                      const std::function<Status(Change)>& add) {
  ASSIGN_OR_RETURN(const std::vector<Interval> intervals,
                   selection.Intervals(options.past, options.now));
  for (const Interval& interval : intervals) {
    KeyCursor past_keys(options.past, interval);
    KeyCursor present_keys(options.now, interval);
    while (true) {
      ASSIGN_OR_RETURN(KeyValue * past, past_keys.Peek());
      ASSIGN_OR_RETURN(const KeyValue* now, present_keys.Peek());
      if (past == nullptr && now == nullptr) break;
      if (past != nullptr && now != nullptr) {
        const int order = past->key().compare(now->key());
        if (order < 0) now = nullptr;
        if (order > 0) past = nullptr;
      }
      if (past != nullptr) past_keys.Advance();
      if (now != nullptr) present_keys.Advance();
      if (selection.Contains(past != nullptr ? *past : *now)) {
        RETURN_IF_ERROR(CompareKey(past, now, options, add));
      }
    }
  }
  return Status::Ok();
}

}  // namespace strata::ctl::undo
