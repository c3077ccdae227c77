#include "library/db/undo/key_rules.h"

namespace strata::undo {
namespace {

// Deadlines are read for a batch of keys at a time.
constexpr size_t kBatchKeys = 256;
constexpr size_t kBatchBytes = 4 << 20;
constexpr size_t kMaxCachedLeases = 65536;

void DropPut(Action instead, Change* change) {
  change->action = instead;
  change->value.clear();
  change->lease = change->deadline = 0;
}

StatusOr<Deadlines> DeadlinesIfAny(const KeyRules::ReadDeadlines& read,
                                   const std::vector<std::string>& keys) {
  if (keys.empty()) return Deadlines();
  return read(keys);
}

}  // namespace

StatusOr<Deadlines> DeadlinesIn(const StatusOr<ReadView>& view,
                                const std::vector<std::string>& keys) {
  RETURN_IF_ERROR(view.status());
  const std::vector<std::string_view> names(keys.begin(), keys.end());
  ASSIGN_OR_RETURN(const auto found, view->GetDeadlines(names));
  Deadlines deadlines;
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i])
      deadlines[keys[i]] = Duration(found[i]->time_since_epoch()).count();
  }
  return deadlines;
}

StatusOr<bool> HasLease(const Db& db, int64_t id) {
  const Status found = db.GetLease(LeaseId(id)).status();
  if (found.code() == Code::kNotFound) return false;
  // These two errors are about the lease's keys, which this user may not read,
  // or which are too many for a response. So the lease exists.
  if (found.code() != Code::kPermissionDenied &&
      found.reason() != Reason::kResponseTooLarge)
    RETURN_IF_ERROR(found);
  return true;
}

Status KeyRules::Add(const KeyValue* past, const KeyValue* now) {
  if (past == nullptr && now == nullptr) return Status::Ok();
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
  if (MayBeLock(past) || MayBeLock(now)) {
    change.action = Action::kLock;
    change.guard = 0;
    return same ? Status::Ok() : Queue({std::move(change)});
  }
  if (past == nullptr) return Queue({std::move(change)});
  change.lease = past->lease.value();
  if (change.lease != 0 && !same_lease) {
    ASSIGN_OR_RETURN(const bool exists, LeaseExists(change.lease));
    if (!exists) {
      change.action = Action::kLeaseGone;
      // The old lease has ended, so the undo cannot restore this key. But a
      // service that restarts puts the same value with a new lease, and such a
      // key should not make the undo incomplete. Clearing `guard` says so to
      // IsLeftDifferent.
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

Status KeyRules::AddGap(const HistoryGap& gap) {
  return Queue({{.action = Action::kUnknown,
                 .key = gap.begin,
                 .value = gap.ToString(),
                 .gap_end = gap.end}});
}

Status KeyRules::Flush() {
  std::vector<std::string> put_keys, same_keys;
  for (const auto& [change, same] : batch_) {
    if (IsPut(change.action)) put_keys.push_back(change.key);
    if (same) same_keys.push_back(change.key);
  }
  ASSIGN_OR_RETURN(Deadlines past,
                   DeadlinesIfAny(options_.past_deadlines, put_keys));
  ASSIGN_OR_RETURN(Deadlines now,
                   DeadlinesIfAny(options_.present_deadlines, same_keys));
  const int64_t wall_time = past.empty() ? 0 : SystemWallNow();
  for (auto& [change, same] : batch_) {
    change.deadline = past[change.key];
    if (same && change.deadline == now[change.key]) continue;
    // A key is deleted a moment after its deadline. If that deadline had passed
    // at the time to which the undo goes back, the key counts as absent then.
    if (change.deadline != 0 && change.deadline <= options_.past_time) {
      if (change.guard == 0) continue;  // absent then and now
      DropPut(NewKeyAction(), &change);
    } else if (change.deadline != 0 && change.deadline <= wall_time) {
      // The old version has expired, so the undo cannot restore it. If the
      // key's deadline was only extended, that should not make the undo
      // incomplete. Clearing `guard` says so to IsLeftDifferent.
      if (same && now[change.key] != 0) change.guard = 0;
      DropPut(Action::kExpired, &change);
    }
    RETURN_IF_ERROR(options_.add(std::move(change)));
  }
  batch_.clear();
  batch_bytes_ = 0;
  return Status::Ok();
}

StatusOr<bool> KeyRules::LeaseExists(int64_t id) {
  if (const auto found = leases_.find(id); found != leases_.end()) {
    return found->second;
  }
  ASSIGN_OR_RETURN(const bool exists, HasLease(*options_.store, id));
  if (leases_.size() == kMaxCachedLeases) leases_.clear();
  return leases_[id] = exists;
}

Status KeyRules::Queue(Candidate candidate) {
  const Change& change = candidate.change;
  batch_bytes_ += change.key.size() + change.value.size() +
                  (change.current ? change.current->size() : 0);
  batch_.push_back(std::move(candidate));
  const bool full = batch_.size() == kBatchKeys || batch_bytes_ > kBatchBytes;
  return full ? Flush() : Status::Ok();
}

}  // namespace strata::undo
