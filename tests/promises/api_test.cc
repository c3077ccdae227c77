// A program written against the first release's strata.h. It uses every name in
// that header, so that none can be removed or changed unnoticed.
#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>
#include <utility>

#include "strata.h"

namespace {

std::string Scratch(const char* name) {
  return std::string(std::getenv("TEST_TMPDIR")) + "/" + name;
}

strata::DbOptions EveryOption() {
  return {.name = "default",
          .initial_advertise_peer_url = "http://localhost:2380",
          .advertise_client_url = "http://localhost:2379",
          .level = strata::Level::V3_5(),
          .backend = strata::BackendKind::kBtree,
          .btree = {.page_size = 4096,
                    .freelist_type = strata::FreelistType::kArray,
                    .freelist_sync = true,
                    .initial_mmap_bytes = uint64_t{1} << 24,
                    .mmap_populate = strata::MmapPopulate::kOff,
                    .mlock = false,
                    .fill_fraction = 0.9,
                    .fsync = true,
                    .read_only = false,
                    .accept_one_meta = false},
          .leveldb = {},
          .scrub = {.bytes_per_second = strata::kScrubBytesPerSecond,
                    .pause = std::chrono::hours(1)},
          .batch_interval = std::chrono::milliseconds(50),
          .batch_changes = strata::limits::kMemtableChanges,
          .shrink = {.free_fraction = 0.5,
                     .free_bytes = 1 << 20,
                     .step_bytes = 1 << 20},
          .durability = {.mode = strata::DurabilityMode::kInterval,
                         .interval = std::chrono::milliseconds(10)},
          .env = strata::Env::Posix(),
          .logger = strata::Logger::Null(),
          .on_fatal = [](const strata::Status&) { std::abort(); }};
}

std::unique_ptr<strata::Db> Open(const char* name,
                                 strata::DbOptions options = {}) {
  auto db = strata::Db::Open(Scratch(name), std::move(options));
  EXPECT_TRUE(db.ok()) << db.status();
  return db.ok() ? *std::move(db) : nullptr;
}

TEST(FirstRelease, KeysAndTheirPast) {
  const auto db = Open("keys", EveryOption());
  ASSERT_NE(db, nullptr);
  const strata::StatusOr<strata::PutResult> first = db->Put("k", "one");
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(first->revision, strata::Revision(2));
  auto second =
      db->Put({.key = "k", .value = "two", .lease = {}, .prev_kv = true});
  ASSERT_TRUE(second.ok());
  const auto before = strata::Decode(std::exchange(second->prev, {}));
  ASSERT_TRUE(before.ok());
  EXPECT_EQ((*before)[0]->value, "one");

  const auto now = db->Get("k");
  ASSERT_TRUE(now.ok() && now->has_value());
  const strata::Record record = **now;
  const strata::KeyValue& kv = *record;
  EXPECT_EQ(kv.version, 2);
  EXPECT_EQ(kv.create_revision, first->revision);
  EXPECT_EQ(kv.mod_revision, second->revision);
  EXPECT_EQ((**db->Get("k", first->revision))->value, "one");

  auto range = db->Range({.range = {.key = "a", .end = "z"},
                          .limit = 1,
                          .revision = {},
                          .sort_order = strata::SortOrder::kDescend,
                          .sort_target = strata::SortTarget::kMod,
                          .keys_only = false,
                          .count_only = false});
  ASSERT_TRUE(range.ok());
  EXPECT_EQ(range->count, 1);
  EXPECT_FALSE(range->more);
  *range = {};  // it points into the Db

  ASSERT_TRUE(db->Delete("k").ok());
  EXPECT_FALSE(db->Get("k")->has_value());
  const auto none = db->DeleteRange({.range = {"a", "z"}, .prev_kv = true});
  ASSERT_TRUE(none.ok());
  EXPECT_EQ(none->deleted, 0);
  EXPECT_EQ(db->revision(), strata::Revision(4));
  ASSERT_TRUE(db->Compact(strata::Revision(4)).ok());
  EXPECT_EQ(db->Get("k", strata::Revision(3)).status().code(),
            strata::Code::kOutOfRange);
  EXPECT_TRUE(db->Close().ok());
}

TEST(FirstRelease, Transactions) {
  const auto db = Open("txn");
  strata::TxnRequest txn;
  txn.compare.push_back({.range = {.key = "k", .end = {}},
                         .result = strata::CompareResult::kEqual,
                         .target = strata::CompareTarget::kVersion,
                         .number = 0,
                         .value = {}});
  txn.success.push_back(strata::PutRequest{.key = "k", .value = "v"});
  txn.success.push_back(strata::RangeRequest{.range = {.key = "k"}});
  txn.failure.push_back(strata::DeleteRangeRequest{.range = {.key = "k"}});
  const strata::StatusOr<strata::TxnResult> done = db->Txn(txn);
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_TRUE(done->succeeded);
  ASSERT_EQ(done->responses.size(), 2u);
  EXPECT_EQ(std::get<strata::RangeResult>(done->responses[1]).count, 1);
  EXPECT_FALSE(db->Txn(txn)->succeeded);
}

TEST(FirstRelease, Leases) {
  const auto db = Open("leases");
  const strata::StatusOr<strata::LeaseId> lease = db->GrantLease(100);
  ASSERT_TRUE(lease.ok());
  ASSERT_TRUE(db->GrantLease(100, strata::LeaseId(7)).ok());
  ASSERT_TRUE(db->Put({.key = "k", .value = "v", .lease = *lease}).ok());
  EXPECT_EQ(*db->KeepLeaseAlive(*lease), 100);
  const strata::StatusOr<strata::LeaseStatus> status = db->GetLease(*lease);
  ASSERT_TRUE(status.ok());
  EXPECT_EQ(status->id, *lease);
  EXPECT_EQ(status->ttl_seconds, 100);
  EXPECT_GT(status->left, strata::Duration::zero());
  EXPECT_EQ(status->keys, std::vector<std::string>{"k"});
  EXPECT_EQ(db->Leases().size(), 2u);
  ASSERT_TRUE(db->RevokeLease(*lease).ok());
  EXPECT_FALSE(db->Get("k")->has_value());
}

TEST(FirstRelease, Watches) {
  const auto db = Open("watches");
  const auto watched = db->Watch(
      {.range = {.key = "k"}, .start = strata::Revision(2), .prev_kv = true});
  ASSERT_TRUE(watched.ok());
  const std::unique_ptr<strata::WatchReader>& reader = *watched;
  ASSERT_TRUE(db->Put("k", "v").ok());
  ASSERT_TRUE(db->Delete("k").ok());
  std::vector<strata::WatchedChange> changes;
  while (changes.size() < 2) {
    const auto next = reader->Next(std::chrono::seconds(60));
    ASSERT_TRUE(next.ok() && next->has_value());
    const strata::WatchedChanges& some = **next;
    EXPECT_GT(some.revision, strata::Revision(1));
    changes.insert(changes.end(), some.changes.begin(), some.changes.end());
  }
  EXPECT_FALSE(changes[0].is_delete);
  EXPECT_EQ(changes[0].kv->value, "v");
  EXPECT_TRUE(changes[1].is_delete);
  ASSERT_TRUE(changes[1].prev.has_value());
  EXPECT_EQ((*changes[1].prev)->value, "v");
  EXPECT_EQ(reader->compact_revision(), strata::Revision(0));
  reader->Stop();
  EXPECT_FALSE((*reader->Next(std::chrono::seconds(60))).has_value());
}

TEST(FirstRelease, FilesAndBackends) {
  auto db = Open("files");
  ASSERT_TRUE(db->Put("k", "v").ok());
  ASSERT_TRUE(db->Snapshot(Scratch("backup")).ok());
  const auto shrunk =
      db->Shrink([](const strata::ShrinkProgress& p) { return !p.done; });
  EXPECT_TRUE(shrunk.ok()) << shrunk.status();
  ASSERT_TRUE(db->Close().ok());
  db.reset();
  strata::ConvertOptions to;
  to.to.kind = strata::BackendKind::kLevelDb;
  const auto converted = strata::ConvertBackend(
      strata::Env::Posix(), Scratch("files") + "/member/snap", to,
      strata::Logger::Null());
  ASSERT_TRUE(converted.ok()) << converted.status();
  EXPECT_EQ(converted->from, strata::BackendKind::kBtree);
  db = Open("files", {.backend = strata::BackendKind::kLevelDb});
  EXPECT_EQ((**db->Get("k"))->value, "v");
}

}  // namespace
