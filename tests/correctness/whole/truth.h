#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "strata/db.h"

namespace strata::whole {

// The workload's keys are in these folders.
inline constexpr std::array<std::string_view, 5> kFolders = {"a/", "a/b/", "c/",
                                                             "d/", "e/"};
// The test's lock. Sessions write its keys in the background, at times that the
// workload does not control.
inline constexpr std::string_view kLockName = "d/lock";
inline bool IsLockKey(std::string_view key) {
  return key.starts_with(kLockName);
}

// One put or delete of a key.
struct Version {
  static Version Of(const KeyValue& kv);
  // Whether the two versions agree in all fields that a KeyValue has.
  bool HasRecordOf(const Version& other) const;
  // A lease or a deadline may end it without a write.
  bool temporary() const { return lease != LeaseId() || deadline.has_value(); }

  std::string key = {};
  bool deleted = false;
  std::string value = {};
  LeaseId lease = {};
  std::optional<Timestamp> deadline = {};
  Revision revision = {};
  Revision created = {};
  int64_t number = 0;  // KeyValue::version
  // A purge has removed it, so no read may return it.
  bool purged = false;
};
std::ostream& operator<<(std::ostream& out, const Version& version);

// One revision.
struct Commit {
  Revision revision = {};
  std::vector<Version> changes = {};
  std::optional<Timestamp> time = {};  // as the store has recorded it
  std::string by = {};
  std::string user = {};
  // The store's clock was right, so `time` is the true time.
  bool on_time = false;
  // The time from which a rule counts the age of the versions that this commit
  // has replaced. See Truth::Add.
  Timestamp aging_time = {};
};

// One key, or all keys with a prefix.
struct Selection {
  bool Contains(std::string_view other) const {
    return is_prefix ? other.starts_with(key) : other == key;
  }
  // As in IteratorOptions: an empty end is no bound.
  std::string end() const;

  std::string key = {};
  bool is_prefix = true;
};
std::ostream& operator<<(std::ostream& out, const Selection& selection);

// The test's model of a store: all that has ever been written to the store, and
// how much of it the store must still know. The model forgets nothing, shares
// no code with the store, and can be copied.
//
// Each key has a floor: the store must be able to read the key at every
// revision from there on. It may refuse an earlier one. Only an event that the
// manual names as a cause of forgetting raises a floor, and nothing lowers it.
// Say `c/k1` is put at revisions 5, 9 and 14, under a rule of one minute:
//
//   a compaction at 12              the floor stays at 1, because of the rule
//   revision 9 is a minute old      the floor is 9
//   revision 14 is a minute old     the floor is 12; the rest is not compacted
//   a purge of the key              the floor is 14, and 5 and 9 must be gone
class Truth {
 public:
  struct Key {
    // The change that decides the key's state at `revision`, or null.
    const Version* LastChange(Revision revision) const;
    // Like LastChange, but returns null if that change is a delete.
    const Version* At(Revision revision) const;

    std::vector<Version> versions = {};  // the oldest first
    Revision floor = Revision(1);
  };
  using Keys = std::map<std::string, Key, std::less<>>;

  // The model starts with an entry for each folder's own name, and for the
  // empty key. Those entries stand for the keys that were never written,
  // because the store may also lose the knowledge that such a key was absent.
  Truth();

  // --- Writes ---

  Revision revision() const { return revision_; }
  const Keys& keys() const { return keys_; }
  const std::map<Revision, Commit>& commits() const { return commits_; }
  const Version* At(std::string_view key, Revision revision) const;
  const Version* Current(std::string_view key) const {
    return At(key, revision_);
  }
  // `now` is the true time, not before the commit.
  void Add(Commit commit, Timestamp now);

  // --- Leases. Their times are those of the monotonic clock. ---

  void PromiseLease(LeaseId id, Time until);
  void EndLease(LeaseId id) { leases_[id] = Time::min(); }
  bool LeaseHasEnded(LeaseId id) const;
  bool LeaseMayHaveEnded(LeaseId id) const;
  // Whether the store may delete the version by itself by now.
  bool MayExpire(const Version& version, Timestamp now) const;

  // --- Clocks ---

