// Ends a test run by damaging copies of the store, repairing them, and checking
// the results.

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/check.h"
#include "engine/backend.h"
#include "engine/btree/inspect.h"
#include "engine/history/table.h"
#include "tests/correctness/whole/endings.h"

namespace strata::whole {
namespace {

namespace btree = engine::btree;

struct Harm {
  std::string what = {};
  // The damage is within one block of kept versions, or outside both kept
  // history and the rows that describe the newest state. The list of kept
  // changes (the journal) is then intact, so the repair must preserve the past
  // of other keys.
  bool spares_journal = false;
  bool is_of_log = false;
};

struct StoredRow {
  std::string key;
  uint64_t offset = 0;  // of its value in the file
  uint64_t size = 0;
  // Its table is so small that it has no page of its own.
  bool is_inline = false;
};

// The rows of each table.
std::map<std::string, std::vector<StoredRow>> MapRows(
    const btree::Inspection& file) {
  std::map<std::string, std::vector<StoredRow>> tables;
  btree::MapPages(
      file.TreeOf(file.metas().Newest()), [](const Status&) { return true; },
      [&](const btree::Checker::Visit& visit) {
        if (!visit.page.is_leaf() || visit.bucket.empty()) return;
        btree::Item item;
        for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item);
             ++i) {
          if (item.value.empty()) continue;
          tables[std::string(visit.bucket[0])].push_back(
              {.key = std::string(item.key),
               .offset = static_cast<uint64_t>(item.value.data() - file.data()),
               .size = item.value.size(),
               .is_inline = visit.is_inline});
        }
      });
  return tables;
}

// Flips a bit in a random row. It chooses the table first, so that small tables
// are hit too.
Harm FlipBitOfRow(Run* run, FakeEnv* disk, const std::string& path,
                  const std::map<std::string, std::vector<StoredRow>>& tables) {
  Random& random = run->random();
  const std::string kept(engine::TableName(engine::Table::kKept));
  auto table = tables.find(run->AnyOf<std::string>({"key", kept, ""}));
  if (table == tables.end()) {
    table = std::next(tables.begin(),
                      static_cast<int64_t>(random.Below(tables.size())));
  }
  const StoredRow& row = table->second[random.Below(table->second.size())];
  disk->FlipBit(path, row.offset + random.Below(row.size),
                static_cast<int>(random.Below(8)));
  const bool is_of_versions = row.key[0] == engine::keep::kVersionsRow ||
                              row.key[0] == engine::keep::kBufferedRow;
  return {.what = Text("a bit of ", table->first, " at offset ", row.offset,
                       table->first == kept ? " in the row " : "",
                       table->first == kept ? row.key.substr(0, 1) : ""),
          .spares_journal = !row.is_inline && table->first != "meta" &&
                            (table->first != kept || is_of_versions)};
}

Harm DamageDatabase(Run* run, FakeEnv* disk, const std::string& path) {
  Random& random = run->random();
  auto file = btree::Inspection::Open(disk, path).value();
  const auto tables = MapRows(*file);
  const uint64_t page_bytes = file->page_size();
  const uint64_t pages = file->TreeOf(file->metas().Newest()).meta.high_water;
  file = nullptr;
  const uint64_t kind = random.Below(12);
  if (kind == 0 || tables.empty()) return {"nothing", /*spares_journal=*/true};
  if (kind < 8) return FlipBitOfRow(run, disk, path, tables);
  const auto writable = disk->Open(path, OpenMode::kReadWrite).value();
  const uint64_t page = random.Below(pages);
  if (kind < 10) {
    CHECK_OK(writable->WriteAt(page * page_bytes, std::string(page_bytes, 0)));
    return {Text("zeros in page ", page)};
  }
  if (kind == 10) {
    CHECK_OK(writable->Resize(std::max(page, pages / 2) * page_bytes));
    return {Text("the end from page ", std::max(page, pages / 2))};
  }
  for (int i = 0; i < 10; ++i) {
    disk->FlipBit(path, random.Below(pages * page_bytes), 2);
  }
  return {"ten scattered bits"};
}

Harm Damage(Run* run, FakeEnv* disk, const std::string& directory) {
  const std::string member = directory + "/member";
  Harm harm = DamageDatabase(run, disk, member + "/snap/db");
  if (run->random().OneIn(4)) {
    CHECK_OK(disk->RemoveAll(member + "/index"));
    harm.what += ", and the index";
  }
  if (run->random().OneIn(6)) {
    CHECK_OK(disk->RemoveAll(member + "/wal"));
    harm.what += ", and the log";
    harm.is_of_log = true;
  }
  return harm;
}

