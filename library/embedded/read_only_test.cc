#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "base/loop/lazy_loop.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/store/pinned_reader.h"
#include "node/directory/first_log.h"
#include "node/directory/read_only_store.h"
#include "node/proto/raft_internal.pb.h"
#include "strata/db.h"
#include "wal/wal.h"

namespace strata::embed {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

constexpr char kDatabase[] = "/d/member/snap/db";
constexpr char kLog[] = "/d/member/wal";
constexpr char kSegment[] =
    "/d/member/wal/0000000000000000-0000000000000000.wal";

template <typename Readable>
std::string ValueOf(Readable&& readable, std::string_view key) {
  const auto record = readable.Get(key);
  if (!record.ok()) return record.status().ToString();
  return *record ? std::string((**record)->value) : "(none)";
}

// Open and Close have threads too, which keep the name of the test.
bool OnWritersThread() {
  char name[16] = {};
  pthread_getname_np(pthread_self(), name, sizeof name);
  return std::string_view(name).starts_with("strata");
}

class ReadOnlyTest : public testing::Test {
 protected:
  ReadOnlyTest() {
    env_.SetObserver([this](const DiskAccess& access) {
      if (!OnWritersThread() && counted_) counted_(access);
    });
    options_.env = &env_;
    options_.btree.initial_mmap_bytes = 0;
    // Writes stay in the log until Flush.
    options_.batch_interval = hours(1);
  }

  void StartWriter() {
    writer_.reset();
    writer_ = Db::Open("/d", options_).value();
  }
  void Flush() { ASSERT_TRUE(writer_->Snapshot("/backup").ok()); }
  Revision Put(std::string_view key, std::string_view value) {
    return writer_->Put(key, value).value().revision;
  }
  StatusOr<std::unique_ptr<Db>> TryReader() {
    return Db::Open("/d", {.env = &env_, .read_only = true});
  }
  std::unique_ptr<Db> Reader() { return TryReader().value(); }

  // Replaces all of 100 keys, and frees the pages of their old values.
  void Overwrite(char letter) {
    Revision last;
    for (int i = 0; i < 100; ++i) {
      last = Put("k" + std::to_string(i), std::string(2000, letter));
    }
    ASSERT_TRUE(writer_->Compact(last).ok());
    Flush();
  }
  static void ExpectAll(const ReadView& view, char letter) {
    Iterator keys = view.NewIterator({.prefix = "k"});
    int count = 0;
    for (const KeyValue& kv : keys) {
      count += kv.value == std::string(2000, letter) ? 1 : 0;
    }
    EXPECT_EQ(keys.status(), Status::Ok());
    EXPECT_EQ(count, 100);
  }
  std::unique_ptr<File> OpenFile(const std::string& path) {
    return env_.Open(path, OpenMode::kReadWrite).value();
  }
  size_t CountMarks() {
    return OpenFile(kDatabase)->ReadMarks().value().size();
  }

