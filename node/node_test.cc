#include "node/node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/store/lease_table.h"
#include "node/common/errors.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"
#include "raft/shell/incoming_snapshot.h"
#include "wal/wal.h"

namespace strata::node {
namespace {

using etcdserverpb::InternalRaftRequest;

std::map<std::string, std::string> AllFiles(Env* env, const std::string& dir) {
  std::map<std::string, std::string> files;
  for (const std::string& name : env->List(dir).value()) {
    const std::string path = JoinPath(dir, name);
    if (env->List(path).ok()) {
      files.merge(AllFiles(env, path));
    } else {
      files[path] = ReadFile(env, path, 1 << 30).value();
    }
  }
  return files;
}

class NodeTest : public testing::Test {
 protected:
  void Fill(int puts) {
    for (int i = 0; i < puts; ++i) {
      const auto revision =
          node_.Put("k" + std::to_string(i % 10), "value " + std::to_string(i));
      ASSERT_TRUE(revision.ok()) << revision.status();
    }
  }
  // Stops the node, and modifies its backend with `change`.
  void ChangeBackend(const std::function<void(engine::Batch*)>& change) {
    node_.Kill();
    BtreeOptions options;
    options.initial_mmap_bytes = 1 << 20;
    auto backend = engine::OpenBtreeBackend(&env_, "data/member/snap/db",
                                            options, Logger::Null());
    ASSERT_TRUE(backend.ok()) << backend.status();
    engine::Batch batch;
    change(&batch);
    ASSERT_TRUE((*backend)->Write(batch).ok());
    ASSERT_TRUE((*backend)->Sync().ok());
  }
  // Stops the node, and appends an entry to its log.
  void AppendEntry(raft::EntryType type, std::string data) {
    node_.Kill();
    WalContent content;
    auto wal = Wal::Open(&env_, "data/member/wal", {}, LogIndex(),
                         {.segment_bytes = 64 << 10}, Logger::Null(), &content);
    ASSERT_TRUE(wal.ok()) << wal.status();
    raft::Entry entry = content.entries.back();
    ++entry.index;
    entry.type = type;
    entry.data = std::move(data);
    (*wal)->Append({&entry, 1}, content.hard_state);
    ASSERT_TRUE((*wal)->Sync().ok());
  }
  void ExpectRefusedAndUntouched(std::string_view why) {
    const auto before = AllFiles(&env_, "data");
    const Status opened = node_.Open();
    EXPECT_FALSE(opened.ok());
    EXPECT_NE(opened.message().find(why), std::string::npos) << opened;
    EXPECT_EQ(AllFiles(&env_, "data"), before);
  }

  FakeEnv env_;
  SimNode node_{&env_};
};

TEST_F(NodeTest, ANewMemberHasEtcdsIdsAndTerm) {
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->member_id(), MemberId(0x8e9e05c52164694d));
  EXPECT_EQ(node_->cluster_id(), ClusterId(0xcdf818194e3a8c32));
  EXPECT_EQ(node_->replication().term, Term(2));
  EXPECT_EQ(node_->replication().leader, node_->member_id());
  EXPECT_EQ(node_->store()->revision(), Revision(1));
  const snapshot::Membership membership = node_->membership();
  ASSERT_EQ(membership.members.size(), 1u);
  EXPECT_EQ(membership.members.begin()->second.name, "default");
  EXPECT_EQ(membership.cluster_version, "3.5.0");
}

TEST_F(NodeTest, ComesBackFromTheLogAlone) {
  ASSERT_TRUE(node_.Open().ok());
  ASSERT_EQ(node_.Put("a", "1").value(), Revision(2));
  ASSERT_EQ(node_.Put("a", "2").value(), Revision(3));
  ASSERT_TRUE(node_.Open().ok());  // nothing was flushed
  EXPECT_EQ(node_->store()->revision(), Revision(3));
  EXPECT_EQ(node_.Get("a"), "2");
  EXPECT_EQ(node_.Get("a", Revision(2)), "1");
  EXPECT_EQ(node_->replication().term, Term(3));
}

TEST_F(NodeTest, ComesBackFromTheBackendAndTheLog) {
  ASSERT_TRUE(node_.Open().ok());
  Fill(20);
  node_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(node_->store()->flushed(), node_->store()->applied());
  Fill(5);
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->store()->revision(), Revision(26));
  EXPECT_EQ(node_.Get("k4"), "value 4");
  EXPECT_EQ(node_->membership().members.size(), 1u);
}

