#include "cmd/ctl/undo/difference.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "db/undo/planner.h"

namespace strata::ctl::undo {
namespace {

using VisitMessages =
    std::function<Status(const KeyValue* past, const KeyValue* now)>;

std::optional<KeyValue> ToMessage(const std::optional<Record>& record) {
  if (!record.has_value()) return std::nullopt;
  KeyValue kv;
  kv.set_key(std::string((*record)->key));
  kv.set_value(std::string((*record)->value));
  kv.set_create_revision((*record)->create_revision.value());
  kv.set_mod_revision((*record)->mod_revision.value());
  kv.set_lease((*record)->lease.value());
  return kv;
}

// Returns what remains of the interval if a member cannot list its differences.
StatusOr<std::optional<Interval>> CompareOnServer(
    Interval rest, const DifferenceOptions& options,
    const VisitMessages& visit) {
  DiffIterator diff = options.server_diff(rest);
  for (const KeyDiff& key : diff) {
    const std::optional<KeyValue> past = ToMessage(key.before);
    const std::optional<KeyValue> now = ToMessage(key.after);
    RETURN_IF_ERROR(visit(past ? &*past : nullptr, now ? &*now : nullptr));
    rest.begin = std::string(key.key()) + '\0';
  }
  if (diff.status().ok()) return std::optional<Interval>();
  // A response with both values of a key may be too large where one is not.
  if (diff.status().code() == Code::kUnimplemented ||
      diff.status().code() == Code::kResourceExhausted) {
    return std::optional(std::move(rest));
  }
  return diff.status();
}

Status CompareAllKeys(const Interval& interval,
                      const DifferenceOptions& options,
                      const VisitMessages& visit) {
  KeyCursor past_keys(options.past, interval);
  KeyCursor present_keys(options.now, interval);
  while (true) {
    ASSIGN_OR_RETURN(const KeyValue* past, past_keys.Peek());
    ASSIGN_OR_RETURN(const KeyValue* now, present_keys.Peek());
    if (past == nullptr && now == nullptr) return Status::Ok();
    if (past != nullptr && now != nullptr) {
      const int order = past->key().compare(now->key());
      if (order < 0) now = nullptr;
      if (order > 0) past = nullptr;
    }
    if (past != nullptr) past_keys.Advance();
    if (now != nullptr) present_keys.Advance();
    RETURN_IF_ERROR(visit(past, now));
  }
}

// The result borrows the arguments.
VisitMessages IfSelected(const Selection& selection,
                         const DifferenceOptions& options,
                         const strata::undo::VisitKey& visit) {
  return [&](const KeyValue* past, const KeyValue* now) {
    const KeyValue& either = past != nullptr ? *past : *now;
    if (!selection.Contains(either)) return Status::Ok();
    RETURN_IF_ERROR(options.inspect(past, now));
    const auto before = ViewOf(either);
    const auto after = ViewOf(now != nullptr ? *now : either);
    return visit(past != nullptr ? &before : nullptr,
                 now != nullptr ? &after : nullptr);
  };
}

Status VisitOneKey(const Selection& selection, const DifferenceOptions& options,
                   const std::string& key,
                   const strata::undo::VisitKey& visit) {
  ASSIGN_OR_RETURN(const auto past,
                   options.past.source->GetListed(key, options.past.revision));
  ASSIGN_OR_RETURN(const auto now,
                   options.now.source->Get(key, options.now.revision));
  if (!past && !now) return Status::Ok();
  return IfSelected(selection, options, visit)(past ? &*past : nullptr,
                                               now ? &*now : nullptr);
}

Status VisitSelected(const Selection& selection,
                     const DifferenceOptions& options,
                     const api::KeyBounds& keys,
                     const strata::undo::VisitKey& visit) {
  const VisitMessages select = IfSelected(selection, options, visit);
  std::optional<Interval> rest = Interval{keys.begin, keys.end};
  if (options.server_diff != nullptr) {
    ASSIGN_OR_RETURN(rest, CompareOnServer(*rest, options, select));
  }
  return rest ? CompareAllKeys(*rest, options, select) : Status::Ok();
}

auto DeadlinesOf(State state) {
  return [state](const std::vector<std::string>& keys) {
    return state.source->ReadDeadlines(keys, state.revision);
  };
}

}  // namespace

Status FindDifference(const Selection& selection,
                      const DifferenceOptions& options,
                      const std::function<Status(Change)>& add) {
  ASSIGN_OR_RETURN(const std::vector<Interval> intervals,
                   selection.Intervals(options.past, options.now));
  std::vector<api::KeyBounds> ranges;
  ranges.reserve(intervals.size());
  for (const Interval& keys : intervals)
    ranges.push_back({keys.begin, keys.end});
  return strata::undo::PlanChanges(
      {.gaps = GapsOf(options.past),
       .changes = options.server_changes,
       .visit = std::bind_front(VisitSelected, selection, options),
       .visit_one = std::bind_front(VisitOneKey, selection, options),
       .past_deadlines = DeadlinesOf(options.past),
       .present_deadlines = DeadlinesOf(options.now),
       .has_lease = options.has_lease,
       .keep_new = options.keep_new,
       .wall_time = options.wall_time,
       .past_time = options.past_time},
      ranges, add);
}

}  // namespace strata::ctl::undo
