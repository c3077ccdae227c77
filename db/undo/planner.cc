#include "db/undo/planner.h"

#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "db/key_intervals.h"
#include "engine/history_gap.h"

namespace strata::undo {
namespace {

// Deadlines are read for a batch of keys at a time.
constexpr size_t kBatchKeys = 256;
constexpr size_t kBatchBytes = 4 << 20;
constexpr size_t kMaxCachedLeases = 65536;

// Turns the two states of each key into a change, and keeps the keys' order.
class KeyComparer {
 public:
  KeyComparer(const Comparison& states,
              const std::function<Status(Change)>& add)
      : states_(states), add_(add) {}

  // At most one of `past` and `now` is null.
  Status Add(const KeyValue* past, const KeyValue* now) {
    const bool same_lease =
        past != nullptr && now != nullptr && now->lease == past->lease;
    const bool same = same_lease && now->value == past->value;
    if (same && now->mod_revision == past->mod_revision) return Status::Ok();
    Change change = {.action = NewKeyAction(),
                     .key = std::string((past != nullptr ? past : now)->key)};
    if (now != nullptr) {
      change.guard = now->mod_revision.value();
      change.current.emplace(now->value);
    }
    if (past == nullptr) return Queue({std::move(change)});
    change.lease = past->lease.value();
    if (change.lease != 0 && !same_lease) {
      ASSIGN_OR_RETURN(const bool exists, HasLease(change.lease));
      if (!exists) {
        change.action = Action::kLeaseGone;
        // Its owner may have put the same value with a new lease.
        if (now != nullptr && now->value == past->value &&
            now->lease != LeaseId())
          change.guard = 0;
        return Queue({std::move(change)});
      }
    }
    change.action = now == nullptr ? Action::kCreate : Action::kChange;
    change.value = past->value;
    return Queue({std::move(change), same});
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
    ASSIGN_OR_RETURN(Deadlines past,
                     ReadDeadlines(states_.past_deadlines, put_keys));
    ASSIGN_OR_RETURN(Deadlines now,
                     ReadDeadlines(states_.present_deadlines, same_keys));
    for (auto& [change, same] : batch_) {
      change.deadline = past[change.key];
      if (same && change.deadline == now[change.key]) continue;
      if (change.deadline != 0 && change.deadline <= states_.past_time) {
        if (change.guard == 0) continue;  // absent then and now
        DropPut(NewKeyAction(), &change);
      } else if (change.deadline != 0 && change.deadline <= states_.wall_time) {
        if (same && now[change.key] != 0) change.guard = 0;  // it was extended
        DropPut(Action::kExpired, &change);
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

  Action NewKeyAction() const {
    return states_.keep_new ? Action::kKeep : Action::kDelete;
  }

  static void DropPut(Action instead, Change* change) {
    change->action = instead;
    change->value.clear();
    change->lease = change->deadline = 0;
  }

  static StatusOr<Deadlines> ReadDeadlines(
      const Comparison::ReadDeadlines& read,
      const std::vector<std::string>& keys) {
    if (keys.empty()) return Deadlines();
    return read(keys);
  }

  StatusOr<bool> HasLease(int64_t id) {
    if (const auto found = leases_.find(id); found != leases_.end()) {
      return found->second;
    }
    ASSIGN_OR_RETURN(const bool exists, states_.has_lease(id));
    if (leases_.size() == kMaxCachedLeases) leases_.clear();
    return leases_[id] = exists;
  }

  Status Queue(Candidate candidate) {
    const Change& change = candidate.change;
    batch_bytes_ += change.key.size() + change.value.size() +
                    (change.current ? change.current->size() : 0);
    batch_.push_back(std::move(candidate));
    const bool full = batch_.size() == kBatchKeys || batch_bytes_ > kBatchBytes;
    return full ? Flush() : Status::Ok();
  }

  const Comparison& states_;
  const std::function<Status(Change)>& add_;
  std::vector<Candidate> batch_;
  size_t batch_bytes_ = 0;
  std::unordered_map<int64_t, bool> leases_;
};

}  // namespace

Status PlanChanges(const Comparison& states,
                   std::span<const api::KeyBounds> ranges,
                   const std::function<Status(Change)>& add) {
  KeyComparer comparer(states, add);
  const VisitKey add_key = std::bind_front(&KeyComparer::Add, &comparer);
  bool any_kept = false;
  Status first_gap;
  const auto compare = [&](const api::KeyBounds& keys) -> Status {
    any_kept = true;
    return states.visit(keys, add_key);
  };
  const auto skip = [&](const HistoryGap& gap) {
    any_kept = any_kept || gap.cause == HistoryGap::Cause::kPurged;
    if (first_gap.ok()) first_gap = errors::NotKept(gap);
    return comparer.AddGap(gap);
  };
  for (const api::KeyBounds& keys : ranges) {
    if (api::IsOneKey(keys)) {
      std::optional<Status> added;
      const Status read = states.visit_one(
          keys.begin, [&](const KeyValue* past, const KeyValue* now) {
            return added.emplace(comparer.Add(past, now));
          });
      if (added || read.reason() != Reason::kCompacted) {
        RETURN_IF_ERROR(read);
        any_kept = true;
        continue;
      }
    }
    RETURN_IF_ERROR(
        api::ForEachPart(states.gaps, keys, compare, skip, states.changes));
  }
  return any_kept ? comparer.Flush() : first_gap;
}

}  // namespace strata::undo