TEST_F(NodeTest, ReleasesOldSegmentsAndStartsFromTheSnapshot) {
  node_.options().snapshot_count = 50;
  node_.options().snapshot_catch_up_entries = 10;
  node_.options().max_wals = 2;
  node_.options().max_snapshots = 2;
  ASSERT_TRUE(node_.Open().ok());
  const std::string big(2000, 'x');
  for (int i = 0; i < 400; ++i) {
    ASSERT_TRUE(node_.Put("k" + std::to_string(i), big).ok());
    node_.RunFor(std::chrono::milliseconds(20));
  }
  // The names of both kinds of file have an index after the dash.
  const auto indexes = [this](const std::string& kind) {
    std::vector<uint64_t> found;
    for (const std::string& name : env_.List("data/member/" + kind).value()) {
      if (name.ends_with("." + kind))
        found.push_back(std::stoull(name.substr(17, 16), nullptr, 16));
    }
    return found;
  };
  const std::vector<uint64_t> snapshots = indexes("snap");
  const std::vector<uint64_t> segments = indexes("wal");
  ASSERT_EQ(snapshots.size(), 2u);
  const uint64_t last = snapshots.back();
  EXPECT_LE(node_->store()->applied().value(), last + 50);
  // Only a snapshot releases segments, so later ones add to max_wals.
  EXPECT_EQ(std::ranges::count_if(
                segments, [last](uint64_t first) { return first <= last + 1; }),
            2);
  EXPECT_LE(segments.at(0), last - 10);
  // Beside them are only 0.synced and a prepared segment.
  EXPECT_LE(env_.List("data/member/wal")->size(), segments.size() + 2);
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->store()->revision(), Revision(401));
  EXPECT_EQ(node_.Get("k0"), big);
  EXPECT_EQ(node_->membership().members.begin()->second.name, "default");
  EXPECT_EQ(node_->membership().cluster_version, "3.5.0");
}

// As in etcd, 0 keeps all.
TEST_F(NodeTest, KeepsAllSegmentsAndSnapshotsIfAskedTo) {
  node_.options().snapshot_count = 50;
  node_.options().snapshot_catch_up_entries = 10;
  for (const uint64_t max_wals : {1, 0}) {
    node_.options().max_wals = max_wals;
    node_.options().max_snapshots = 0;
    ASSERT_TRUE(node_.Open().ok());
    for (int i = 0; i < 400; ++i) {
      ASSERT_TRUE(node_.Put("k", std::string(2000, 'x')).ok());
      node_.RunFor(std::chrono::milliseconds(20));
    }
    const auto snapshots = env_.List("data/member/snap").value();
    EXPECT_GT(snapshots.size(), 7u);
    const Status opened = node_.Open();
    ASSERT_TRUE(opened.ok()) << opened;
    const auto segments = env_.List("data/member/wal").value();
    EXPECT_EQ(segments.size() > 10, max_wals == 0);
  }
}

// As in etcd, 0 means the default, not a snapshot per entry.
TEST_F(NodeTest, TakesASnapshotAfterTheDefaultsEntriesIfNoNumberIsGiven) {
  node_.options().snapshot_count = 0;
  node_.options().snapshot_catch_up_entries = 0;
  ASSERT_TRUE(node_.Open().ok());
  Fill(100);
  node_.RunFor(std::chrono::seconds(1));
  for (const std::string& name : env_.List("data/member/snap").value()) {
    EXPECT_FALSE(name.ends_with(".snap")) << name;
  }
}

// Raft ignored these snapshots, because this member had already caught up.
TEST_F(NodeTest, RemovesDatabasesThatCameTooLate) {
  node_.options().snapshot_count = 50;
  ASSERT_TRUE(node_.Open().ok());
  const auto path = [](LogIndex index, const std::string& suffix) {
    return raft::IncomingDatabasePath("data/member/snap", index) + suffix;
  };
  for (const std::string& name :
       {path(LogIndex(3), ""), path(LogIndex(3), ".part"),
        path(LogIndex(1'000'000), "")}) {
    ASSERT_TRUE(env_.Open(name, OpenMode::kCreate).ok());
  }
  Fill(100);
  node_.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(env_.Exists(path(LogIndex(3), "")));
  EXPECT_TRUE(env_.Exists(path(LogIndex(3), ".part"))) << "it still comes";
  EXPECT_TRUE(env_.Exists(path(LogIndex(1'000'000), "")));
}

