#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/btree/cursor.h"
#include "engine/btree/inspect.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "strata/db.h"
#include "strata/repair.h"
#include "strata/restore.h"
#include "tests/harness/eventually.h"

// Random stores, kinds of damage, and what a repair promises after any of them.
namespace strata::repair_model {

namespace btree = engine::btree;

inline constexpr char kDamagedDb[] = "/old/member/snap/db";
inline constexpr size_t kPage = 1024;  // so that small trees have three levels

// Who did what, and when.
struct Deed {
  auto operator<=>(const Deed&) const = default;

  std::string key;
  std::optional<std::string> value;  // none: a delete
  std::string by;
  std::optional<Timestamp> time;
};

// All that a program can read.
struct Contents {
  static StatusOr<Contents> Of(Db* db) {
    Contents all;
    Iterator records = db->NewIterator();
    for (const KeyValue& kv : records) {
      all.values.emplace(kv.key, kv.value);
      all.history += std::to_string(kv.mod_revision.value()) + " ";
      ASSIGN_OR_RETURN(const auto timed, db->GetWithDeadline(kv.key));
      if (timed && timed->deadline && kv.lease == LeaseId())
        all.expiring.emplace(kv.key);
    }
    RETURN_IF_ERROR(records.status());

    ChangeIterator changes = db->Changes({.skip_gaps = true});
    for (const WatchedChange& change : changes) {
      all.history += engine::EncodeKeyValue(*change.kv);
      Deed deed = {std::string(change.kv->key), {}, change.by, change.time};
      if (!change.is_delete) deed.value = change.kv->value;
      all.deeds.emplace(change.kv->mod_revision, std::move(deed));
      for (const auto& time : {change.time, change.deadline}) {
        all.history += std::to_string(
            time.value_or(Timestamp()).time_since_epoch().count());
      }
    }
    RETURN_IF_ERROR(changes.status());
    for (const LeaseId id : db->ListLeases().value()) all.leases.insert(id);
    return all;
  }
  bool operator==(const Contents&) const = default;

  std::map<std::string, std::string> values;
  std::string history;
  std::set<LeaseId> leases;
  std::multimap<Revision, Deed> deeds;
  std::set<std::string> expiring;
};

inline StatusOr<std::unique_ptr<Db>> OpenOn(Env* env, const std::string& path,
                                            DbOptions options = {}) {
  options.env = env;
  options.btree.initial_mmap_bytes = 0;
  options.btree.page_size = kPage;
  options.batch_interval = std::chrono::hours(1);
  return Db::Open(path, options);
}

inline std::string BytesOf(Env* env, const std::string& path) {
  return ReadFile(env, path, 1 << 30).value();
}

inline void Patch(Env* env, const std::string& path, uint64_t at,
                  std::string_view bytes) {
  const auto file = env->Open(path, OpenMode::kReadWrite).value();
  CHECK_OK(file->WriteAt(at, bytes));
  CHECK_OK(file->Sync());
}

struct Shape {
  bool compressed = false;
  bool compacted = false;
  bool crashed = false;    // with writes that only the log has
  bool indexed = true;     // its index files exist
  bool whole_log = false;  // from the first write on
  uint64_t first_writes = 150;
};

// A store with random contents, and the truth about it.
class Victim {
 public:
  Victim(uint64_t seed, const Shape& shape) : random_(seed), shape_(shape) {
    FakeEnv env;
    auto db = Open(&env, shape.whole_log ? "/old" : "/first");
    Write(db.get(), shape.first_writes);
    if (!shape.whole_log) {
      CHECK_OK(db->Snapshot("/backup"));
      CHECK_OK(RestoreBackup("/backup", "/old",
                             {.keep_revision = true,
                              .env = &env,
                              .compression = compression()})
                   .status());
      db = Open(&env, "/old");
      unlogged = db->revision();
    }
    for (int round = 0; round < 8; ++round) {
      Write(db.get(), random_.Below(round < 5 ? 60 : 8) + 1);
      if (shape.compacted && round % 3 == 0)
        CHECK_OK(db->Compact(db->revision() - 1));
      CHECK_OK(db->Snapshot("/backup"));  // flushes
      // Otherwise the file depends on timing. Shuffled runs race on purpose.
      CHECK(GTEST_FLAG_GET(shuffle) ||
            Eventually([&env] { return HasCompacted(env); }));
      images.push_back(BytesOf(&env, kDamagedDb));
      if (round != 4) continue;
      db = nullptr;  // writes the index
      db = Open(&env, "/old");
    }
    for (int tries = 1;; ++tries) {
      Write(db.get(), 6);
      truth = Contents::Of(db.get()).value();
      if (!shape.crashed) CHECK_OK(db->Close());
      disk_ = env.AfterPowerLoss(PowerLoss::Everything());
      if (HasSpareRoot()) break;
      CHECK_LT(tries, 50);
      if (!shape.crashed) db = Open(&env, "/old");
      CHECK_OK(db->Snapshot("/backup"));
    }
    if (!shape.indexed) CHECK_OK(disk_->RemoveAll("/old/member/index"));
    MapPages();
  }

