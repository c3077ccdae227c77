#include "node/directory/data_dir.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "node/directory/restore.h"
#include "node/testing/sim_node.h"
#include "raft/shell/incoming_snapshot.h"
#include "raft/shell/transport.h"
#include "snapshot/db_snapshot.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

constexpr char kSelfUrl[] = "http://localhost:2380";

// A network without other members; the test plays the leader.
class SilentTransport final : public raft::Transport {
 public:
  void Start(raft::Receiver* started) override { receiver = started; }
  void Stop() override {}
  void Send(std::vector<raft::Message>) override {}
  void SendSnapshot(raft::OutgoingSnapshot) override {}
  void SetPeer(MemberId, std::vector<std::string>) override {}
  void RemovePeer(MemberId) override {}
  bool Active(MemberId) const override { return false; }

  raft::Receiver* receiver = nullptr;
};

class DataDirTest : public testing::Test {
 protected:
  // Leaves a stopped member of `level` with `puts` keys in "data".
  void Fill(Level level, int puts) {
    node_.options().data_dir = "data";
    node_.options().level = level;
    CHECK_OK(node_.Open());
    for (int i = 0; i < puts; ++i) {
      CHECK_OK(node_.Put("k" + std::to_string(i), std::string(999, 'v')));
    }
    node_.RunFor(seconds(1));
    node_.Kill();
    node_.options().level.reset();
  }
  // Restores the database in "data" to "restored", and points node_ there.
  void Restore(const std::string& others = "") {
    node_.Kill();
    CHECK_OK(env_.RemoveAll("restored"));
    CHECK_OK(RestoreSnapshot(
        &env_,
        {.snapshot = "data/member/snap/db",
         .data_dir = "restored",
         .initial_cluster = std::string("default=") + kSelfUrl + others,
         .initial_advertise_peer_urls = {kSelfUrl},
         .skip_hash_check = true},
        Logger::Null()));
    node_.options().data_dir = "restored";
  }
  void ChangeDatabase(const engine::Batch& batch) {
    BtreeOptions options;
    options.initial_mmap_bytes = 1 << 20;
    const auto backend = engine::OpenBtreeBackend(&env_, paths().database,
                                                  options, Logger::Null())
                             .value();
    CHECK_OK(backend->Write(batch));
    CHECK_OK(backend->Sync());
  }
  void RemoveSnapFiles() {
    const auto names = env_.List(paths().snap).value();
    for (const std::string& name : names) {
      if (!name.ends_with(".snap")) continue;
      CHECK_OK(env_.Remove(JoinPath(paths().snap, name)));
    }
  }
  // The snapshot that etcd up to 3.6 would start from.
  snapshot::RaftSnapshot NewestSnapFile() {
    const auto records = Wal::ReadSnapshots(&env_, paths().wal).value();
    const auto logged = [&](Term, LogIndex index) {
      return std::ranges::count(records, index, &WalSnapshot::index) > 0;
    };
    std::vector<snapshot::DamagedSnapFile> damaged;
    return snapshot::LoadNewestSnapFile(&env_, paths().snap, logged, &damaged)
        .value()
        .value_or(snapshot::RaftSnapshot());
  }
  // Starts the member and expects its level and cluster version.
  void ExpectStartsAt(Level level) {
    ASSERT_EQ(node_.Open(), Status::Ok());
    EXPECT_EQ(node_->level(), level);
    EXPECT_EQ(node_->membership().cluster_version, level.ClusterVersion());
    EXPECT_TRUE(node_.Get("k0").has_value());
    node_.RunFor(seconds(1));
  }
  DataPaths paths() { return DataPaths(node_.options()); }

  FakeEnv env_;
  SilentTransport transport_;
  SimNode node_{&env_};
};

TEST_F(DataDirTest, ARestoredDirectoryHasTheLevelOfItsBackup) {
  for (const Level level :
       {Level::V3_4(), Level::V3_5(), Level::V3_6(), Level::V3_7()}) {
    SCOPED_TRACE(level.ToString());
    Fill(level, 1);
    for (const bool forced : {false, true}) {
      Restore();
      node_.options().force_new_cluster = forced;
      ExpectStartsAt(level);
      node_.options().force_new_cluster = false;
      ExpectStartsAt(level);
    }
  }
}