// Large entries fill the log long before they reach the count.
TEST_F(NodeTest, TakesASnapshotAfterSoManyBytesOfTheLog) {
  const auto snapshots = [this] {
    const auto names = env_.List("data/member/snap").value();
    return std::ranges::count_if(
        names, [](const std::string& name) { return name.ends_with(".snap"); });
  };
  for (const uint64_t bytes : {0, 100'000}) {
    node_.options().snapshot_bytes = bytes;
    ASSERT_TRUE(node_.Open().ok());
    for (int i = 0; i < 35; ++i) {
      ASSERT_TRUE(node_.Put("k", std::string(10'000, 'x')).ok());
      node_.RunFor(std::chrono::milliseconds(20));
    }
    EXPECT_EQ(snapshots(), bytes == 0 ? 0 : 3) << bytes;
  }
}

TEST_F(NodeTest, AFullDiskRefusesWritesServesReadsAndRecovers) {
  ASSERT_TRUE(node_.Open().ok());
  Fill(10);
  const Revision before = node_->store()->revision();
  env_.SetCapacity(env_.UsedBytes());
  const std::string big(4000, 'x');
  Revision last = before;
  Status refused;
  for (int i = 0; i < 200 && refused.ok(); ++i) {
    const auto put = node_.Put("big", big);
    if (put.ok()) last = *put;
    refused = put.status();
  }
  EXPECT_EQ(refused.code(), Code::kResourceExhausted) << refused;
  EXPECT_TRUE(node_.fatal().ok()) << node_.fatal();
  EXPECT_EQ(node_.Get("k3"), "value 3");
  EXPECT_EQ(node_->store()->revision(), last);

  env_.SetCapacity(UINT64_MAX);
  node_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(node_.Put("after", "1").value(), last + 1);
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->store()->revision(), last + 1);
  EXPECT_EQ(node_.Get("after"), "1");
}

TEST_F(NodeTest, AFailedSyncStopsTheNode) {
  ASSERT_TRUE(node_.Open().ok());
  Fill(3);
  env_.Inject({.operation = DiskOperation::kSync, .path_part = ".wal"});
  EXPECT_FALSE(node_.Put("k", "v").ok());
  EXPECT_FALSE(node_.fatal().ok());
  EXPECT_FALSE(node_.Put("k", "v").ok());  // though the next sync would work
  EXPECT_EQ(node_->store()->revision(), Revision(4));
}

TEST_F(NodeTest, ServesNobodyWhereAuthIsEnabled) {
  ASSERT_TRUE(node_.Open().ok());
  Fill(3);
  node_.RunFor(std::chrono::seconds(1));
  ChangeBackend([](engine::Batch* batch) {
    batch->Put(engine::Table::kAuth, "authEnabled", std::string(1, '\1'));
  });
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_.Put("k", "v").status(), errors::UserEmpty());
}

TEST_F(NodeTest, RefusesEntriesItCannotApply) {
  ASSERT_TRUE(node_.Open().ok());
  Fill(3);
  InternalRaftRequest request;
  request.mutable_v2()->set_method("PUT");
  request.mutable_v2()->set_path("/1/key");
  AppendEntry(raft::EntryType::kNormal, request.SerializeAsString());
  ExpectRefusedAndUntouched("strata has no v2 API");
}

// etcd and earlier Strata versions logged these, and then crashed at every
// start.
TEST_F(NodeTest, StartsOnALogThatEndedEarlierVersions) {
  InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  InternalRaftRequest version;
  version.mutable_cluster_version_set()->set_ver("none");
  InternalRaftRequest attributes;
  attributes.mutable_v2()->set_method("PUT");
  attributes.mutable_v2()->set_path("/0/members/8e9e05c52164694d/attributes");
  attributes.mutable_v2()->set_val("{");
  for (const Level level : {Level::V3_4(), Level::V3_5()}) {
    node_.options().level = level;
    ASSERT_TRUE(node_.Open().ok());
    ASSERT_TRUE(node_.Put("k", "before").ok());
    for (const auto& request : {alarm, version, attributes}) {
      AppendEntry(raft::EntryType::kNormal, request.SerializeAsString());
    }
    for (int restart = 0; restart < 2; ++restart) {
      const Status opened = node_.Open();
      ASSERT_TRUE(opened.ok()) << opened;
      EXPECT_EQ(node_.Get("k"), "before");
      ASSERT_TRUE(node_.Put("after", "1").ok());
      node_.RunFor(std::chrono::seconds(1));
      EXPECT_TRUE(node_.fatal().ok()) << node_.fatal();
      EXPECT_EQ(node_->store()->flushed(), node_->store()->applied());
      EXPECT_TRUE(node_->alarms().empty());
    }
  }
}

TEST_F(NodeTest, RefusesADirectoryOfSeveralMembers) {
  ASSERT_TRUE(node_.Open().ok());
  raft::ConfChange change;
  change.type = raft::ConfChangeType::kAddNode;
  change.node = MemberId(0x1234);
  change.context = R"({"id":4660,"peerURLs":["http://other:2380"]})";
  AppendEntry(raft::EntryType::kConfChange, raft::EncodeConfChange(change));
  ExpectRefusedAndUntouched("a multi-member cluster");
}

TEST_F(NodeTest, KeepsTheLevelOfTheDirectory) {
  node_.options().level = Level::V3_4();
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->membership().cluster_version, "3.4.0");
  node_.options().level = std::nullopt;
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->level(), Level::V3_4());
  node_.options().level = Level::V3_5();
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(node_->membership().cluster_version, "3.5.0");
  node_.Kill();
  node_.options().level = Level::V3_4();
  ExpectRefusedAndUntouched("cluster cannot be downgraded");
}

