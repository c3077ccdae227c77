#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/random.h"
#include "recipes/at_once.h"
#include "strata/db.h"

namespace strata {

// Simulates a store behind a bad network. Responses arrive later, on a separate
// thread. Calls fail during an outage, and some writes are applied but lose
// their response. Thread-safe; the store outlives it.
class TroubledDb : public Db, public AtOnce {
 public:
  explicit TroubledDb(Db* db, uint64_t seed = 1) : db_(db), random_(seed) {}

  void SetAway(bool away) { away_ = away; }
  // 0: none.
  void LoseAnswers(uint64_t one_in) { lose_one_in_ = one_in; }

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override {
    return Change([&] { return db_->Put(request); });
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    if (away_) return Away();
    return db_->Range(request);
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override {
    return Change([&] { return db_->DeleteRange(request); });
  }
  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return Change([&] { return db_->Txn(request); });
  }
  void TxnAtOnce(const TxnRequest& request, Duration /*timeout*/,
                 Answered<TxnResult> done) override {
    auto result = std::make_shared<StatusOr<TxnResult>>(Txn(request));
    Later([result, done = std::move(done)] { done(std::move(*result)); });
  }
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override {
    if (away_) return Away();
    return db_->GrantLease(ttl_seconds, id);
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    if (away_) return Away();
    return db_->KeepLeaseAlive(id);
  }
  void KeepLeaseAliveAtOnce(LeaseId id, Answered<int64_t> done) override {
    Later([result = KeepLeaseAlive(id), done = std::move(done)] {
      done(result);
    });
  }
  Status RevokeLease(LeaseId id) override {
    if (away_) return Away();
    return db_->RevokeLease(id);
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    if (away_) return Away();
    return db_->GetLease(id);
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return db_->ListLeases();
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    if (away_) return Away();
    return db_->Watch(request);
  }
  StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(
      const WatchRequest& request) override {
    return Watch(request);
  }
  Status Compact(Revision revision) override { return db_->Compact(revision); }
  Status Snapshot(const std::string& path) override {
    return db_->Snapshot(path);
  }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return db_->Shrink(std::move(progress));
  }
  Revision revision() const override { return db_->revision(); }
  Status Close() override { return db_->Close(); }

 private:
  static Status Away() { return UnavailableError("the store is away"); }

  uint64_t Below(uint64_t bound) {
    MutexLock lock(&mutex_);
    return random_.Below(bound);
  }
  void Later(std::function<void()> function) {
    answers_->After(std::chrono::microseconds(Below(2000)),
                    std::move(function));
  }
  template <typename Make>
  auto Change(const Make& make) -> decltype(make()) {
    if (away_) return Away();
    auto result = make();
    const uint64_t one_in = lose_one_in_;
    if (one_in > 0 && Below(one_in) == 0) return Away();
    return result;
  }

  Db* const db_;
  std::atomic<bool> away_ = false;
  std::atomic<uint64_t> lose_one_in_ = 0;
  Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
  const std::unique_ptr<Loop> answers_ = NewThreadedLoop("answers");
};

}  // namespace strata
