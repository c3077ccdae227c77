#include "cmd/ctl/undo/difference.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/history_gap.h"

namespace strata::ctl::undo {
namespace {

// Deadlines are read for a batch of keys at a time.
constexpr size_t kBatchKeys = 256;
constexpr size_t kBatchBytes = 4 << 20;

// Turns the two states of each key into a change, and keeps the keys' order.
class KeyComparer {
 public:
  KeyComparer(const Selection& selection, const DifferenceOptions& options,
              const std::function<Status(Change)>& add)
      : selection_(selection), options_(options), add_(add) {}

  // At most one of `past` and `now` is null. Takes the value of `past`.
  Status Add(KeyValue* past, const KeyValue* now) {
    if (!selection_.Contains(past != nullptr ? *past : *now)) {
      return Status::Ok();
    }
    RETURN_IF_ERROR(options_.inspect(past, now));
    if (past == nullptr) {
      return Queue({NewKey(now->key(), now->mod_revision())});
    }
    const bool same_lease = now != nullptr && now->lease() == past->lease();
    const bool same = same_lease && now->value() == past->value();
    if (same && now->mod_revision() == past->mod_revision()) {
      return Status::Ok();
    }
    if (past->lease() != 0 && !same_lease) {
      ASSIGN_OR_RETURN(const bool exists, options_.has_lease(past->lease()));
      if (!exists) {
        // Its owner may have put the same value with a new lease.
        const bool differs = now != nullptr && (now->value() != past->value() ||
                                                now->lease() == 0);
        return Queue({{.action = Action::kLeaseGone,
                       .key = past->key(),
                       .lease = past->lease(),
                       .guard = differs ? now->mod_revision() : 0}});
      }
    }
    return Queue({{.action = now == nullptr ? Action::kCreate : Action::kChange,
                   .key = past->key(),
                   .value = std::move(*past->mutable_value()),
                   .lease = past->lease(),
                   .guard = now == nullptr ? 0 : now->mod_revision()},
                  same});
  }

  Status AddGap(const HistoryGap& gap) {
    return Queue({{.action = Action::kUnknown,
                   .key = gap.begin,
                   .value = gap.ToString()}});
  }

  Status Flush() {
    std::vector<std::string> put_keys, same_keys;
    for (const auto& [change, same] : batch_) {
      if (IsPut(change.action)) put_keys.push_back(change.key);
      if (same) same_keys.push_back(change.key);
    }
    ASSIGN_OR_RETURN(Deadlines past, ReadDeadlines(options_.past, put_keys));
    ASSIGN_OR_RETURN(Deadlines now, ReadDeadlines(options_.now, same_keys));
    for (auto& [change, same] : batch_) {
      change.deadline = past[change.key];
      if (same && change.deadline == now[change.key]) continue;
      if (change.deadline != 0 && change.deadline <= options_.past_time) {
        if (change.guard == 0) continue;  // absent then and now
        change = NewKey(change.key, change.guard);
      } else if (change.deadline != 0 &&
                 change.deadline <= options_.wall_time) {
        if (same && now[change.key] != 0) change.guard = 0;  // it was extended
        change = {.action = Action::kExpired,
                  .key = change.key,
                  .guard = change.guard};
      }
      RETURN_IF_ERROR(add_(std::move(change)));
    }
    batch_.clear();
    batch_bytes_ = 0;
    return Status::Ok();
  }

 private:
  struct Candidate {
    Change change = {};
    bool same = false;  // at most the deadline differs
  };

  Change NewKey(const std::string& key, int64_t guard) const {
    return {.action = options_.keep_new ? Action::kKeep : Action::kDelete,
            .key = key,
            .guard = guard};
  }

  static bool IsPut(Action action) {
    return action == Action::kCreate || action == Action::kChange;
  }

  static StatusOr<Deadlines> ReadDeadlines(
      State state, const std::vector<std::string>& keys) {
    if (keys.empty()) return Deadlines();
    return state.source->ReadDeadlines(keys, state.revision);
  }

  Status Queue(Candidate candidate) {
    batch_bytes_ += candidate.change.key.size() + candidate.change.value.size();
    batch_.push_back(std::move(candidate));
    const bool full = batch_.size() == kBatchKeys || batch_bytes_ > kBatchBytes;
    return full ? Flush() : Status::Ok();
  }

  const Selection& selection_;
  const DifferenceOptions& options_;
  const std::function<Status(Change)>& add_;
  std::vector<Candidate> batch_;
  size_t batch_bytes_ = 0;
};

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
    Interval rest, const DifferenceOptions& options, KeyComparer* comparer) {
  DiffIterator diff = options.server_diff(rest);
  for (const KeyDiff& key : diff) {
    std::optional<KeyValue> past = ToMessage(key.before);
    const std::optional<KeyValue> now = ToMessage(key.after);
    RETURN_IF_ERROR(
        comparer->Add(past ? &*past : nullptr, now ? &*now : nullptr));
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
                      const DifferenceOptions& options, KeyComparer* comparer) {
  KeyCursor past_keys(options.past, interval);
  KeyCursor present_keys(options.now, interval);
  while (true) {
    ASSIGN_OR_RETURN(KeyValue * past, past_keys.Peek());
    ASSIGN_OR_RETURN(const KeyValue* now, present_keys.Peek());
    if (past == nullptr && now == nullptr) return Status::Ok();
    if (past != nullptr && now != nullptr) {
      const int order = past->key().compare(now->key());
      if (order < 0) now = nullptr;
      if (order > 0) past = nullptr;
    }
    if (past != nullptr) past_keys.Advance();
    if (now != nullptr) present_keys.Advance();
    RETURN_IF_ERROR(comparer->Add(past, now));
  }
}

}  // namespace

Status FindDifference(const Selection& selection,
                      const DifferenceOptions& options,
                      const std::function<Status(Change)>& add) {
  ASSIGN_OR_RETURN(const std::vector<Interval> intervals,
                   selection.Intervals(options.past, options.now));
  KeyComparer comparer(selection, options, add);
  bool any_kept = false;
  Status first_gap;
  const auto compare = [&](const api::KeyBounds& keys) -> Status {
    any_kept = true;
    std::optional<Interval> rest = Interval{keys.begin, keys.end};
    if (options.server_diff != nullptr) {
      ASSIGN_OR_RETURN(rest, CompareOnServer(*rest, options, &comparer));
    }
    return rest ? CompareAllKeys(*rest, options, &comparer) : Status::Ok();
  };
  const auto skip = [&](const HistoryGap& gap) {
    any_kept = any_kept || gap.cause == HistoryGap::Cause::kPurged;
    if (first_gap.ok()) first_gap = errors::NotKept(gap);
    return comparer.AddGap(gap);
  };
  for (const Interval& keys : intervals) {
    RETURN_IF_ERROR(history::ForEachPart(
        GapsOf(options.past), {keys.begin, keys.end}, compare, skip));
  }
  return any_kept ? comparer.Flush() : first_gap;
}

}  // namespace strata::ctl::undo