  // Sees the disk accesses of the test's own thread.
  std::function<void(const DiskAccess&)> counted_;
  FakeEnv env_;
  DbOptions options_;
  std::unique_ptr<Db> writer_;
};

TEST_F(ReadOnlyTest, ShowsAcknowledgedWritesAndMovesOnlyOnRefresh) {
  StartWriter();
  Put("flushed", "1");
  Flush();
  const Revision logged = Put("logged", "2");
  const auto reader = Reader();
  EXPECT_EQ(reader->revision(), logged);
  EXPECT_EQ(ValueOf(*reader, "flushed"), "1");
  EXPECT_EQ(ValueOf(*reader, "logged"), "2");

  ASSERT_TRUE(writer_->Delete("flushed").ok());
  EXPECT_EQ(ValueOf(*reader, "flushed"), "1");
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(ValueOf(*reader, "flushed"), "(none)");
  EXPECT_EQ(reader->History("flushed").value().size(), 2u);
  EXPECT_EQ(writer_->Refresh(), Status::Ok());
}

TEST_F(ReadOnlyTest, ViewsIteratorsAndResultsSurviveARefresh) {
  StartWriter();
  Overwrite('a');
  const auto reader = Reader();
  const ReadView view = reader->NewView().value();
  Iterator iterator = reader->NewIterator();
  const Record record = *reader->Get("k1").value();
  for (const char letter : {'b', 'c', 'd', 'e'}) {
    Overwrite(letter);
    ASSERT_EQ(reader->Refresh(), Status::Ok());
    ExpectAll(reader->NewView().value(), letter);
  }
  ExpectAll(view, 'a');
  iterator.SeekToLast();
  ASSERT_TRUE(iterator.Valid()) << iterator.status();
  EXPECT_EQ(iterator.value(), std::string(2000, 'a'));

  EXPECT_EQ(CountMarks(), 2u);
  ASSERT_EQ(reader->Close(), Status::Ok());
  EXPECT_EQ(CountMarks(), 0u);
  EXPECT_EQ(view.Get("k1").status().code(), Code::kUnavailable);
  EXPECT_EQ(reader->Refresh().code(), Code::kUnavailable);
  EXPECT_EQ(record->value, std::string(2000, 'a'));
}

TEST_F(ReadOnlyTest, AChangeIteratorSurvivesARefreshPastACompaction) {
  StartWriter();
  // More than one page of changes.
  for (int i = 0; i < 40; ++i) Put("k", "v");
  const auto reader = Reader();
  EXPECT_GT(reader->GetStats().value().file_bytes, 0u);
  ChangeIterator changes = reader->Changes({.prev_kv = true});
  Overwrite('a');
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  int count = 0;
  for (; changes.Valid(); changes.Next()) ++count;
  EXPECT_EQ(changes.status(), Status::Ok());
  EXPECT_EQ(count, 40);
}

TEST_F(ReadOnlyTest, AWriterThatStartsLaterKeepsTheReadersPages) {
  StartWriter();
  Overwrite('a');
  writer_.reset();
  const auto reader = Reader();
  for (const char letter : {'b', 'c', 'd', 'e', 'f'}) {
    StartWriter();
    Overwrite(letter);
    Overwrite(letter);
  }
  ExpectAll(reader->NewView().value(), 'a');
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  ExpectAll(reader->NewView().value(), 'f');
}

TEST_F(ReadOnlyTest, ChangesNothingInTheDirectory) {
  StartWriter();
  Overwrite('a');
  Put("logged", "1");
  std::atomic<int> changes = 0;
  counted_ = [&](const DiskAccess& access) {
    if (access.operation != DiskOperation::kRead) ++changes;
  };
  const auto reader = Reader();
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(ValueOf(*reader, "logged"), "1");
  ASSERT_EQ(reader->Close(), Status::Ok());
  counted_ = nullptr;
  EXPECT_EQ(changes, 0);
}

TEST_F(ReadOnlyTest, RefusesEveryWrite) {
  StartWriter();
  const LeaseId lease = writer_->GrantLease(60).value();
  const auto reader = Reader();
  TxnRequest nested;
  nested.failure.emplace_back(PutRequest{.key = "k"});
  TxnRequest txn;
  txn.success.emplace_back(std::make_unique<TxnRequest>(std::move(nested)));
  for (const Status& status :
       {reader->Put("k", "v").status(), reader->Delete("k").status(),
        reader->Write(WriteBatch().Put("k", "v")).status(),
        reader->Txn(txn).status(), reader->GrantLease(60).status(),
        reader->KeepLeaseAlive(lease).status(), reader->RevokeLease(lease),
        reader->Compact(Revision(1)), reader->Shrink().status()}) {
    EXPECT_EQ(status.code(), Code::kFailedPrecondition) << status;
    EXPECT_NE(status.message().find("read_only"), std::string::npos) << status;
  }
}

TEST_F(ReadOnlyTest, ReadsTransactionsLeasesAndCompactionsFromTheLog) {
  StartWriter();
  const LeaseId lease = writer_->GrantLease(60).value();
  const Revision old = Put("k", "1");
  const Revision last =
      writer_->Put({.key = "k", .value = "2", .lease = lease}).value().revision;
  ASSERT_TRUE(writer_->Compact(last).ok());
  EXPECT_FALSE(writer_->Put({.key = "x", .lease = LeaseId(7)}).ok());
  const auto reader = Reader();
  EXPECT_EQ(reader->revision(), last);
  EXPECT_EQ(reader->Get("k", old).status().code(), Code::kOutOfRange);
  EXPECT_EQ(reader->ListLeases().value(), std::vector<LeaseId>{lease});
  const LeaseStatus status = reader->GetLease(lease).value();
  EXPECT_EQ(status.keys, std::vector<std::string>{"k"});
  EXPECT_EQ(status.left, std::chrono::seconds(60));
  EXPECT_EQ(reader->GetStats().value().oldest_revision, last);

  TxnRequest txn;
  txn.compare.push_back(
      {.range = {.key = "k"}, .target = CompareTarget::kVersion, .number = 2});
  txn.success.emplace_back(RangeRequest{.range = {.key = "k"}});
  const TxnResult result = reader->Txn(txn).value();
  EXPECT_TRUE(result.succeeded);
  EXPECT_EQ(std::get<RangeResult>(result.responses.at(0)).count, 1);
}

TEST_F(ReadOnlyTest, AWatchContinuesAfterEachRefresh) {
  StartWriter();
  const Revision first = Put("k", "1");
  const auto reader = Reader();
  const auto watch =
      reader->Watch({.range = {.key = "k"}, .start = first, .prev_kv = true})
          .value();
  EXPECT_EQ(watch->Next(milliseconds(0)).value()->changes.size(), 1u);
  Put("other", "x");
  Put("k", "2");
  EXPECT_FALSE(watch->Next(milliseconds(1)).value().has_value());

  std::thread refresher([&] { EXPECT_EQ(reader->Refresh(), Status::Ok()); });
  const WatchedChanges next = *watch->Next(Duration::max()).value();
  refresher.join();
  ASSERT_EQ(next.changes.size(), 1u);
  EXPECT_EQ(next.changes[0].kv->value, "2");
  EXPECT_EQ((*next.changes[0].prev)->value, "1");

  Put("k", "3");
  const Revision last = Put("k", "4");
  ASSERT_TRUE(writer_->Compact(last).ok());
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(watch->Next(milliseconds(0)).status().code(), Code::kOutOfRange);
  EXPECT_EQ(watch->compact_revision(), last);
}

TEST_F(ReadOnlyTest, StopAndCloseEndAWaitingWatch) {
  StartWriter();
  const auto reader = Reader();
  const auto stopped = reader->Watch({.range = {.key = "k"}}).value();
  const auto closed = reader->Watch({.range = {.key = "k"}}).value();
  std::thread stopper([&] { stopped->Stop(); });
  EXPECT_FALSE(stopped->Next(Duration::max()).value().has_value());
  stopper.join();
  std::thread closer([&] { EXPECT_EQ(reader->Close(), Status::Ok()); });
  EXPECT_EQ(closed->Next(Duration::max()).status().code(), Code::kCanceled);
  closer.join();
}

TEST_F(ReadOnlyTest, RefusesAMissingStoreAndLevelDb) {
  EXPECT_EQ(TryReader().status().code(), Code::kNotFound);
  EXPECT_FALSE(env_.Exists("/d"));
  DbOptions in_memory = {.read_only = true};
  in_memory.in_memory = true;
  EXPECT_EQ(Db::Open("", in_memory).status().code(), Code::kInvalidArgument);
  options_.backend = BackendKind::kLevelDb;
  StartWriter();
  const Status refused = TryReader().status();
  EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
  EXPECT_NE(refused.message().find("leveldb"), std::string::npos) << refused;
}

TEST_F(ReadOnlyTest, ExcludesAWriterThatDoesNotKnowOfReaders) {
  StartWriter();
  Put("k", "1");
  writer_.reset();
  auto reader = Reader();
  // Older releases lock the whole database.
  auto older = OpenFile(kDatabase);
  EXPECT_EQ(older->Lock().code(), Code::kUnavailable);
  reader.reset();
  ASSERT_EQ(older->Lock(), Status::Ok());
  const Status refused = TryReader().status();
  EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
  EXPECT_NE(refused.message().find("older Strata"), std::string::npos);
}

TEST_F(ReadOnlyTest, FailsOnceEtcdHasTheDirectory) {
  StartWriter();
  Put("k", "1");
  writer_.reset();
  const auto reader = Reader();
  const ReadView view = reader->NewView().value();
  // etcd's lock on the log is visible, and that on the database is not.
  const auto log = OpenFile(kSegment);
  ASSERT_EQ(log->Lock(), Status::Ok());
  const Status refused = reader->Refresh();
  EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
  EXPECT_NE(refused.message().find("etcd"), std::string::npos) << refused;
  EXPECT_EQ(ValueOf(*reader, "k"), "1");

  // Its first commit leaves zeros behind a meta.
  ASSERT_EQ(OpenFile(kDatabase)->WriteAt(80, std::string(32, '\0')),
            Status::Ok());
  EXPECT_EQ(reader->Get("k").status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(view.Get("k").status().code(), Code::kFailedPrecondition);
  Iterator iterator = view.NewIterator();
  iterator.SeekToFirst();
  EXPECT_EQ(iterator.status().code(), Code::kFailedPrecondition);
}

TEST_F(ReadOnlyTest, ReportsDamageInTheLogAndDoesNotStopShort) {
  StartWriter();
  Put("k", "needle");
  Put("k", "later");
  const auto log = OpenFile(kSegment);
  std::string bytes(4096, '\0');
  ASSERT_EQ(log->ReadAt(0, bytes.size(), bytes.data()), Status::Ok());
  ASSERT_EQ(log->WriteAt(bytes.find("needle"), "N"), Status::Ok());
  EXPECT_EQ(TryReader().status().code(), Code::kDataLoss);
}

TEST_F(ReadOnlyTest, ReadsTheLogAfterAPowerLoss) {
  StartWriter();
  Put("k", "1");
  const std::unique_ptr<FakeEnv> after =
      env_.AfterPowerLoss(PowerLoss::Nothing());
  const auto reader =
      Db::Open("/d", {.env = after.get(), .read_only = true}).value();
  EXPECT_EQ(ValueOf(*reader, "k"), "1");
}

TEST_F(ReadOnlyTest, ARefreshWithoutChangesReadsLittle) {
  StartWriter();
  Put("k", "1");
  const auto reader = Reader();
  std::atomic<uint64_t> bytes = 0;
  counted_ = [&](const DiskAccess& access) { bytes += access.size; };
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  counted_ = nullptr;
  EXPECT_LT(bytes, 10'000u);
}

TEST_F(ReadOnlyTest, UsesTheIndexFileInsteadOfReadingEveryKey) {
  options_.max_txn_ops = options_.max_request_bytes = 10'000'000;
  StartWriter();
  Put("first", "needle" + std::string(200, 'x'));  // too long for the index
  WriteBatch batch;
  for (int i = 0; i < 60'000; ++i) batch.Put(std::to_string(i), "");
  ASSERT_TRUE(writer_->Write(batch).ok());
  Flush();
  const auto database = OpenFile(kDatabase);
  const auto content = [&] {
    return ReadFile(&env_, kDatabase, 1 << 30).value();
  };
  for (int i = 0; content().find("strataIndexFile") == std::string::npos; ++i) {
    ASSERT_LT(i, 1000);
    std::this_thread::sleep_for(milliseconds(50));
  }
  Flush();
  // Building the index from the database would meet this damage.
  ASSERT_EQ(database->WriteAt(content().find("needle"), "N"), Status::Ok());
  const auto reader = Reader();
  EXPECT_EQ(ValueOf(*reader, "59999"), "");
  EXPECT_EQ(reader->Get("first").status().code(), Code::kDataLoss);
}

TEST_F(ReadOnlyTest, AScanOfKeysKeepsNoValues) {
  StartWriter();
  Overwrite('a');
  Put("large", std::string(200'000, 'v'));
  Flush();
  const auto state = node::ReadOnlyStore::Open({.data_dir = "/d",
                                                .env = &env_,
                                                .logger = Logger::Null(),
                                                .clock = NewLazyLoop("clock")})
                         .value();
  const auto reader = state->store().Pin();
  const auto scan =
      reader->Scan({.range = {"k", "m"}, .keys_only = true}, std::nullopt);
  size_t work = SIZE_MAX;
  ASSERT_TRUE(scan->Step(&work).value());
  EXPECT_LT(scan->memory_bytes(), 100'000u);
  const RangeResult keys = scan->Take();
  ASSERT_EQ(keys.size(), 101u);
  EXPECT_EQ(keys[0].key, "k0");
  EXPECT_EQ(keys[100].key, "large");
}

class CompressedScanTest : public ReadOnlyTest {
 protected:
  // 100 values of 2,000 bytes.
  auto OpenStore() {
    options_.compression = Compression::kZstd;
    StartWriter();
    Overwrite('a');
    return node::ReadOnlyStore::Open({.data_dir = "/d",
                                      .env = &env_,
                                      .logger = Logger::Null(),
                                      .clock = NewLazyLoop("clock")})
        .value();
  }
};

TEST_F(CompressedScanTest, ASortByValueCountsTheValuesThatItKeeps) {
  const auto state = OpenStore();
  const auto reader = state->store().Pin();
  RangeRequest request = {.range = {"k", "m"}, .limit = 10};
  request.sort_order = SortOrder::kAscend;
  request.sort_target = SortTarget::kValue;
  const auto scan = reader->Scan(request, std::nullopt);
  size_t work = 800;  // for half of the keys
  ASSERT_FALSE(scan->Select(&work).value());
  EXPECT_GT(scan->memory_bytes(), 20'000u);
  EXPECT_LT(scan->memory_bytes(), 40'000u);
  work = SIZE_MAX;
  ASSERT_TRUE(scan->Step(&work).value());
  const RangeResult sorted = scan->Take();
  ASSERT_EQ(sorted.size(), 10u);
  EXPECT_EQ(sorted[0].key, "k0");
}

TEST_F(CompressedScanTest, EachPieceOwnsItsValues) {
  const auto state = OpenStore();
  const auto reader = state->store().Pin();
  auto scan = reader->Scan({.range = {"k", "m"}}, std::nullopt);
  size_t work = SIZE_MAX;
  ASSERT_TRUE(scan->Select(&work).value());
  std::vector<RangeResult> pieces;
  for (bool done = false; !done; pieces.push_back(scan->Take())) {
    work = 10;
    done = scan->Step(&work).value();
    EXPECT_LT(scan->memory_bytes(), 40'000u);
  }
  scan.reset();
  for (const RangeResult& piece : pieces) {
    EXPECT_EQ(piece[0].value, std::string(2000, 'a'));
  }
}

TEST_F(ReadOnlyTest, StaysWhereItWasAfterAFailedRefresh) {
  StartWriter();
  const Revision shown = Put("k", "1");
  const auto reader = Reader();
  Put("k", "needle");
  Put("k", "later");
  env_.FlipBit(kSegment,
               ReadFile(&env_, kSegment, 1 << 30).value().find("needle"), 0);
  EXPECT_EQ(reader->Refresh().code(), Code::kDataLoss);
  EXPECT_EQ(reader->revision(), shown);
  EXPECT_EQ(ValueOf(*reader, "k"), "1");
}

TEST_F(ReadOnlyTest, MaxTxnOpsApplies) {
  StartWriter();
  const auto reader =
      Db::Open("/d", {.env = &env_, .max_txn_ops = 1, .read_only = true})
          .value();
  TxnRequest txn;
  txn.success.emplace_back(RangeRequest{.range = {.key = "a"}});
  EXPECT_EQ(reader->Txn(txn).status(), Status::Ok());
  txn.success.emplace_back(RangeRequest{.range = {.key = "b"}});
  EXPECT_EQ(reader->Txn(txn).status().code(), Code::kInvalidArgument);
}

TEST_F(ReadOnlyTest, IteratorsWatchesAndChangesOutliveTheDb) {
  StartWriter();
  for (int i = 0; i < 40; ++i) Put("k", "v");
  auto reader = Reader();
  Iterator keys = reader->NewIterator();
  ChangeIterator changes = reader->Changes({.prev_kv = true});
  const auto watch = reader->Watch({.range = {.key = "k"}}).value();
  reader.reset();
  EXPECT_EQ(CountMarks(), 0u);
  keys.SeekToFirst();
  EXPECT_EQ(keys.status().code(), Code::kUnavailable);
  for (const WatchedChange& change : changes) EXPECT_EQ(change.kv->value, "v");
  EXPECT_EQ(changes.status().code(), Code::kUnavailable);
  EXPECT_EQ(watch->Next(Duration::max()).status().code(), Code::kCanceled);
}

// Appends to the log of a member of three by hand.
class ReadOnlyMemberTest : public ReadOnlyTest {
 protected:
  void SetUp() override {
    // A database that has applied nothing.
    ASSERT_EQ(env_.MakeDirs("/d/member/snap"), Status::Ok());
    engine::OpenBtreeBackend(&env_, kDatabase, options_.btree, Logger::Null())
        .value();
    wal_ = Wal::Create(&env_, kLog,
                       node::EncodeLogOwner(
                           {.member = MemberId(1), .cluster = ClusterId(9)}),
                       {.segment_bytes = 1 << 16}, Logger::Null())
               .value();
    database_ = OpenFile(kDatabase);
    ASSERT_EQ(database_->LockAllowingReaders(), Status::Ok());
    const node::FirstLog first =
        node::MakeFirstLog({{.id = MemberId(1), .peer_urls = {"http://a:1"}},
                            {.id = MemberId(2), .peer_urls = {"http://b:1"}},
                            {.id = MemberId(3), .peer_urls = {"http://c:1"}}});
    wal_->Append(first.entries, first.hard_state);
  }

  void LogPut(uint64_t index, uint64_t term, const std::string& value) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_put()->set_key("k");
    request.mutable_put()->set_value(value);
    Log(index, term, request);
  }
  void Log(uint64_t index, uint64_t term,
           const etcdserverpb::InternalRaftRequest& request) {
    const raft::Entry entry = {.term = Term(term),
                               .index = LogIndex(index),
                               .data = request.SerializeAsString()};
    wal_->AppendEncoded(entry.index, entry.term, raft::EncodeEntry(entry));
  }
  void Commit(uint64_t index) {
    wal_->AppendHardState({.term = Term(5), .commit = LogIndex(index)});
    ASSERT_EQ(wal_->Sync(), Status::Ok());
  }

  std::unique_ptr<Wal> wal_;
  std::unique_ptr<File> database_;
};

TEST_F(ReadOnlyMemberTest, ShowsOnlyCommittedEntries) {
  LogPut(4, 2, "committed");
  LogPut(5, 2, "replaced later");
  Commit(4);
  const auto reader = Reader();
  EXPECT_EQ(ValueOf(*reader, "k"), "committed");
  LogPut(5, 3, "replacement");
  Commit(5);
  ASSERT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(ValueOf(*reader, "k"), "replacement");
  EXPECT_EQ(reader->revision(), Revision(3));
}

TEST_F(ReadOnlyMemberTest, RefusesWhatTheMemberRefusedWhenApplying) {
  LogPut(4, 2, "before the alarm");
  etcdserverpb::InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  alarm.mutable_alarm()->set_memberid(2);
  Log(5, 2, alarm);
  LogPut(6, 2, "refused");
  Commit(6);
  EXPECT_EQ(ValueOf(*Reader(), "k"), "before the alarm");
}

TEST_F(ReadOnlyMemberTest, DoesNotApplyEntriesThatASnapshotReplaces) {
  LogPut(4, 2, "never committed");
  wal_->AppendSnapshot({.index = LogIndex(4), .term = Term(3)});
  Commit(4);
  EXPECT_EQ(TryReader().status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::embed