  std::unique_ptr<FakeEnv> Copy() const {
    return disk_->AfterPowerLoss(PowerLoss::Everything());
  }
  std::unique_ptr<Db> Open(Env* env, const std::string& path) const {
    return OpenOn(env, path, {.compression = compression()}).value();
  }

  // The pages of `bucket` that have this role.
  std::vector<uint64_t> Pages(
      std::string_view bucket,
      btree::PageRole role = btree::PageRole::kLeaf) const {
    std::vector<uint64_t> ids;
    for (uint64_t id = 0; id < map.pages.size(); ++id) {
      const btree::PageUse& use = map.pages[id];
      if (use.role == role && map.buckets[use.bucket] == bucket)
        ids.push_back(id);
    }
    return ids;
  }

  Revision unlogged;  // the log has the later revisions
  Contents truth;
  std::vector<std::string> images;  // earlier versions of the file
  btree::PageMap map;
  // The pages of each key's last row: [first, end).
  std::map<std::string, std::pair<uint64_t, uint64_t>> places;

 private:
  Compression compression() const {
    return shape_.compressed ? Compression::kZstd : Compression::kNone;
  }
  std::string Key() { return "key" + std::to_string(random_.Below(600)); }
  std::string Value() {
    if (random_.OneIn(6)) return "done";
    std::string value = std::to_string(random_.Next());
    for (uint64_t i = random_.Below(random_.Below(50) == 0 ? 200 : 20); i > 0;
         --i) {
      value += " word" + std::to_string(random_.Below(20) * 987654321);
    }
    return value;
  }

  // Draws the key first. Compilers evaluate arguments in different orders, and
  // a seed must give the same store with each.
  void AddPut(WriteBatch* batch, auto... lease_or_ttl) {
    const std::string key = Key();
    batch->Put(key, Value(), lease_or_ttl...);
  }

  void Write(Db* db, uint64_t count) {
    for (; count > 0; --count) {
      WriteBatch batch;
      const uint64_t kind = random_.Below(8);
      if (kind == 0)
        AddPut(&batch, leases_.emplace_back(db->GrantLease(9000).value()));
      if (kind == 2 && !leases_.empty()) {
        // Both are logged, and refused if the lease has ended.
        const LeaseId lease = leases_[random_.Below(leases_.size())];
        WriteBatch leased;
        AddPut(&leased, lease);
        db->Write(leased).status().IgnoreError();
        if (random_.OneIn(2)) db->RevokeLease(lease).IgnoreError();
      }
      if (kind == 1) AddPut(&batch, std::chrono::hours(9));
      if (kind == 2) batch.Delete(Key());
      if (kind == 3) CHECK_OK(db->Increment("counter").status());
      for (uint64_t i = kind < 4 ? 0 : random_.Below(24); i > 0; --i) {
        if (i % 5 == 0) {
          batch.Delete(Key());
        } else {
          AddPut(&batch);
        }
      }
      CHECK_OK(db->By(random_.OneIn(2) ? "ann" : "bob")->Write(batch).status());
      if (random_.OneIn(8)) CHECK_OK(db->Put("job", "done"));
    }
  }

