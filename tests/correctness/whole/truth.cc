#include "tests/correctness/whole/truth.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/host/threads.h"

namespace strata::whole {
namespace {

// The manual tolerates clocks that differ by a second.
constexpr Duration kClockTolerance = std::chrono::seconds(1);

}  // namespace

Version Version::Of(const KeyValue& kv) {
  return {.key = std::string(kv.key),
          .value = std::string(kv.value),
          .lease = kv.lease,
          .revision = kv.mod_revision,
          .created = kv.create_revision,
          .number = kv.version};
}

bool Version::HasRecordOf(const Version& other) const {
  return key == other.key && deleted == other.deleted && value == other.value &&
         lease == other.lease && revision == other.revision &&
         created == other.created && number == other.number;
}

std::ostream& operator<<(std::ostream& out, const Version& version) {
  out << version.key << "@" << version.revision;
  if (version.deleted) return out << " deleted";
  out << "=" << version.value.substr(0, version.value.find(' ')) << " (version "
      << version.number << " since " << version.created;
  if (version.lease != LeaseId()) out << ", lease " << version.lease;
  if (version.deadline) {
    out << ", until " << version.deadline->time_since_epoch().count() / 1000000;
  }
  return out << (version.purged ? ", purged)" : ")");
}

std::string Selection::end() const {
  if (!is_prefix) return key + '\0';
  std::string after = key;
  if (!after.empty()) ++after.back();
  return after;
}

std::ostream& operator<<(std::ostream& out, const Selection& selection) {
  return out << selection.key << (selection.is_prefix ? "*" : "");
}

const Version* Truth::Key::LastChange(Revision revision) const {
  const auto later =
      std::ranges::upper_bound(versions, revision, {}, &Version::revision);
  return later == versions.begin() ? nullptr : &later[-1];
}

const Version* Truth::Key::At(Revision revision) const {
  const Version* const last = LastChange(revision);
  return last == nullptr || last->deleted ? nullptr : last;
}

Truth::Truth() {
  keys_[""] = {};
  for (const std::string_view folder : kFolders)
    keys_[std::string(folder)] = {};
}

const Version* Truth::At(std::string_view key, Revision revision) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : found->second.At(revision);
}

// A new key inherits its floor, the oldest revision that must be readable, from
// the entry that stands for the unwritten keys of its folder.
Truth::Key& Truth::Find(const std::string& key) {
  const Revision floor = Floor({key, /*is_prefix=*/false});
  return keys_.try_emplace(key, Key{.floor = floor}).first->second;
}

Revision Truth::Floor(const Selection& selection) const {
  Revision floor(1);
  if (!keys_.contains(selection.key)) {
    const size_t slash = selection.key.rfind('/', selection.key.size() - 2);
    floor = Floor({selection.key.substr(0, slash + 1), /*is_prefix=*/false});
  }
  for (auto at = keys_.lower_bound(selection.key);
       at != keys_.end() && selection.Contains(at->first); ++at) {
    floor = std::max(floor, at->second.floor);
  }
  return floor;
}

// A store cannot know that its clock is behind unless it has seen a later time.
// So a revision is at least as young as every time that was recorded before it.
// With the stamps 12:00, 12:01 and 1970, the third counts as written at 12:01.
// A stamp from the future is no such evidence, because the store discards it
// when the clock comes back.
void Truth::Add(Commit commit, Timestamp now) {
  constexpr uint64_t kBytesPerVersion = 200;
  const Timestamp stamp =
      std::max(latest_stamp_, commit.time.value_or(latest_stamp_));
  if (stamp <= now + kClockTolerance) latest_stamp_ = stamp;
  commit.aging_time = std::min(stamp, now);
  for (const Version& change : commit.changes) {
    Find(change.key).versions.push_back(change);
    written_bytes_[change.key] += change.value.size() + kBytesPerVersion;
  }
  revision_ = commit.revision;
  commits_[revision_] = std::move(commit);
}

void Truth::PromiseLease(LeaseId id, Time until) {
  Time& promised = leases_.try_emplace(id, until).first->second;
  promised = std::max(promised, until);
}

bool Truth::LeaseHasEnded(LeaseId id) const {
  return !leases_.contains(id) || leases_.at(id) == Time::min();
}

bool Truth::LeaseMayHaveEnded(LeaseId id) const {
  return LeaseHasEnded(id) || MonotonicNow() >= leases_.at(id);
}

bool Truth::MayExpire(const Version& version, Timestamp now) const {
  return (version.deadline && *version.deadline <= LatestClock(now)) ||
         (version.lease != LeaseId() && LeaseMayHaveEnded(version.lease));
}