// Like etcd members, which in older releases write it when the cluster version
// changes.
TEST_F(NodeTest, WritesTheStorageVersionFrom36On) {
  const auto written = [this] {
    return *node_->store()->Get(engine::Table::kMeta, "storageVersion");
  };
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(written(), std::nullopt);
  node_.options().level = Level::V3_6();
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(written(), "3.6.0");
  ChangeBackend([](engine::Batch* batch) {
    batch->Erase(engine::Table::kMeta,
                 "storageVersion");  // earlier Strata versions
  });
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(written(), "3.6.0");
  node_.options().level = Level::V3_7();
  ASSERT_TRUE(node_.Open().ok());
  EXPECT_EQ(written(), "3.7.0");
}

TEST_F(NodeTest, RefusesAProposalThatIsTooLarge) {
  node_.options().max_request_bytes = 1000;
  ASSERT_TRUE(node_.Open().ok());
  const Status refused = node_.Put("k", std::string(1000, 'x')).status();
  EXPECT_EQ(refused.message(), "etcdserver: request is too large");
  EXPECT_EQ(refused.code(), Code::kInvalidArgument);
}

class NodeLeaseTest : public NodeTest {
 protected:
  // The outcome of a request of this kind.
  Status Grant(int64_t id, int64_t ttl) {
    return node_.Propose(requests::Grant(id, ttl)).status();
  }
  Status Revoke(int64_t id) {
    return node_.Propose(requests::Revoke(id)).status();
  }
  Status PutWithLease(const std::string& key, int64_t lease) {
    return node_.Propose(requests::Put(key, "", lease)).status();
  }
};

TEST_F(NodeLeaseTest, KeysGoWhenTheirLeaseEnds) {
  ASSERT_TRUE(node_.Open().ok());
  ASSERT_TRUE(Grant(7, 10).ok());
  ASSERT_TRUE(Grant(8, 100).ok());
  ASSERT_TRUE(PutWithLease("b", 7).ok());
  ASSERT_TRUE(PutWithLease("a", 7).ok());
  ASSERT_TRUE(PutWithLease("c", 8).ok());
  ASSERT_TRUE(PutWithLease("d", 7).ok());
  ASSERT_TRUE(node_.Put("d", "free").ok());  // detached from the lease
  const Revision before = node_->store()->revision();
  node_.RunFor(std::chrono::milliseconds(9900));
  EXPECT_TRUE(node_.Get("a").has_value());
  node_.RunFor(std::chrono::milliseconds(300));
  EXPECT_FALSE(node_.Get("a").has_value());
  EXPECT_FALSE(node_.Get("b").has_value());
  EXPECT_TRUE(node_.Get("c").has_value());
  EXPECT_TRUE(node_.Get("d").has_value());
  EXPECT_EQ(node_->store()->revision(), before + 1);  // one, for both
  EXPECT_EQ(node_->Leases(), std::vector{LeaseId(8)});
}