  static bool HasCompacted(const FakeEnv& env) {
    const auto disk = env.AfterPowerLoss(PowerLoss::Everything());
    const auto file = btree::Inspection::Open(disk.get(), kDamagedDb).value();
    const btree::Tree tree = file->TreeOf(file->metas().Newest());
    const btree::Bucket meta =
        btree::FindBucket(tree.raw, btree::RootOf(tree.meta, {}).id, "meta")
            .value();
    const auto read = [&](std::string_view key) {
      const auto row = btree::Find(tree.raw, meta, key).value();
      return row ? row->value : std::string_view();
    };
    return read(engine::meta::kScheduledCompact) ==
           read(engine::meta::kFinishedCompact);
  }

  // Whether the previous state is intact, and shares no root page with the last
  // one, as after a flush. A compaction may commit at any moment, and then a
  // root page may have the only copy of a small table.
  bool HasSpareRoot() const {
    const auto file = btree::Inspection::Open(disk_.get(), kDamagedDb).value();
    std::set<btree::PageId> roots;
    bool spare = true;
    for (const int slot : {0, 1}) {
      btree::MapPages(
          file->TreeOf(slot), [&](const Status&) { return spare = false; },
          [&](const btree::Checker::Visit& visit) {
            if (visit.bucket.empty()) spare &= roots.insert(visit.id).second;
          });
    }
    return spare;
  }

  void MapPages() {
    const auto file = btree::Inspection::Open(disk_.get(), kDamagedDb).value();
    const btree::Tree tree = file->TreeOf(file->metas().Newest());
    btree::RowDecoder decoder(tree.raw, tree.meta);
    const auto note = [&](const btree::Checker::Visit& visit) {
      if (!visit.page.is_leaf() || visit.bucket.empty() ||
          visit.bucket[0] != "key")
        return;
      const uint64_t id = visit.id.value();
      btree::Item item;
      for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item); ++i) {
        CHECK_OK(decoder.ForEachRow(item.key, item.value, [&](auto, auto row) {
          places[std::string(engine::DecodeKeyValue(row)->key)] = {
              id, id + visit.page.bytes() / kPage};
          return true;
        }));
      }
    };
    map = btree::MapPages(tree, [](const Status&) { return true; }, note);
    CHECK_EQ(map.faults, 0u);
  }

  Random random_;
  const Shape shape_;
  std::vector<LeaseId> leases_;
  std::unique_ptr<FakeEnv> disk_;
};

inline bool Lists(const std::vector<RepairReport::Key>& keys,
                  const std::string& key) {
  return std::ranges::binary_search(keys, key, {}, &RepairReport::Key::key);
}

inline bool Warns(const RepairReport& report, std::string_view words) {
  return std::ranges::any_of(report.warnings, [words](const std::string& text) {
    return text.find(words) != std::string::npos;
  });
}

struct Repaired {
  RepairReport report;
  Contents contents;
};

