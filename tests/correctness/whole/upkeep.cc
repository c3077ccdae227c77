// The Workload's leases and locks, and its calls that discard history.

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

// The beginnings of the values that are not purged, such as "value17;".
std::set<std::string> UniqueValues(const Truth& truth) {
  std::set<std::string> values;
  for (const auto& [name, key] : truth.keys()) {
    for (const Version& version : key.versions) {
      const size_t end = version.value.find(';');
      if (!version.purged && end != std::string::npos)
        values.insert(version.value.substr(0, end + 1));
    }
  }
  return values;
}

}  // namespace

Status Workload::Insist(const std::function<Status(Db*)>& call) {
  while (true) {
    Status status = call(scene_.site->db());
    if (status.ok() || !scene_.Excuses(status)) return status;
    scene_.site->Settle();
  }
}

// --- Leases ---

void Workload::ChangeLease() {
  constexpr size_t kLeasesMax = 4;
  if (leases_.empty() || random_.OneIn(3)) {
    if (leases_.size() == kLeasesMax) leases_.erase(leases_.begin());
    return GrantLease();
  }
  const LeaseId id = leases_[random_.Below(leases_.size())];
  random_.OneIn(4) ? RevokeLease(id) : RenewLease(id);
}

// The store must keep a lease for its TTL, counted from when the request was
// sent.
void Workload::GrantLease() {
  const LeaseId id(++last_lease_);
  const std::chrono::seconds ttl(run_.AnyOf({3, 20, 100'000}));
  run_.Trace("grant lease ", id, " for ", ttl.count(), " s");
  truth_.PromiseLease(id, MonotonicNow() + ttl);
  const Status granted =
      Insist([&](Db* db) { return db->GrantLease(ttl.count(), id).status(); });
  if (!granted.ok() && granted.reason() != Reason::kLeaseExists) {
    run_.Fail("the grant fails: ", granted);
  }
  leases_.push_back(id);
}

void Workload::RenewLease(LeaseId id) {
  run_.Trace("renew lease ", id);
  const Time sent = MonotonicNow();
  const auto ttl = scene_.Retry([&](Db* db) { return db->KeepLeaseAlive(id); });
  if (ttl.ok() ? truth_.LeaseHasEnded(id)
               : ttl.status().code() != Code::kNotFound ||
                     !truth_.LeaseMayHaveEnded(id)) {
    run_.Fail("the renewal wrongly returns ", ttl.status());
  }
  if (!ttl.ok()) return;
  truth_.PromiseLease(id, sent + std::chrono::seconds(*ttl));
  const auto lease = scene_.Retry([&](Db* db) { return db->GetLease(id); });
  if (!truth_.LeaseMayHaveEnded(id) &&
      (!lease.ok() || lease->ttl_seconds != *ttl)) {
    run_.Fail("the renewed lease is not found: ", lease.status());
  }
}

void Workload::RevokeLease(LeaseId id) {
  Follow(scene_);
  run_.Trace("revoke lease ", id);
  const bool was_promised = !truth_.LeaseMayHaveEnded(id);
  int attempts = 0;
  const Status revoked = Insist([&](Db* db) {
    ++attempts;
    return db->RevokeLease(id);
  });
  const bool may_be_gone =
      attempts > 1 || !was_promised || truth_.LeaseMayHaveEnded(id);
  if (!revoked.ok() && (revoked.code() != Code::kNotFound || !may_be_gone)) {
    run_.Fail("the revocation fails: ", revoked);
  }
  truth_.EndLease(id);
  Follow(scene_);
  for (const auto& [name, key] : truth_.keys()) {
    const Version* const current = key.At(truth_.revision());
    if (current != nullptr && current->lease == id) {
      run_.Fail(*current, " has outlived its lease");
    }
  }
}

// --- Locks ---

void Workload::UseLock() {
  const size_t number = random_.Below(holders_.size());
  Holder& holder = holders_[number];
  const Holder& other = holders_[1 - number];
  if (keeper_ == nullptr) keeper_ = std::make_unique<SessionKeeper>();
  const auto use = [&]() -> Status {
    if (holder.session == nullptr || holder.session->lost()) {
      holder.lock = nullptr;
      ASSIGN_OR_RETURN(
          holder.session,
          Session::Open(scene_.site->db(), keeper_.get(), {.ttl_seconds = 15}));
      holder.lock = std::make_unique<NamedLock>(*holder.session, kLockName);
    }
    constexpr Duration kPatience = std::chrono::seconds(20);
    if (holder.lock->held()) return holder.lock->Unlock(kPatience);
    ASSIGN_OR_RETURN(const bool got, holder.lock->TryLock(kPatience));
    run_.Trace(got ? "  locked" : "  not locked");
    if (got && holder.lock->held() && other.lock != nullptr &&
        other.lock->held()) {
      run_.Fail("two sessions hold the lock");
    }
    return Status::Ok();
  };
  run_.Trace("use the lock in session ", number);
  const Status used = use();
  const bool is_lost = holder.session != nullptr && holder.session->lost();
  if (!used.ok() && !scene_.Excuses(used) && !is_lost) {
    run_.Fail("the lock fails: ", used);
  }
  if (!used.ok()) scene_.site->Settle();
  Follow(scene_);
}

void Workload::DropLocks() {
  for (Holder& holder : holders_) {
    holder.lock = nullptr;
    holder.session = nullptr;
  }
  keeper_ = nullptr;
}

// --- History ---

void Workload::Compact() {
  Follow(scene_);
  const Revision revision =
      truth_.revision() -
      static_cast<int64_t>(random_.Below(run_.AnyOf({1, 4, 40})));
  if (revision <= truth_.compacted()) return;
  run_.Trace("compact at ", revision);
  truth_.Compact(revision);
  int attempts = 0;
  const Status compacted = Insist([&](Db* db) {
    ++attempts;
    return db->Compact(revision);
  });
  // The compaction may fail as already done, because an earlier attempt, the
  // retention or a purge may have compacted further.
  const bool may_be_late =
      attempts > 1 || run_.Has(Topic::kRetention) || run_.Has(Topic::kPurge);
  if (!compacted.ok() &&
      (compacted.reason() != Reason::kCompacted || !may_be_late)) {
    run_.Fail("the compaction fails: ", compacted);
  }
}

void Workload::ChangeRule() {
  using std::chrono::seconds;
  KeepRule rule = {.prefix = reader_.AnyFolder().key,
                   .age = run_.AnyOf<Duration>(
                       {seconds(0), seconds(20), seconds(90), seconds(7200),
                        std::chrono::days(365), std::chrono::days(365),
                        Duration::max(), Duration::max()})};
  if (truth_.rules().contains(rule.prefix) && random_.OneIn(3)) {
    run_.Trace("remove the rule for '", rule.prefix, "'");
    const Status removed =
        Insist([&](Db* db) { return db->RemoveKeepRule(rule.prefix); });
    if (!removed.ok() && removed.code() != Code::kNotFound) {
      run_.Fail("the rule cannot be removed: ", removed);
    }
    return truth_.RemoveRule(rule.prefix, run_.Now());
  }
  if (run_.Has(Topic::kBudget) && rule.age > seconds(0) && random_.OneIn(2)) {
    rule.max_bytes = run_.AnyOf({2'000, 10'000, 50'000});
  }
  run_.Trace("keep '", rule.prefix, "' for ", rule.age / seconds(1), " s in ",
             rule.max_bytes, " bytes");
  const Status kept = Insist([&](Db* db) { return db->Keep(rule); });
  if (!kept.ok()) run_.Fail("the rule cannot be set: ", kept);
  // A rule that names no budget keeps the one that it has.
  if (const auto old = truth_.rules().find(rule.prefix);
      old != truth_.rules().end() && rule.max_bytes == 0 &&
      rule.age > seconds(0))
    rule.max_bytes = old->second.max_bytes;
  truth_.SetRule(rule, run_.Now());
}

void Workload::Purge() {
  std::vector<Selection> purged;
  for (uint64_t left = run_.AnyOf({1, 1, 3}); left > 0; --left) {
    Selection selection = {.key = AnyKey(), .is_prefix = random_.OneIn(4)};
    if (selection.is_prefix) selection.key.pop_back();
    purged.push_back(std::move(selection));
  }
  PurgeKeys(purged);
}

void Workload::PurgeKeys(const std::vector<Selection>& purged) {
  PurgeRequest request;
  for (const Selection& selection : purged) {
    (selection.is_prefix ? request.prefixes : request.keys)
        .push_back(selection.key);
    run_.Trace("purge ", selection);
  }
  Follow(scene_);
  truth_.Age(run_.Now());
  Revision removed;  // the newest readable change that the purge removes
  for (const auto& [name, key] : truth_.keys()) {
    if (key.versions.size() < 2 || !purged[0].Contains(name)) continue;
    const Revision replaced = key.versions.rbegin()[1].revision;
    if (replaced > key.floor) removed = std::max(removed, replaced);
  }
  const std::set<std::string> values_before = UniqueValues(truth_);
  for (const Selection& selection : purged) truth_.Purge(selection);
  truth_.CompactForEtcd(truth_.revision());
  EraseResult erased;
  const Status status = Insist([&](Db* db) -> Status {
    ASSIGN_OR_RETURN(erased, db->Purge(request));
    return Status::Ok();
  });
  if (!status.ok()) run_.Fail("the purge fails: ", status);
  CheckErased(erased, values_before);
  FollowPurge(scene_, purged);
  const auto revision = scene_.Must(
      "PurgedRevision", [](Db* db) { return db->PurgedRevision(); });
  if (*revision < removed && !truth_.may_have_losses()) {
    run_.Fail("PurgedRevision is ", *revision, ", and not at least ", removed);
  }
}

// Checks that a purged value is in none of the store's files. It looks for only
// one of the values, because each search reads all files.
void Workload::CheckErased(const EraseResult& result,
                           const std::set<std::string>& values_before) {
  for (const Remnant& remnant : result.remnants) {
    run_.Trace("  not reached: ", remnant.description);
    if (remnant.kind != Remnant::Kind::kKept &&
        remnant.kind != Remnant::Kind::kArchive)
      return;
  }
  std::vector<std::string> gone;
  std::ranges::set_difference(values_before, UniqueValues(truth_),
                              std::back_inserter(gone));
  if (gone.empty()) return;
  const std::string& value = gone[random_.Below(gone.size())];
  if (scene_.site->FilesHave(value))
    run_.Fail("the purge has left ", value, " in a file");
}

void Workload::Defragment() {
  const bool erases = random_.OneIn(3);
  run_.Trace(erases ? "erase" : "shrink");
  Db* const db = scene_.site->db();
  const Status status =
      erases ? db->EraseCompacted().status() : db->Shrink().status();
  if (!status.ok() && !scene_.Excuses(status)) {
    run_.Fail("the defragmentation fails: ", status);
  }
}

}  // namespace strata::whole