bool Lists(const std::vector<RepairReport::Key>& keys, std::string_view key) {
  return std::ranges::count(keys, key, &RepairReport::Key::key) > 0;
}

// Returns the version in the model that the repaired store's record `got`
// corresponds to, or null.
const Version* Original(const Truth::Key& key, const Version& got) {
  const Version* const same_revision = key.At(got.revision);
  if (same_revision != nullptr && same_revision->HasRecordOf(got)) {
    return same_revision;
  }
  // If the repair has lost writes, its replay of the log gives the later writes
  // other revisions. So also search by value.
  const auto found = std::ranges::find_if(
      key.versions.rbegin(), key.versions.rend(), [&](const Version& version) {
        return !version.deleted && version.value == got.value;
      });
  return found == key.versions.rend() ? nullptr : &*found;
}

void CheckCurrentVersion(const Scene& scene, const RepairReport& report,
                         const Truth::Key& key, const Version& got) {
  const bool is_doubted = Lists(report.uncertain_keys, got.key);
  const Version* const original = Original(key, got);
  if (!is_doubted &&
      (original == nullptr || original != key.At(scene.truth->revision()))) {
    scene.run->Fail("the copy has ", got, ", which is not current");
  }
  // Two kinds of record may have no original. The model no longer has a purged
  // key, but an old page of the file may. And if the leases were lost, the
  // repair's replay may accept a write that the store had refused.
  if (original == nullptr || got.revision > scene.truth->revision()) return;
  // A key may lose its deadline if the report says so. It may never get
  // another, because it would then be deleted at a time that its writer has not
  // chosen.
  const auto is_its_own = [&](const Version& version) {
    return version.value == got.value && version.deadline == got.deadline;
  };
  const bool may_lack =
      is_doubted || Lists(report.uncertain_deadlines, got.key);
  if (got.deadline != original->deadline && (got.deadline || !may_lack) &&
      !(is_doubted && std::ranges::any_of(key.versions, is_its_own))) {
    scene.run->Fail("the copy has ", got, " in place of ", *original);
  }
}

// Updates the model, so that the repaired store may lack what the repair's
// report lists as lost, and nothing else.
void AllowLosses(const RepairReport& report, const Harm& harm, Truth* truth) {
  const auto is_incomplete = [&](engine::Table table) {
    return std::ranges::count(report.incomplete_tables,
                              engine::TableName(table)) > 0;
  };
  std::set<std::string> keys;
  for (const auto& [name, revision] : report.lost_versions) {
    keys.insert(name);
    if (!truth->keys().contains(name)) continue;
    // The key is unknown until the change that replaced the lost version.
    const auto& versions = truth->keys().at(name).versions;
    const auto next =
        std::ranges::upper_bound(versions, revision, {}, &Version::revision);
    truth->RaiseFloor(
        name, next == versions.end() ? truth->revision() + 1 : next->revision);
  }
  // After a repair with losses, etcd's calls may find all history compacted.
  // The span in which a lost key is unknown then extends the span that its rule
  // has not kept.
  if (!keys.empty()) truth->CompactForEtcd(truth->revision() + 1);
  // If more than 64 keys have lost versions, a store merges their unknown
  // ranges, so the keys between them may become unknown too.
  if (keys.size() > 64 || (is_incomplete(engine::Table::kKept) &&
                           (!harm.spares_journal || keys.empty()))) {
    truth->LoseKeptHistory();
  }
  if (is_incomplete(engine::Table::kKept) && !harm.spares_journal) {
    truth->LoseRules();
  }
  truth->CompactForEtcd(truth->revision() + 1);
  if (is_incomplete(engine::Table::kDeadlines)) truth->LoseDeadlines();
  if (is_incomplete(engine::Table::kTimes)) truth->LoseStamps();
}