// The past is right or a gap, wherever the report has no doubt.
inline void CheckPast(Db* db, const Repaired& repaired, const Contents& truth) {
  const RepairReport& report = repaired.report;
  const Revision doubted = report.uncertain_revisions.empty()
                               ? report.revision + 1
                               : report.uncertain_revisions[0].first;
  std::set<Deed> done;
  for (const auto& [revision, deed] : truth.deeds) {
    done.insert(deed);
    if (revision >= doubted) continue;
    const auto then = db->RevisionAt(deed.time.value());
    EXPECT_TRUE(!then.ok() || *then == revision)
        << *then << " for " << revision;
    const auto found = db->Get(deed.key, revision);
    if (found.ok()) {
      EXPECT_EQ(
          *found ? std::optional<std::string>((**found)->value) : std::nullopt,
          deed.value)
          << deed.key << " at " << revision;
      continue;
    }
    EXPECT_EQ(found.status().reason(), Reason::kCompacted) << found.status();
    EXPECT_GT(revision, report.complete_revision);
    const auto is_it = [&, at = revision, key = deed.key](const auto& lost) {
      return lost.key == key && lost.revision == at;
    };
    EXPECT_TRUE(!deed.value || doubted <= report.revision ||
                std::ranges::any_of(report.lost_versions, is_it))
        << deed.key << " at " << revision;
  }
  for (const RepairReport::Key& lost : report.lost_keys)
    EXPECT_EQ(db->History(lost.key, {.limit = 1}).value().at(0).by,
              "strata-repair");
  if (truth.deeds.empty() || Warns(report, "may have had another result") ||
      Warns(report, "may repeat earlier writes"))
    return;
  for (const auto& [revision, deed] : repaired.contents.deeds) {
    if (!deed.time || deed.time < truth.deeds.begin()->second.time) continue;
    if (deed.by == "strata-repair" && Lists(report.lost_keys, deed.key))
      continue;
    if (!deed.value && revision >= doubted &&
        Warns(report, "had removed first"))
      continue;
    EXPECT_TRUE(done.contains(deed))
        << deed.by << " is blamed for " << deed.key << " at " << revision;
  }
}

// Repairs the store, and checks the promises that hold after any damage.
inline Repaired RepairAndCheck(FakeEnv* env, const Contents& truth) {
  env->SetObserver([](const DiskAccess& access) {
    EXPECT_TRUE(access.operation == DiskOperation::kRead ||
                !access.path.starts_with("/old"));
  });
  const auto report =
      RepairStore("/old", "/new", {.keep_revision = true, .env = env});
  env->SetObserver(nullptr);
  EXPECT_EQ(report.status(), Status::Ok());
  if (!report.ok()) return {};
  env->Crash(PowerLoss::Nothing());
  const auto db = OpenOn(env, "/new").value();
  const Contents got = Contents::Of(db.get()).value();
  EXPECT_EQ(report->revision, db->revision());
  EXPECT_EQ(report->keys, got.values.size());
  EXPECT_TRUE(!report->complete || got == truth);
  std::vector<std::string> unreported;
  for (const auto& [key, value] : got.values) {
    const bool right =
        truth.values.contains(key) && truth.values.at(key) == value;
    if (!right && !Lists(report->uncertain_keys, key))
      unreported.push_back(key);
  }
  for (const auto& [key, value] : truth.values) {
    if (got.values.contains(key) || Lists(report->lost_keys, key)) continue;
    if (report->uncertain_revisions.empty() ||
        !Warns(*report, "more keys may be missing"))
      unreported.push_back("no " + key);
  }
  for (const std::string& key : truth.expiring) {
    if (got.values.contains(key) && !got.expiring.contains(key) &&
        !Lists(report->uncertain_keys, key) &&
        !Lists(report->uncertain_deadlines, key))
      unreported.push_back("the deadline of " + key);
  }
  CheckPast(db.get(), {*report, got}, truth);
  EXPECT_TRUE(env->Exists("/new/repair-report.json"));
  EXPECT_EQ(unreported, std::vector<std::string>());
  EXPECT_EQ(db->Put("later", "write").status(), Status::Ok());
  EXPECT_EQ(db->Compact(db->revision()), Status::Ok());
  EXPECT_EQ(db->Close(), Status::Ok());
  return {*report, got};
}

enum class Harm {
  kHead,
  kRoot,
  kBranch,
  kBranchBit,
  kLeaf,
  kTable,
  kEnd,
  kLongEnd,
  kFirstRun,
  kRecentLeaf,
  kStalePage,
  kLiveCopy,
  kScattered,
  kCount
};

