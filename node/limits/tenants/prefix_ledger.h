#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/range_usage.h"
#include "engine/store/store.h"
#include "node/limits/tenants/limit.h"
#include "node/limits/tenants/usage.h"

namespace strata::node {

// The usage of each prefix that has a limit. A key counts for all its prefixes.
// Thread-safe; SetLimits and the observer's calls come from the apply thread.
//
// Nothing is stored, so it does not matter which program wrote the data. Usage
// is the result of a count at some revision, plus the rows written since. An
// account is in one of these states, and a count makes it exact:
//
//   uncounted  New, or after a start or a snapshot. Usage is a lower bound.
//   stale      A compaction has dropped history. Bytes are an upper bound.
//   unsplit    Keys and total bytes are exact, which is all that a limit needs.
//              But a value was replaced, and to look up its size would slow
//              each write, so the split into live and history is an estimate.
//   exact
class PrefixLedger final : public engine::RowObserver {
 public:
  struct Account;
  // Shared with the counts and writes in flight, which may outlast the limit.
  using AccountPtr = std::shared_ptr<Account>;
  // The best first.
  enum class State { kExact, kUnsplit, kStale, kUncounted };

  // The most that a write can add to an account.
  struct Charge {
    AccountPtr account;
    bool limits_keys = false;  // otherwise `keys` need not be set
    int64_t bytes = 0;
    int64_t keys = 0;
    bool may_use_margin = false;  // beyond the limit of bytes; see PrefixGate
  };
  // A count in progress.
  struct Count {
    engine::UsageScan scan;
    engine::RangeUsage assumed;  // by the account, at the scan's revision
    uint64_t compactions = 0;
  };
  struct Outdated {
    AccountPtr account;
    int64_t work = 0;  // of a count, unless it is uncounted
  };

  // `on_stale` is called after a compaction that makes an account stale;
  // `urgent` if that one has used more than half of its bytes.
  PrefixLedger(const Loop* clock, Logger* logger,
               std::function<void(bool urgent)> on_stale);

  // A prefix that had a limit keeps its account.
  void SetLimits(const LimitsByPrefix& limits);
  std::vector<PrefixUsage> List() const;  // in key order

  // RowObserver.
  void OnRow(std::string_view key, size_t value_bytes, Kind kind,
             Revision revision) override;
  void OnCompacted() override;

  // --- writes ---

  // Whether a put of `bytes`, and all such puts in flight, take so little of
  // the room in each account of `key` that they need no reservation.
  bool TakeAmpleRoom(std::string_view key, int64_t bytes);
  // An empty charge for each account of `key`.
  std::vector<Charge> AccountsOf(std::string_view key) const;
  // Whether a count could change the verdict of Reserve.
  bool NeedsCount(const Charge& charge) const;
  // Reserves all charges until Release, or fails with NoSpace and reserves
  // none. `user` is for the log.
  Status Reserve(std::span<const Charge> charges, std::string_view user);
  void Release(std::span<const Charge> charges);

  // --- counts ---

  State StateOf(const Account& account) const;
  // The accounts whose state is `least` or worse.
  std::vector<Outdated> ListOutdated(State least) const;
  // REQUIRES: at most one count of an account at a time
  Count BeginCount(const Account& account, const engine::Store& store) const;
  void EndCount(const Count& count, Account* account);

 private:
  static constexpr size_t kNoEntry = SIZE_MAX;
  struct Entry {
    std::string prefix;
    size_t parent = kNoEntry;  // the longest other prefix of `prefix`
    AccountPtr account;
  };

  // The longest prefix of `key`.
  size_t Find(std::string_view key) const REQUIRES(mutex_);
  // The same, given the number of entries that are not after `key`.
  size_t FindAmong(size_t count, std::string_view key) const REQUIRES(mutex_);

  const Loop* const clock_;
  Logger* const logger_;
  const std::function<void(bool)> on_stale_;

  // Also guards the accounts. Taken before the store's locks.
  mutable Mutex mutex_;
  std::vector<Entry> entries_ GUARDED_BY(mutex_);  // sorted
  // What all prefixes begin with, and the next eight bytes of each. A search of
  // these touches far fewer cache lines than one of the strings.
  std::string common_ GUARDED_BY(mutex_);
  std::vector<uint64_t> heads_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