// A purge removes its key's name from the store's list of losses. Checks that
// this makes the past of no other key unknown.
void PurgeKeyWithLoss(Run* run, const Scene& scene,
                      const RepairReport::Key& lost) {
  if (run->random().OneIn(2))
    scene.Do("a delete", [&](Db* db) { return db->Delete(lost.key).status(); });
  const auto gaps = [&] {
    return *scene.Must(
        "Gaps", [&](Db* db) { return db->Gaps({.revision = lost.revision}); });
  };
  const std::vector<HistoryGap> before = gaps();
  run->Trace("purge ", lost.key, " in the copy");
  scene.Do("a purge",
           [&](Db* db) { return db->Purge({.key = lost.key}).status(); });
  const auto hides = [](const std::vector<HistoryGap>& all, const auto& key) {
    return std::ranges::any_of(all, [&](const HistoryGap& gap) {
      return gap.begin <= key && (gap.end.empty() || key < gap.end);
    });
  };
  // The purge compacts, so a rule may discard what exceeds its age or budget.
  std::vector<HistoryGap> after = gaps();
  std::erase_if(after, [](const HistoryGap& gap) {
    return gap.cause == HistoryGap::Cause::kTooOld;
  });
  for (const auto& [name, key] : scene.truth->keys()) {
    if (name != lost.key && hides(after, name) && !hides(before, name))
      run->Fail("the purge has made ", name, " unknown at ", lost.revision);
  }
}

void RepairOnce(Run* run, const Truth& truth, FakeEnv* disk,
                const std::string& directory, bool has_crashed) {
  const Harm harm = Damage(run, disk, directory);
  run->Trace("repair after damage to ", harm.what);
  const StatusOr<RepairReport> report = RepairStore(directory, "repaired",
                                                    {.quorum_lost = true,
                                                     .disable_auth = true,
                                                     .keep_revision = true,
                                                     .env = disk});
  if (!report.ok()) run->Fail("the repair fails: ", report.status());
  run->Trace("  complete ", report->complete, " up to ",
             report->complete_revision, " of ", report->revision,
             "; lost keys ", report->lost_key_count, ", versions ",
             report->lost_version_count, "; uncertain keys ",
             report->uncertain_key_count, ", spans ",
             report->uncertain_revisions.size(), ", deadlines ",
             report->uncertain_deadline_count);
  for (const std::string& table : report->incomplete_tables) {
    run->Trace("  incomplete: ", table);
  }
  for (const std::string& warning : report->warnings) run->Trace("  ", warning);
  RunUtl(run, disk, {"db", "check", "--data-dir", "repaired"});
  CopySite copy(run, truth, disk, "repaired");
  // Without its log, a store cannot know of the writes that only the log had.
  if (has_crashed && harm.is_of_log) {
    if (report->complete) run->Fail("the repair is complete without a log");
    return copy.CheckFile();
  }
  CheckPresent(copy.scene(), *report);
  if (report->complete) return copy.CheckAll(std::nullopt);
  if (!report->uncertain_revisions.empty()) return copy.CheckFile();
  AllowLosses(*report, harm, &copy.truth());
  copy.CheckAll(truth.revision());
  // Beyond 64 losses, a purge may widen a loss that covers several keys.
  if (!harm.spares_journal || report->lost_versions.empty() ||
      report->lost_version_count > 64) {
    return;
  }
  CopySite again(run, truth, disk, "repaired");
  PurgeKeyWithLoss(run, again.scene(), report->lost_versions.front());
  again.CheckFile();
}

}  // namespace

void CheckPresent(const Scene& scene, const RepairReport& report) {
  for (const auto& [name, key] : scene.truth->keys()) {
    if (name.empty() || IsLockKey(name)) continue;
    const auto found = scene.Must(
        "a get", [&key = name](Db* db) { return db->GetWithDeadline(key); });
    if (found->has_value()) {
      Version got = Version::Of(*(*found)->record);
      got.deadline = (*found)->deadline;
      CheckCurrentVersion(scene, report, key, got);
      continue;
    }
    const Version* const current = key.At(scene.truth->revision());
    if (current != nullptr && !Lists(report.lost_keys, name) &&
        report.uncertain_revisions.empty() &&
        !scene.truth->MayExpire(*current, scene.run->Now())) {
      scene.run->Fail("the copy lacks ", *current, ", and does not say so");
    }
  }
}

void EndWithRepairs(Run* run, const Truth& truth, const FakeEnv& disk,
                    const std::string& directory, bool has_crashed) {
  constexpr int kRepairs = 3;
  run->reach().NoteEnding(Topic::kRepair);
  for (int i = 0; i < kRepairs; ++i) {
    const auto copy = disk.AfterPowerLoss(PowerLoss::Everything());
    RepairOnce(run, truth, copy.get(), directory, has_crashed);
  }
}

}  // namespace strata::whole
