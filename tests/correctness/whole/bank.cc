#include "tests/correctness/whole/bank.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <set>
#include <thread>
#include <utility>

#include "strata/transaction.h"

namespace strata::whole {
namespace {

constexpr char kBankFolder[] = "t/";
constexpr char kBankEnd[] = "t0";
constexpr char kBankCounter[] = "t/counter";
constexpr uint64_t kAccounts = 3;
constexpr size_t kTellers = 5;
constexpr int kCallsPerTeller = 15;
// Shorter than a sync, so that threads look while one is in progress.
constexpr Duration kBankPause = std::chrono::microseconds(100);

std::string AccountKey(uint64_t number) {
  return Text(kBankFolder, number % kAccounts);
}

// What the store has told one thread.
struct Receipts {
  std::vector<Version> seen = {};
  std::vector<Revision> transfers = {};
  std::vector<int64_t> counts = {};
  Status error = {};
};

class Bank {
 public:
  Bank(const Scene& scene, bool exclusive)
      : scene_(scene),
        run_(*scene.run),
        db_(scene.site->db()),
        exclusive_(exclusive) {}

  void Work() {
    const Intent intent = {
        .explains = [this](const Commit& commit) { return Explains(commit); },
        .began = run_.Now(),
        .in_parts = true};
    const int64_t first_count = NumberIn(kBankCounter);
    std::array<Receipts, kTellers + 2> all;
    RunThreads(all);
    const auto failed = std::ranges::find_if(
        all, [](const Receipts& each) { return !each.error.ok(); });
    if (failed != all.end() && !scene_.Excuses(failed->error)) {
      run_.Fail("a thread of the bank fails: ", failed->error);
    }
    const std::vector<Revision> stored = Follow(scene_, intent);
    // The revisions and the counts that no thread has claimed yet.
    std::set<Revision> revisions(stored.begin(), stored.end());
    std::set<int64_t> counts;
    for (int64_t n = NumberIn(kBankCounter); n > first_count; --n) {
      counts.insert(n);
    }
    const size_t increments = counts.size();
    for (const Receipts& each : all) Redeem(each, &revisions, &counts);
    if (failed == all.end() &&
        (!counts.empty() || revisions.size() != increments)) {
      run_.Fail("the bank has writes that no call has made");
    }
  }

 private:
  void RunThreads(std::array<Receipts, kTellers + 2>& all) {
    std::vector<std::thread> threads;
    threads.reserve(all.size());
    for (size_t i = 0; i < all.size(); ++i) {
      threads.emplace_back(
          [this, i, &mine = all[i], seed = run_.random().Next()] {
            mine.error = i < kTellers    ? Serve(seed, &mine)
                         : i == kTellers ? Poll(&mine)
                                         : Watch(&mine);
            if (i < kTellers) --serving_;
          });
    }
    for (std::thread& thread : threads) thread.join();
  }

  Status Serve(uint64_t seed, Receipts* receipts) {
    Random random(seed);
    for (int i = 0; i < kCallsPerTeller; ++i) {
      if (random.OneIn(3)) {
        ASSIGN_OR_RETURN(const int64_t count, db_->Increment(kBankCounter));
        receipts->counts.push_back(count);
      } else {
        RETURN_IF_ERROR(Transfer(&random, receipts));
      }
    }
    return Status::Ok();
  }

  // Some transfers stop after their reads, with or without an error. Half of
  // those write at first, so that it is a repeated attempt that stops.
  Status Transfer(Random* random, Receipts* receipts) {
    const uint64_t from = random->Below(kAccounts);
    const bool exclusive = exclusive_ && random->OneIn(2);
    const int writing_attempts =
        random->OneIn(2) ? INT32_MAX : static_cast<int>(random->Below(2));
    const Status stop =
        random->OneIn(2) ? Status::Ok() : NotFoundError("declined");
    int attempts = 0;
    std::vector<Version> seen;
    const auto body = [&](Transaction& txn) -> Status {
      const bool writes = ++attempts <= writing_attempts;
      seen.clear();
      for (const uint64_t account : {from, from + 1}) {
        const std::string key = AccountKey(account);
        ASSIGN_OR_RETURN(const auto record, txn.Get(key));
        if (record) seen.push_back(Version::Of(**record));
        const int64_t balance = record ? std::stoll(seen.back().value) : 0;
        if (writes) txn.Put(key, Text(balance + (account == from ? -1 : 1)));
        SleepFor(kBankPause);
      }
      return writes ? Status::Ok() : stop;
    };
    const auto done = Transact(db_, body, {.exclusive = exclusive});
    if (exclusive && (attempts > 1 || (done.ok() && attempts == 0))) {
      run_.Fail("an exclusive transaction has run ", attempts, " times");
    }
    if (!done.ok() && done.status().code() != Code::kNotFound) {
      return done.status();
    }
    receipts->seen.append_range(seen);
    if (attempts <= writing_attempts) receipts->transfers.push_back(*done);
    return Status::Ok();
  }

  Status Poll(Receipts* receipts) {
    for (; serving_ > 0; SleepFor(kBankPause)) {
      for (const std::string& key : {AccountKey(0), Text(kBankCounter)}) {
        ASSIGN_OR_RETURN(const auto record, db_->Get(key));
        if (record) receipts->seen.push_back(Version::Of(**record));
      }
    }
    return Status::Ok();
  }

  Status Watch(Receipts* receipts) {
    ASSIGN_OR_RETURN(const auto watch,
                     db_->Watch({.range = {kBankFolder, kBankEnd}}));
    while (serving_ > 0) {
      ASSIGN_OR_RETURN(const auto next, watch->Next(10 * kBankPause));
      if (!next) continue;
      for (const WatchedChange& change : next->changes) {
        receipts->seen.push_back(VersionOf(change));
      }
    }
    return Status::Ok();
  }

  int64_t NumberIn(std::string_view key) const {
    const Version* const current = scene_.truth->Current(key);
    return current == nullptr ? 0 : std::stoll(current->value);
  }

  // A lost update would change a number by other than one.
  bool Explains(const Commit& commit) const {
    std::multiset<int64_t> steps;
    for (const Version& change : commit.changes) {
      if (change.deleted || !change.key.starts_with(kBankFolder)) return false;
      steps.insert(std::stoll(change.value) - NumberIn(change.key));
    }
    return std::ranges::contains(commit.changes, kBankCounter, &Version::key)
               ? steps == std::multiset<int64_t>{1}
               : steps == std::multiset<int64_t>{-1, 1};
  }

  void Redeem(const Receipts& receipts, std::set<Revision>* revisions,
              std::set<int64_t>* counts) const {
    for (const Version& version : receipts.seen) {
      const Version* const stored =
          scene_.truth->At(version.key, version.revision);
      if (stored == nullptr || !stored->HasRecordOf(version)) {
        run_.Fail("a thread has seen ", version, ", which the store lacks");
      }
    }
    for (const Revision revision : receipts.transfers) {
      if (revisions->erase(revision) == 0) {
        run_.Fail("the transfer of revision ", revision, " is lost");
      }
    }
    for (const int64_t count : receipts.counts) {
      if (counts->erase(count) == 0) {
        run_.Fail("the count ", count, " is lost, or was returned twice");
      }
    }
  }

  const Scene scene_;
  Run& run_;
  Db* const db_;
  const bool exclusive_;
  std::atomic<size_t> serving_ = kTellers;
};

}  // namespace

void RunBank(const Scene& scene, bool exclusive) {
  Bank(scene, exclusive).Work();
}

}  // namespace strata::whole