// At every stage: only in the log, and in the backend.
TEST_F(NodeLeaseTest, LeasesAndTheirKeysSurviveARestart) {
  for (const auto rest :
       {Duration::zero(), Duration(std::chrono::seconds(1))}) {
    ASSERT_TRUE(node_.Open().ok());
    ASSERT_TRUE(Grant(7, 50).ok());
    ASSERT_TRUE(PutWithLease("a", 7).ok());
    ASSERT_TRUE(PutWithLease("b", 7).ok());
    ASSERT_TRUE(node_.Put("b", "free").ok());
    node_.RunFor(std::chrono::seconds(20));
    node_.RunFor(rest);
    ASSERT_TRUE(node_.Open().ok());
    EXPECT_EQ(node_->store()->leases().Keys(LeaseId(7)),
              std::vector<std::string>{"a"});
    const StatusOr<Duration> left = node_->LeaseTimeLeft(LeaseId(7));
    ASSERT_TRUE(left.ok());
    EXPECT_GT(*left, std::chrono::seconds(49));
    EXPECT_LE(*left, std::chrono::seconds(51));
    ASSERT_TRUE(Revoke(7).ok());
    EXPECT_FALSE(node_.Get("a").has_value());
    EXPECT_EQ(node_.Get("b"), "free");
    EXPECT_EQ(Revoke(7).message(), "etcdserver: requested lease not found");
  }
}

// A checkpoint survives a restart only if an option or the level enables that.
TEST_F(NodeLeaseTest, WhatIsLeftAtACheckpoint) {
  node_.options().lease_checkpoints = true;
  for (const bool persisted : {false, true}) {
    node_.options().persist_lease_checkpoints = persisted;
    ASSERT_TRUE(node_.Open().ok());
    ASSERT_TRUE(Grant(7, 1000).ok());
    node_.RunFor(std::chrono::seconds(302));
    EXPECT_EQ(node_->store()->leases().Find(LeaseId(7))->remaining_seconds,
              700);
    ASSERT_TRUE(node_.Open().ok());
    const auto left = node_->LeaseTimeLeft(LeaseId(7));
    ASSERT_TRUE(left.ok());
    EXPECT_LE(*left, std::chrono::seconds(persisted ? 701 : 1001));
    EXPECT_GT(*left, std::chrono::seconds(persisted ? 699 : 999));
    ASSERT_TRUE(Revoke(7).ok());
  }
}

TEST_F(NodeLeaseTest, ARenewedLeaseStays) {
  ASSERT_TRUE(node_.Open().ok());
  ASSERT_TRUE(Grant(7, 10).ok());
  ASSERT_TRUE(PutWithLease("a", 7).ok());
  for (int i = 0; i < 5; ++i) {
    node_.RunFor(std::chrono::seconds(8));
    node_->RenewLease(LeaseId(7), [](const StatusOr<int64_t>& ttl) {
      ASSERT_TRUE(ttl.ok());
      EXPECT_EQ(*ttl, 10);
    });
  }
  EXPECT_TRUE(node_.Get("a").has_value());
  node_.RunFor(std::chrono::seconds(11));
  EXPECT_FALSE(node_.Get("a").has_value());
}

class NodeAlarmTest : public NodeTest {
 protected:
  // Returns the number of alarms in the response.
  size_t Alarm(etcdserverpb::AlarmRequest::AlarmAction action,
               etcdserverpb::AlarmType type, uint64_t member = 1) {
    const auto result = node_.Propose(requests::Alarm(type, member, action));
    EXPECT_TRUE(result.ok());
    return std::get<AlarmResult>(*result).alarms.size();
  }
  Status Delete(const std::string& key) {
    return node_.Propose(requests::Delete(key)).status();
  }
  Status Txn(bool puts) {
    InternalRaftRequest request;
    auto* op = request.mutable_txn()->add_success();
    if (puts) {
      op->mutable_request_put()->set_key("t");
    } else {
      op->mutable_request_delete_range()->set_key("t");
    }
    return node_.Propose(std::move(request)).status();
  }
  Status Compact(int64_t revision) {
    return node_.Propose(requests::Compact(revision)).status();
  }
  static constexpr auto kActivate = etcdserverpb::AlarmRequest::ACTIVATE;
  static constexpr auto kDeactivate = etcdserverpb::AlarmRequest::DEACTIVATE;
  static constexpr auto kGet = etcdserverpb::AlarmRequest::GET;
};

