#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/tasks.h"
#include "base/mutex.h"
#include "engine/store/store.h"
#include "node/limits/tenants/prefix_ledger.h"

namespace strata::node {

// Counts the outdated accounts of a ledger. Thread-safe.
//
// It is idle, waits for a round, or runs one: on `loop` it counts the accounts
// that were outdated when the round began. A request during a round is for the
// next. Rounds that are not urgent take at most 1 % of the time.
//
// Other threads may advance a count too, so that a small prefix is never judged
// by old numbers. A count holds back compactions, so one that they leave
// unfinished is followed by an urgent round.
class PrefixCounter {
 public:
  using State = PrefixLedger::State;

  // All outlive this object.
  PrefixCounter(PrefixLedger* ledger, const engine::Store* store, Loop* loop,
                Logger* logger)
      : ledger_(ledger),
        store_(store),
        loop_(loop),
        logger_(logger),
        tasks_(loop) {}

  // Accounts have become uncounted or stale.
  void Recount(bool urgent);
  // Counts all accounts that are not exact, and then calls `done`, on any
  // thread. Also after a failure, or after Stop.
  void Refresh(std::function<void()> done);
  // Counts the small ones of them immediately, and the others in time.
  void RefreshBriefly();
  // Blocks to count the account of `charge` if the verdict depends on it. All
  // calls between two of Recount block for about 100 ms in total.
  void Settle(const PrefixLedger::Charge& charge);

  // The store is not used after this returns.
  void Stop();

 private:
  using AccountPtr = PrefixLedger::AccountPtr;
  struct Round {
    State least = State::kUncounted;
    bool urgent = false;
    std::vector<std::function<void()>> waiters = {};
  };

  void Request(State least, bool urgent) REQUIRES(mutex_);
  void Schedule() REQUIRES(mutex_);
  void BeginRound();
  void Continue();
  void EndRound();
  // Works on the account's count, or begins one if its state is `least` or
  // worse. Returns false if it is unfinished. A slow step costs more `*work`.
  bool Advance(const AccountPtr& account, State least, int64_t* work);

  PrefixLedger* const ledger_;
  const engine::Store* const store_;
  Loop* const loop_;
  Logger* const logger_;
  std::atomic<int64_t> settle_work_ = 0;
  std::atomic<bool> failed_ = false;  // a count has, since the last Recount

  // Held during a step, so the apply thread takes it only to settle.
  Mutex counts_mutex_;
  std::map<AccountPtr, PrefixLedger::Count> counts_ GUARDED_BY(counts_mutex_);

  Mutex mutex_;
  std::optional<Round> next_ GUARDED_BY(mutex_);
  bool running_ GUARDED_BY(mutex_) = false;
  bool has_timer_ GUARDED_BY(mutex_) = false;
  Time rested_at_ GUARDED_BY(mutex_) = Time::min();
  std::atomic<bool> stopped_ = false;

  // Bound to the loop.
  Round round_;
  std::vector<AccountPtr> left_;  // of the round, the next one last
  Duration busy_ = {};

  Tasks tasks_;
};

}  // namespace strata::node