  // Notes that some clock of the store is off by `error`. The model does not
  // track which member has read which clock, so from now on it allows for this
  // error in every time.
  void NoteClockError(Duration error);
  bool clocks_were_right() const { return ahead_ == behind_; }
  // Returns whether the store could have detected all clock errors so far. It
  // sees only the times that its clock has shown. It must notice an error that
  // is much larger than the time for which it lasted, and that is then
  // corrected. Other errors can look like an idle period, or like a right
  // clock. And a repair that has lost recorded times may have lost the evidence
  // too.
  bool clock_errors_are_evident() const {
    return are_evident_ && !(may_lack_stamps_ && ahead_ != behind_);
  }
  Timestamp LatestClock(Timestamp now) const { return now + ahead_; }
  Timestamp EarliestClock(Timestamp now) const { return now + behind_; }

  // --- Causes of forgetting. Call each before it may take effect. ---

  void Compact(Revision revision);
  void SetRetention(const AutoCompactionOptions& retention) {
    retention_ = retention;
  }
  // Call these two after the store has changed the rule, since the earlier rule
  // may have been in force until `now`.
  void SetRule(const KeepRule& rule, Timestamp now);
  void RemoveRule(const std::string& prefix, Timestamp now);
  // After a purge, a selected key that is currently deleted seems never to have
  // existed.
  void Purge(const Selection& selection);
  void Erase(const std::string& key);
  // Notes a compaction that affects only etcd's calls, as that of a purge does.
  // Strata's own calls can still read the past.
  void CompactForEtcd(Revision revision) {
    etcd_compacted_ = std::max(etcd_compacted_, revision);
  }
  // Allows the store to have lost all compacted history, as it may after a full
  // disk or damage.
  void LoseKeptHistory();
  // These are for the losses that a repair reports.
  void RaiseFloor(std::string_view key, Revision floor);
  void LoseRules();
  void LoseDeadlines() { may_lack_deadlines_ = true; }
  void LoseStamps();
  // Lets the store forget the versions that the retention and the rules allow
  // it to discard by `now`, by raising the keys' floors.
  void Age(Timestamp now);

  const std::map<std::string, KeepRule>& rules() const { return rules_; }
  // The highest revision that may have been compacted. compacted() counts only
  // the compactions of users, and etcd_compacted() also those of purges.
  Revision compacted() const { return compacted_; }
  Revision etcd_compacted() const { return etcd_compacted_; }
  bool may_have_losses() const { return may_have_losses_; }
  bool may_lack_rules() const { return may_lack_rules_; }
  bool may_lack_deadlines() const { return may_lack_deadlines_; }
  bool may_lack_stamps() const { return may_lack_stamps_; }
  // The oldest revision from which the store must be able to read all selected
  // keys, which is the highest of their floors.
  Revision Floor(const Selection& selection) const;

 private:
  const KeepRule* RuleOf(std::string_view key) const;
  // The last revision that some clock may take for older than `age`.
  Revision LastOlderThan(Duration age, Timestamp now) const;
  bool MayExceedBudget(const KeepRule& rule) const;
  Key& Find(const std::string& key);

  Revision revision_ = Revision(1);
  Keys keys_;
  std::map<Revision, Commit> commits_;
  Timestamp latest_stamp_ = Timestamp::min();
  std::map<LeaseId, Time> leases_;  // until when each is promised
  Duration last_error_{};
  bool are_evident_ = true;
  std::set<Duration> errors_ = {Duration::zero()};  // all that clocks have had
  // The largest jump between two clock errors that is too small for the store
  // to be sure to detect it.
  Duration unnoticed_{};
  Duration ahead_{};
  Duration behind_{};  // not positive
  std::map<std::string, KeepRule> rules_;
  AutoCompactionOptions retention_;
  Revision compacted_ = Revision(1);
  Revision etcd_compacted_ = Revision(1);
  bool may_have_losses_ = false;
  bool may_lack_rules_ = false;
  bool may_lack_deadlines_ = false;
  bool may_lack_stamps_ = false;
  std::map<std::string, uint64_t> written_bytes_;  // by key
};

}  // namespace strata::whole
