#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "engine/store/lease_table.h"
#include "engine/testing/disk_bed.h"
#include "engine/testing/store_testing.h"

// Stores that write index files often, and ways to compare two of them.
namespace strata::testing::index_bed {

inline constexpr char kDirectory[] = "index";
inline constexpr std::string_view kAll("\0", 1);

inline engine::StoreOptions MakeOptions(Env* env, bool index_files) {
  engine::StoreOptions options;
  options.compaction_batch = 2;
  options.compaction_stage = 100;
  if (!index_files) return options;
  options.index_file = {.env = env,
                        .directory = kDirectory,
                        .changes = 20,
                        .piece_bytes = 500,
                        .pause = std::chrono::milliseconds(1),
                        .rest = 0};
  return options;
}

// A missing index is made on the disk.
inline engine::StoreOptions ShortOfMemory(Env* env) {
  engine::StoreOptions options = MakeOptions(env, true);
  options.index_file.resident_bytes = 0;
  return options;
}

class Bed : public testing::DiskBed {
 public:
  Bed(Env* env, bool index_files)
      : DiskBed(env, MakeOptions(env, index_files)) {}
  Bed(Env* env, const engine::StoreOptions& options) : DiskBed(env, options) {}

  // Puts, deletes and leases; nothing fails of itself.
  void Change(Random* random, int changes) {
    for (int i = 0; i < changes; ++i) {
      const std::string key = "key" + std::to_string(random->Below(400));
      const LeaseId lease(static_cast<int64_t>(random->Below(8)));
      if (random->OneIn(4)) {
        CHECK_OK(store()->DeleteRange({.range = {key, {}}}));
      } else if (lease != LeaseId(0) && random->OneIn(10)) {
        if (store()->leases().Find(lease)) {
          CHECK_OK(store()->RevokeLease(lease));
        } else {
          CHECK_OK(store()->GrantLease({.id = lease, .ttl_seconds = 60}));
        }
      } else {
        const bool there = store()->leases().Find(lease).has_value();
        CHECK_OK(store()->Put({.key = key,
                               .value = "value",
                               .lease = there ? lease : LeaseId(0)}));
      }
      EndEntry();
    }
  }

  void Compact(int64_t revisions_ago) {
    const Revision at = store()->revision() - revisions_ago;
    if (at > store()->compact_revision())
      CHECK_OK(store()->Compact(at, nullptr));
    EndEntry();
  }
};

// All readable state: each revision, the keys of each lease, the hash.
inline std::string Reads(const engine::Store& store) {
  std::string text;
  const int64_t from = std::max<int64_t>(1, store.compact_revision().value());
  for (int64_t at = from; at <= store.revision().value(); ++at) {
    const auto result =
        store.Range({.range = {kAll, kAll}, .revision = Revision(at)});
    CHECK_OK(result);
    text += std::to_string(at) + ": " + testing::ToString(*result) + "\n";
  }
  std::vector<engine::LeaseRecord> leases = store.leases().List();
  std::ranges::sort(leases, {}, &engine::LeaseRecord::id);
  for (const engine::LeaseRecord& lease : leases) {
    text += "lease " + std::to_string(lease.id.value());
    for (const std::string& key : store.leases().Keys(lease.id)) {
      text += " " + key;
    }
    text += "\n";
  }
  const auto hash = store.HashKv(Revision(0));
  CHECK_OK(hash);
  return text + "hash " + std::to_string(hash->hash);
}

// The keys of the key table.
inline std::string Rows(Env* env) {
  const auto backend = Bed::OpenDatabase(env);
  CHECK_OK(backend);
  const auto view = (*backend)->NewView();
  CHECK_OK(view);
  std::string text;
  const auto row = (*view)->NewIterator(engine::Table::kKey);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    text += ToHex(row->key()) + "\n";
  }
  return text;
}

}  // namespace strata::testing::index_bed