void Truth::NoteClockError(Duration error) {
  constexpr Duration kEvidentError = std::chrono::minutes(30);
  const Duration before = std::exchange(last_error_, error);
  if (error != Duration::zero() && error != before &&
      (before != Duration::zero() || std::chrono::abs(error) < kEvidentError)) {
    are_evident_ = false;
  }
  // A clock that shows 1970 twice, the second time 90 seconds later, looks like
  // one that was right in 1970, and has jumped ahead by 90 seconds.
  errors_.insert(error);
  for (const Duration other : errors_) {
    const Duration jump = std::chrono::abs(error - other);
    if (jump < kEvidentError) unnoticed_ = std::max(unnoticed_, jump);
  }
  ahead_ = std::max(ahead_, error);
  behind_ = std::min(behind_, error);
}

void Truth::Compact(Revision revision) {
  compacted_ = std::max(compacted_, revision);
  CompactForEtcd(revision);
}

void Truth::SetRule(const KeepRule& rule, Timestamp now) {
  Age(now);
  rules_[rule.prefix] = rule;
}

void Truth::RemoveRule(const std::string& prefix, Timestamp now) {
  Age(now);
  rules_.erase(prefix);
}

void Truth::Purge(const Selection& selection) {
  for (auto& [name, key] : keys_) {
    if (!selection.Contains(name) || key.versions.empty()) continue;
    if (key.versions.back().deleted) {
      Erase(name);
      continue;
    }
    for (Version& version : key.versions) version.purged = true;
    key.versions.back().purged = false;
    key.floor = std::max(key.floor, key.versions.back().revision);
  }
}

void Truth::Erase(const std::string& key) { Find(key).versions.clear(); }

void Truth::LoseKeptHistory() {
  may_have_losses_ = true;
  for (auto& [name, key] : keys_) {
    key.floor = std::max(key.floor, etcd_compacted_);
  }
}

void Truth::LoseRules() {
  may_lack_rules_ = true;
  rules_.clear();
}

// Notes that a repair has lost the times of some revisions. Those may have been
// the only evidence that a later time was wrong.
void Truth::LoseStamps() {
  may_lack_stamps_ = true;
  for (auto& [revision, commit] : commits_) {
    commit.aging_time =
        std::min(commit.aging_time, commit.time.value_or(commit.aging_time));
  }
}

void Truth::RaiseFloor(std::string_view key, Revision floor) {
  Key& found = Find(std::string(key));
  found.floor = std::max(found.floor, floor);
}

const KeepRule* Truth::RuleOf(std::string_view key) const {
  const KeepRule* longest = nullptr;
  for (const auto& [prefix, rule] : rules_) {
    if (key.starts_with(prefix)) longest = &rule;
  }
  return longest;
}

Revision Truth::LastOlderThan(Duration age, Timestamp now) const {
  if (age == Duration::max()) return Revision(1);
  const Timestamp limit = LatestClock(now) - age + kClockTolerance + unnoticed_;
  Revision aged(1);
  for (const auto& [revision, commit] : commits_) {
    // When a purge removes the last change of a revision, it also removes that
    // revision's time. The revision then has the same state as the one before
    // it, and may be discarded together with that one.
    const auto is_purged = [this](const Version& change) {
      return !std::ranges::any_of(
          keys_.at(change.key).versions, [&](const Version& version) {
            return version.revision == change.revision && !version.purged;
          });
    };
    if (commit.aging_time <= limit ||
        (aged + 1 == revision &&
         std::ranges::all_of(commit.changes, is_purged)))
      aged = revision;
  }
  return aged;
}

// Returns whether the rule's kept history may exceed its size limit. It counts
// uncompressed bytes, and so far overestimates what the store needs.
bool Truth::MayExceedBudget(const KeepRule& rule) const {
  uint64_t bytes = 0;
  for (const auto& [key, written] : written_bytes_) {
    if (key.starts_with(rule.prefix)) bytes += written;
  }
  return rule.max_bytes != 0 && bytes > rule.max_bytes / 2;
}

void Truth::Age(Timestamp now) {
  if (retention_.keep_revisions > 0) {
    // Each key that is due to expire may have been deleted in a revision that
    // the model has not read yet.
    const auto unseen = std::ranges::count_if(keys_, [&](const auto& key) {
      const Version* const current = key.second.At(revision_);
      return current != nullptr && MayExpire(*current, now);
    });
    Revision reached = revision_ + unseen - retention_.keep_revisions;
    if (retention_.keep_age > Duration::zero()) {
      reached = std::min(reached, LastOlderThan(retention_.keep_age, now));
    }
    Compact(reached);
  }
  std::map<const KeepRule*, Revision> floors = {{nullptr, compacted_}};
  for (const auto& [prefix, rule] : rules_) {
    const Revision aged = rule.age == Duration::zero()
                              ? compacted_
                              : LastOlderThan(rule.age, now);
    floors[&rule] =
        MayExceedBudget(rule) ? etcd_compacted_ : std::min(aged, compacted_);
  }
  for (auto& [name, key] : keys_) {
    key.floor = std::max(key.floor, floors[RuleOf(name)]);
  }
}

}  // namespace strata::whole
