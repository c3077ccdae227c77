// The workload's writes that take long, each with a crash in its middle.

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "strata/bulk_loader.h"
#include "strata/transaction.h"
#include "tests/correctness/whole/bank.h"
#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

// A range delete of this many keys is lazy; see engine/store/write_cost.h.
constexpr uint64_t kLargeKeys = 4500;
constexpr char kLargeFolder[] = "f/";
// A batch of this size fills more than one delta; see the same file.
constexpr uint64_t kBatchKeys = 10'000;
constexpr uint64_t kBatchKeyPadding = 900;
// Finish writes most of such a load directly; see
// library/db/load/bulk_loader.cc.
constexpr uint64_t kLoadedKeys = 7000;
constexpr char kLoadedFolder[] = "g/";

// The keys sort as their numbers do.
std::string NumberedKey(std::string_view folder, uint64_t number) {
  return Text(folder, 1'000'000 + number);
}

}  // namespace

// Four consecutive seeds have both faults, both early and late.
void Workload::WorkWithCrashes() {
  const auto crash_during = [&](const Site::Crash& crash, const auto& work) {
    Survive([&] { scene_.site->CrashDuring(crash, work); });
  };
  if (run_.Has(Topic::kLease)) GrantLease();
  for (const bool exclusive : {false, true}) {
    const char* const name =
        exclusive ? "exclusive transactions" : "contended transactions";
    for (const bool kills : {true, false, false}) {
      crash_during({name, kills, 60}, [&] { RunBank(scene_, exclusive); });
    }
  }
  const bool kills = run_.seed() % 2 == 0;
  // A write makes a few operations in the log, and then more for its flush.
  const bool is_early = run_.seed() / 2 % 2 == 0;
  const uint64_t operations = is_early ? 2 : 20;
  for (const bool kills_now : {kills, !kills}) {
    while (LargeKeysStored() < kLargeKeys) WriteLargeBatch(kLargeKeys + 300, 0);
    crash_during({"a large delete", kills_now, operations},
                 [&] { DeleteLargeRange(); });
  }
  Survive([&] { LoadSorted({"a sorted load", kills, operations + 8}); });
  // The log takes this entry in many parts.
  crash_during({"a large batch", kills, is_early ? operations : 6 * operations},
               [&] { WriteLargeBatch(kBatchKeys, kBatchKeyPadding); });
}

// Other calls come before the crash, so that it meets their state. The reopened
// store must then have the same keys and changes as the model.
void Workload::Survive(const std::function<void()>& crash) {
  for (uint64_t steps = random_.Below(4); steps > 0; --steps) Step();
  Follow(scene_);
  const Revision before = truth_.revision();
  crash();
  Follow(scene_);
  reader_.View({}, truth_.revision());
  reader_.WatchAfter(before);
}

uint64_t Workload::LargeKeysStored() const {
  return std::ranges::count_if(truth_.keys(), [&](const auto& key) {
    return key.first.starts_with(kLargeFolder) &&
           key.second.At(truth_.revision()) != nullptr;
  });
}

// The keys are not in order. Fewer than one in 25 have a lease or a TTL, or are
// deleted.
void Workload::WriteLargeBatch(uint64_t keys, uint64_t padding) {
  constexpr uint64_t kStride = 1009;  // a prime that does not divide `keys`
  Puts puts;
  for (uint64_t i = 0; i < keys; ++i) {
    Put put = i % 40 == 0 ? AnyPut() : Put{.value = Text(++values_)};
    put.key =
        NumberedKey(kLargeFolder, i * kStride % keys).append(padding, '.');
    if (i % 100 == 1) put.value.reset();
    if (truth_.LeaseMayHaveEnded(put.lease)) put.lease = {};
    puts.push_back(std::move(put));
  }
  WriteAll(puts);
}

// Deletes the folder, or all but its edges: alone, or between puts in a batch
// or a transaction.
void Workload::DeleteLargeRange() {
  const std::string begin = NumberedKey(kLargeFolder, random_.Below(2) * 50);
  const std::string end =
      random_.OneIn(2) ? "" : NumberedKey(kLargeFolder, kLargeKeys + 250);
  const IteratorOptions bounds = {
      .prefix = kLargeFolder, .begin = begin, .end = end};
  const std::string doomed = NumberedKey(kLargeFolder, 100) + "+";
  const std::string revived = NumberedKey(kLargeFolder, 200);
  const std::string outside = AnyKey();
  const auto write = [&](auto& writes) {
    writes.Put(doomed, "doomed");
    writes.Put(outside, "outside");
    writes.DeleteWithin(bounds);
    writes.Put(revived, "revived");
  };
  enum class Way { kAlone, kBatch, kTransaction };
  const Way way = run_.AnyOf({Way::kAlone, Way::kBatch, Way::kTransaction});
  const auto send = [&](Db* db) -> StatusOr<Done> {
    if (way == Way::kAlone) {
      ASSIGN_OR_RETURN(const auto result, db->DeleteWithin(bounds));
      return Done{result.revision};
    }
    if (way == Way::kBatch) {
      WriteBatch batch;
      write(batch);
      ASSIGN_OR_RETURN(const WriteResult result, db->Write(batch));
      return Done{result.revision};
    }
    const auto body = [&](Transaction& txn) {
      write(txn);
      return Status::Ok();
    };
    ASSIGN_OR_RETURN(const Revision revision, Transact(db, body));
    return Done{revision};
  };
  const auto effect = [&](Revision) {
    Puts puts;
    if (way != Way::kAlone) puts = {{outside, "outside"}, {revived, "revived"}};
    for (const auto& [name, key] : truth_.keys()) {
      if (name.starts_with(kLargeFolder) && name >= begin &&
          (end.empty() || name < end) &&
          (way == Way::kAlone || name != revived)) {
        puts.push_back({.key = name});
      }
    }
    return puts;
  };
  Send({.what = Text("delete from ", begin, " to '", end, "' in way ",
                     std::to_underlying(way)),
        .send = send,
        .effect = effect});
}

// Each revision of the load must continue where the last one has ended. After a
// kill the store must have all that the loader has counted as written.
void Workload::LoadSorted(const Site::Crash& crash) {
  run_.Trace("load ", kLoadedKeys, " keys");
  Intent intent = {.began = run_.Now(), .in_parts = true};
  Puts puts;
  auto loader = std::make_unique<BulkLoader>(scene_.site->db());
  for (uint64_t i = 0; i < kLoadedKeys; ++i) {
    puts.push_back({NumberedKey(kLoadedFolder, i), Text("loaded", i)});
    const Status added = loader->Put(puts.back().key, *puts.back().value);
    if (!added.ok()) run_.Fail("the load fails: ", added);
  }
  uint64_t promised = 0;
  scene_.site->CrashDuring(crash, [&] {
    const Status finished = loader->Finish().status();
    if (crash.is_kill) promised = loader->written();
    if (finished.ok()) promised = puts.size();
    loader = nullptr;
    if (!finished.ok() && !scene_.Excuses(finished)) {
      run_.Fail("the load does not finish: ", finished);
    }
  });
  std::span<const Put> rest = puts;
  intent.explains = [&](const Commit& commit) {
    const size_t count = std::min(commit.changes.size(), rest.size());
    if (!IsCommitOf(rest.first(count), commit, intent.began)) return false;
    rest = rest.subspan(count);
    return true;
  };
  Follow(scene_, intent);
  if (const size_t stored = puts.size() - rest.size(); stored < promised) {
    run_.Fail("the store has ", stored, " of ", promised, " loaded keys");
  }
}

}  // namespace strata::whole