inline void Inflict(Harm harm, const Victim& victim, Random* random,
                    FakeEnv* env) {
  std::string file = BytesOf(env, kDamagedDb);
  const size_t bytes = victim.map.pages.size() * kPage;
  const auto any = [random](const auto& all) {
    return all[random->Below(all.size())];
  };
  const auto wipe = [&file](uint64_t page) {
    file.replace(page * kPage, kPage, kPage, '\0');
  };
  const auto flip = [&](uint64_t page) {
    file[page * kPage + random->Below(kPage)] ^= 4;
  };
  std::string old = any(victim.images);
  old.resize(file.size());
  std::vector<uint64_t> others;
  std::vector<uint64_t> changed = {0};
  for (uint64_t id = 2; id < victim.map.pages.size(); ++id) {
    const btree::PageUse& use = victim.map.pages[id];
    if (use.role == btree::PageRole::kFree) continue;
    if (victim.map.buckets[use.bucket] != "key") others.push_back(id);
    if (old[id * kPage] != 0 &&
        old.compare(id * kPage, kPage, file, id * kPage, kPage) != 0)
      changed.push_back(id);
  }
  const uint64_t branch = any(victim.Pages("key", btree::PageRole::kBranch));
  const size_t stale = any(changed) * kPage;
  if (harm == Harm::kHead) file.replace(0, 2 * kPage, 2 * kPage, 'x');
  if (harm == Harm::kRoot) flip(any(victim.Pages("")));
  if (harm == Harm::kBranch) wipe(branch);
  if (harm == Harm::kBranchBit) flip(branch);
  if (harm == Harm::kLeaf) flip(any(victim.Pages("key")));
  if (harm == Harm::kTable) wipe(any(others));
  if (harm == Harm::kEnd) file.resize(bytes - 1 - random->Below(bytes / 20));
  if (harm == Harm::kLongEnd) file.resize(bytes / 2 + random->Below(bytes / 2));
  if (harm == Harm::kFirstRun) file.replace(0, bytes / 4, bytes / 4, '\0');
  if (harm == Harm::kRecentLeaf) wipe(victim.places.at("counter").first);
  if (harm == Harm::kStalePage) file.replace(stale, kPage, old, stale, kPage);
  if (harm == Harm::kLiveCopy) file.replace(0, stale, old, 0, stale);
  for (int i = 0; harm == Harm::kScattered && i < 60; ++i)
    flip(random->Below(bytes / kPage));
  CHECK_OK(env->Open(kDamagedDb, OpenMode::kReadWrite).value()->Resize(0));
  Patch(env, kDamagedDb, 0, file);
}

// The keys that did not come back, although their pages are unchanged.
inline std::vector<std::string> NeedlesslyLost(const Victim& victim,
                                               FakeEnv* env,
                                               const Contents& got) {
  const std::string before = BytesOf(victim.Copy().get(), kDamagedDb);
  std::string after = BytesOf(env, kDamagedDb);
  after.resize(before.size(), 'x');
  std::vector<std::string> keys;
  for (const auto& [key, value] : victim.truth.values) {
    if (got.values.contains(key) && got.values.at(key) == value) continue;
    const auto [first, end] = victim.places.contains(key)
                                  ? victim.places.at(key)
                                  : std::pair<uint64_t, uint64_t>();
    const size_t size = (end - first) * kPage;
    if (before.substr(first * kPage, size) == after.substr(first * kPage, size))
      keys.push_back(key);
  }
  return keys;
}

// With an intact log and index, only a lost lease leaves a doubt, and no value
// that the log has is lost.
inline void ExpectNoNeedlessDoubt(const Victim& victim, FakeEnv* env,
                                  const Repaired& repaired) {
  // Some seeds write too little for an index file.
  const auto names = env->List("/old/member/index");
  if (!names.ok() || std::ranges::none_of(*names, [](const auto& name) {
        return name.ends_with(".index");
      }))
    return;
  const auto db = OpenOn(env, "/new").value();
  for (const auto& [key, revision] : repaired.report.uncertain_keys)
    ASSERT_NE(db->Get(key).value().value()->lease, LeaseId())
        << key << " is doubted; the store is complete up to "
        << repaired.report.complete_revision << " of "
        << repaired.report.revision;
  for (const auto& [key, revision] : repaired.report.lost_keys)
    EXPECT_LE(revision, victim.unlogged) << key;
}

}  // namespace strata::repair_model