// Its leader may be etcd, which logs no version after a restore.
TEST_F(DataDirTest, ARestoredMemberWithPeersKeepsTheVersionWithoutALeader) {
  Fill(Level::V3_7(), 1);
  Restore(",other=http://localhost:2390");
  node_.set_transport(&transport_);
  ExpectStartsAt(Level::V3_7());
  ExpectStartsAt(Level::V3_7());
  EXPECT_EQ(node_->store()
                ->Get(engine::Table::kMeta, engine::meta::kStorageVersion)
                .value(),
            "3.7.0");
}

TEST_F(DataDirTest, TheFlagOverridesTheLevelOfABackup) {
  Fill(Level::V3_6(), 1);
  for (const Level level : {Level::V3_5(), Level::V3_7()}) {
    Restore();
    node_.options().level = level;
    ExpectStartsAt(level);
    node_.options().level.reset();
    ExpectStartsAt(level);
  }
}

TEST_F(DataDirTest, ABackupOfALaterReleaseNeedsTheFlag) {
  Fill(Level::V3_7(), 1);
  engine::Batch later;
  later.Put(engine::Table::kCluster, "clusterVersion", "3.8.0");
  ChangeDatabase(later);
  Restore();
  EXPECT_NE(node_.Open().message().find("choose a level with --etcd-level"),
            std::string::npos);
  node_.options().level = Level::V3_7();
  ExpectStartsAt(Level::V3_7());
}

// A leader that started from the first entry would send a new member the log,
// which lacks the restored keys.
TEST_F(DataDirTest, ARestoredDirectoryWithoutASnapFileStartsAtItsRecord) {
  Fill(Level::V3_7(), 1);
  Restore();
  const snapshot::RaftSnapshot written = NewestSnapFile();
  RemoveSnapFiles();
  engine::Batch stale;  // as etcdutl leaves it
  stale.Put(engine::Table::kMeta, engine::meta::kConfState,
            snapshot::EncodeConfStateJson({.voters = {MemberId(7)}}));
  ChangeDatabase(stale);
  ExpectStartsAt(Level::V3_7());
  EXPECT_EQ(NewestSnapFile(), written);
}

class PurgedLogTest : public DataDirTest {
 protected:
  void SetUp() override {
    node_.options().snapshot_count = 100;
    node_.options().snapshot_catch_up_entries = 1;
    node_.options().max_wals = 1;
    Fill(Level::V3_7(), 350);
    RemoveSnapFiles();
  }
};

TEST_F(PurgedLogTest, WithoutSnapFilesTheMembersComeFromTheDatabase) {
  ExpectStartsAt(Level::V3_7());
  const snapshot::Membership membership = node_->membership();
  ASSERT_EQ(membership.members.size(), 1U);
  EXPECT_EQ(snapshot::DecodeV2Store(NewestSnapFile().data).value(), membership);
  ASSERT_TRUE(node_.Put("after", "1").ok());
  ExpectStartsAt(Level::V3_7());
  EXPECT_TRUE(node_.Get("k349").has_value());
  EXPECT_EQ(node_.Get("after"), "1");
}

TEST_F(PurgedLogTest, AWrongMembersTableDoesNotReplaceASnapFile) {
  engine::Batch wrong;
  wrong.Put(engine::Table::kMembers, "7",
            snapshot::EncodeMemberJson({.id = MemberId(7)}));
  ChangeDatabase(wrong);
  const Status opened = node_.Open();
  EXPECT_EQ(opened.code(), Code::kDataLoss);
  EXPECT_NE(opened.message().find("disagree on member 7"), std::string::npos)
      << opened;
  EXPECT_EQ(NewestSnapFile(), snapshot::RaftSnapshot());
}