TEST_F(NodeAlarmTest, UnderNoSpaceOnlyWhatAddsDataIsRefused) {
  ASSERT_TRUE(node_.Open().ok());
  ASSERT_TRUE(node_.Put("k", "v").ok());
  EXPECT_EQ(Alarm(kActivate, etcdserverpb::NOSPACE), 1u);
  EXPECT_EQ(Alarm(kActivate, etcdserverpb::NOSPACE, 2), 1u);
  EXPECT_EQ(Alarm(kGet, etcdserverpb::NONE), 2u);
  for (const Status& status : {node_.Put("k", "w").status(), Txn(true)}) {
    EXPECT_EQ(status.message(), "etcdserver: mvcc: database space exceeded");
    EXPECT_EQ(status.code(), Code::kResourceExhausted);
  }
  EXPECT_TRUE(Txn(false).ok());
  EXPECT_TRUE(Delete("k").ok());
  EXPECT_TRUE(Compact(2).ok());
  // The alarm survives restarts from the log and from the backend.
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(node_.Open().ok());
    EXPECT_EQ(node_->alarms().size(), 2u);
    EXPECT_FALSE(node_.Put("k", "w").ok());
    node_.RunFor(std::chrono::seconds(1));
  }
  EXPECT_EQ(Alarm(kDeactivate, etcdserverpb::NOSPACE), 1u);
  EXPECT_EQ(Alarm(kDeactivate, etcdserverpb::NOSPACE), 0u);
  EXPECT_FALSE(node_.Put("k", "w").ok());  // the other member's is raised
  EXPECT_EQ(Alarm(kDeactivate, etcdserverpb::NOSPACE, 2), 1u);
  EXPECT_TRUE(node_.Put("k", "w").ok());
}

TEST_F(NodeAlarmTest, UnderCorruptNearlyAllIsRefused) {
  ASSERT_TRUE(node_.Open().ok());
  ASSERT_TRUE(node_.Put("k", "v").ok());
  Alarm(kActivate, etcdserverpb::CORRUPT);
  for (const Status& status :
       {node_.Put("k", "w").status(), Txn(false), Delete("k"), Compact(2)}) {
    EXPECT_EQ(status.message(), "etcdserver: corrupt cluster");
    EXPECT_EQ(status.code(), Code::kDataLoss);
  }
  EXPECT_EQ(node_.Get("k"), "v");
  EXPECT_TRUE(node_.fatal().ok());  // a rejection, not damage
  Alarm(kDeactivate, etcdserverpb::CORRUPT);
  EXPECT_TRUE(node_.Put("k", "w").ok());
}

TEST_F(NodeAlarmTest, TheQuotaRaisesTheAlarm) {
  node_.options().quota_backend_bytes = 1 << 20;
  ASSERT_TRUE(node_.Open().ok());
  const std::string value(10'000, 'x');
  int puts = 0;
  Status refused;
  while (refused.ok() && ++puts < 1000) {
    refused = node_.Put("k" + std::to_string(puts), value).status();
  }
  EXPECT_EQ(refused.message(), "etcdserver: mvcc: database space exceeded");
  EXPECT_GT(puts, 80);
  EXPECT_LT(puts, 110);
  ASSERT_EQ(node_->alarms().size(), 1u);
  EXPECT_EQ(node_->alarms()[0].member, node_->member_id());
  // Deleting and compacting frees space; then the alarm can be cleared.
  for (int i = 1; i < puts; ++i) {
    ASSERT_TRUE(Delete("k" + std::to_string(i)).ok());
  }
  ASSERT_TRUE(Compact(node_->store()->revision().value()).ok());
  node_.RunFor(std::chrono::seconds(5));
  EXPECT_FALSE(node_.Put("k", value).ok());
  Alarm(kDeactivate, etcdserverpb::NOSPACE, node_->member_id().value());
  EXPECT_TRUE(node_.Put("k", value).ok());
}

}  // namespace
}  // namespace strata::node