// Member 2 joins, and is sent the database in "data" as etcd 3.8 sends it.
class SnapshotWithoutDataTest : public DataDirTest {
 protected:
  void SetUp() override {
    Fill(Level::V3_7(), 3);
    const snapshot::MemberRecord joiner = {
        .id = MemberId(2), .peer_urls = {"http://localhost:2390"}};
    engine::Batch added;
    added.Put(engine::Table::kMembers, "2", snapshot::EncodeMemberJson(joiner));
    CHECK_OK(node_.Open());
    node_.RunFor(seconds(1));
    membership_ = node_->membership();
    membership_.members[joiner.id] = joiner;
    message_.from = node_->member_id();
    metadata() = {.conf_state = {.voters = {joiner.id, message_.from}},
                  .index = node_->store()->applied(),
                  .term = Term(3)};
    node_.Kill();
    ChangeDatabase(added);
    database_ = ReadFile(&env_, paths().database, 1 << 30).value();
    node_.options().data_dir = "joiner";
    node_.options().level = Level::V3_7();
    node_.options().join = {
        .id = ClusterId(1), .self = joiner.id, .members = {joiner}};
    node_.set_transport(&transport_);
    CHECK_OK(node_.Open());
    node_.RunFor(seconds(1));
    const auto incoming =
        transport_.receiver->ReceiveSnapshot(message_).value();
    CHECK_OK(incoming->Write(database_));
    CHECK_OK(incoming->Finish());
    node_.RunFor(seconds(1));
    node_.options().level.reset();
    node_.options().join.reset();
  }
  raft::SnapshotMetadata& metadata() { return message_.snapshot->metadata; }
  void ExpectInstalled() {
    ASSERT_EQ(node_.fatal(), Status::Ok());
    EXPECT_EQ(node_->membership(), membership_);
    EXPECT_TRUE(node_.Get("k2").has_value());
    EXPECT_EQ(snapshot::DecodeV2Store(NewestSnapFile().data).value(),
              membership_);
  }

  raft::Message message_ = {.type = raft::MessageType::kSnapshot,
                            .to = MemberId(2),
                            .term = Term(3),
                            .snapshot = raft::Snapshot{}};
  snapshot::Membership membership_;
  std::string database_;
};

TEST_F(SnapshotWithoutDataTest, ItsMembersComeFromItsDatabase) {
  ExpectInstalled();
  ExpectStartsAt(Level::V3_7());
  ExpectInstalled();
}

TEST_F(SnapshotWithoutDataTest, AnInterruptedInstallIsCompletedAtTheStart) {
  node_.Kill();
  const LogIndex index = metadata().index;
  CHECK_OK(snapshot::WriteSnapFile(&env_, paths().snap,
                                   {.index = index,
                                    .term = metadata().term,
                                    .conf_state = metadata().conf_state}));
  CHECK_OK(env_.Rename(paths().database,
                       raft::IncomingDatabasePath(paths().snap, index)));
  ExpectStartsAt(Level::V3_7());
  ExpectInstalled();
}

// A second thread reads and hashes a snapshot of this size.
TEST_F(DataDirTest, ALargeSnapshotIsRestoredWholeOrNotAtAll) {
  constexpr int kMebibytes = 20;
  CHECK_OK(node_.Open());
  for (int i = 0; i < kMebibytes; ++i) {
    CHECK_OK(node_.Put(std::to_string(i), std::string(1 << 20, 'v')));
  }
  node_.RunFor(seconds(1));
  const engine::Store* const store = node_->store();
  const uint32_t hash = store->HashKv(Revision(0)).value().hash;
  CHECK_OK(snapshot::WriteDbSnapshotFile(
      &env_, "backup",
      [&](const auto& sink) { return node_->store()->WriteSnapshot(sink); }));
  node_.Kill();
  const auto restore = [&](const std::string& to, Compression compression) {
    return RestoreSnapshot(
               &env_,
               {.snapshot = "backup",
                .data_dir = to,
                .initial_cluster = std::string("default=") + kSelfUrl,
                .initial_advertise_peer_urls = {kSelfUrl},
                .compression = compression},
               Logger::Null())
        .status();
  };
  for (const auto& [name, compression] :
       {std::pair("plain", Compression::kNone),
        std::pair("zstd", Compression::kZstd)}) {
    CHECK_OK(restore(name, compression));
    node_.options().data_dir = name;
    CHECK_OK(node_.Open());
    EXPECT_EQ(node_->store()->HashKv(Revision(0)).value().hash, hash);
    node_.Kill();
  }
  CHECK_OK(env_.Open("backup", OpenMode::kReadWrite)
               .value()
               ->WriteAt(kMebibytes << 20, "damage"));
  const Status damaged = restore("damaged", Compression::kZstd);
  EXPECT_EQ(damaged.code(), Code::kDataLoss);
  EXPECT_NE(damaged.message().find("expected sha256"), std::string::npos);
  EXPECT_FALSE(env_.Exists("damaged/member"));
}

}  // namespace
}  // namespace strata::node
