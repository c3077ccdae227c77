#include <atomic>
#include <future>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "tests/library/member/cluster.h"

namespace strata::member_test {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;

TEST_F(ClusterTest, CallbacksThatBlockStopNeitherWritesNorElections) {
  std::promise<void> resume;
  const std::shared_future<void> resumed = resume.get_future().share();
  const auto blocked = std::make_shared<std::atomic<int>>(0);
  for (MemberOptions& options : options_) {
    options.on_leadership = [=](Member&, const Leadership&) {
      ++*blocked;
      resumed.wait();
    };
  }
  StartAll();
  EXPECT_TRUE(Eventually([&] { return *blocked == 3; }));
  MakeLeader((Leader() + 1) % 3);
  for (size_t i = 0; i < 3; ++i) MustPut(at(i), "k", "v");
  resume.set_value();
}

TEST_F(ClusterTest, AWriteOnAnyMemberIsReadOnEveryOther) {
  StartAll();
  for (size_t i = 0; i < 60; ++i) {
    const std::string value = std::to_string(i);
    const Revision revision = MustPut(at(i % 3), "k", value);
    EXPECT_EQ(Text(at(i % 3)->NewLocalView().value().Get("k")), value);
    Db* const other = at((i + 1) % 3);
    // A different read each time, as the first one catches up for the others.
    switch (i / 3 % 7) {
      case 0:
        EXPECT_EQ(Text(other->Get("k")), value);
        break;
      case 1:
        EXPECT_EQ(other->NewView().value().revision(), revision);
        break;
      case 2:
        EXPECT_EQ(other->History("k").value().at(0).kv->value, value);
        break;
      case 3:
        EXPECT_EQ(other->GetStats().value().revision, revision);
        break;
      case 4:
        EXPECT_EQ(other->CurrentRevision().value(), revision);
        break;
      case 5:
        EXPECT_EQ(other->Changes().until(), revision);
        break;
      default:
        EXPECT_EQ(other->revision(), revision);
    }
  }
}

TEST_F(ClusterTest, WithoutAMajorityOnlyLocalReadsWork) {
  options_[0].db.local_reads = true;
  StartAll();
  MustPut(at(0), "k", "v");
  members_[1].reset();
  members_[2].reset();
  EXPECT_EQ(Text(at(0)->Get("k")), "v");
  auto txn =
      std::async(std::launch::async, [&] { return at(0)->Txn({}).status(); });
  auto lease = std::async(std::launch::async,
                          [&] { return at(0)->GetLease(LeaseId(1)).status(); });
  EXPECT_EQ(txn.wait_for(std::chrono::milliseconds(200)),
            std::future_status::timeout);
  EXPECT_EQ(at(0)->Close(), Status::Ok());
  EXPECT_EQ(txn.get().code(), Code::kUnavailable);
  EXPECT_EQ(lease.get().code(), Code::kUnavailable);

  options_[0].db.local_reads = false;
  Start(0);
  Member* const member = at(0);
  EXPECT_EQ(Text(member->NewLocalView().value().Get("k")), "v");
  EXPECT_THAT(member->WaitReady(std::chrono::milliseconds(50)),
              IsError(Code::kDeadlineExceeded, "no leader"));
  EXPECT_EQ(member->leadership().leader, MemberId());
  const std::vector<std::function<Status()>> calls = {
      [&] { return member->Put("k", "w").status(); },
      [&] { return member->Get("k").status(); },
      [&] { return member->NewView().status(); },
      [&] { return member->History("k").status(); },
      [&] { return member->Changes().status(); },
      [&] { return member->GetStats().status(); },
      [&] { return member->Watch({.range = {"k"}}).status(); },
      [&] { return member->ListLeases().status(); },
      [&] { return member->GetLease(LeaseId(1)).status(); },
      [&] { return member->KeepLeaseAlive(LeaseId(1)).status(); },
      [&] { return member->Snapshot(NewDirectory()); },
      [&] { return member->Members().status(); },
      [&] { return member->AddLearner(NewUrl()).status(); }};
  const auto run_all = [&] {
    std::vector<std::future<Status>> results;
    results.reserve(calls.size());
    for (const auto& call : calls) {
      results.push_back(std::async(std::launch::async, call));
    }
    return results;
  };
  const auto began = std::chrono::steady_clock::now();
  for (auto& result : run_all()) {
    EXPECT_EQ(result.get().code(), Code::kUnavailable);
    EXPECT_GE(std::chrono::steady_clock::now() - began, seconds(7));
  }

  // Close ends such calls before their timeout does.
  std::vector<std::future<Status>> waiting = run_all();
  EXPECT_EQ(waiting[0].wait_for(std::chrono::milliseconds(200)),
            std::future_status::timeout);
  EXPECT_EQ(member->Close(), Status::Ok());
  for (auto& result : waiting) {
    EXPECT_EQ(result.get(), UnavailableError("etcdserver: server stopped"));
  }
}

TEST_F(ClusterTest, WatchesAndLeasesSurviveTheLeadersDiskFailure) {
  FakeEnv disk;
  options_[0].db.env = &disk;  // and no on_fatal
  options_[0].db.btree.initial_mmap_bytes = 1 << 20;
  options_[0].client_url = NewUrl();
  StartAll();
  MakeLeader(0);
  const LeaseId lease = at(1)->GrantLease(600).value();
  const auto watch = at(1)->Watch({.range = {"k", "l"}}).value();
  const auto doomed = at(0)->Watch({.range = {"other"}}).value();
  ASSERT_TRUE(at(2)->Put({.key = "k1", .value = "v", .lease = lease}).ok());
  const uint64_t term = at(1)->leadership().term;
  ASSERT_TRUE(Eventually(
      [&] { return at(1)->GetLease(lease).value().left <= seconds(595); }));

  disk.Inject({.operation = DiskOperation::kSync, .count = UINT64_MAX});
  ASSERT_TRUE(Eventually([&] { return !at(0)->Put("x", "v").ok(); }));
  ASSERT_TRUE(Eventually([&] { return !Listens(urls_[0]); }));
  EXPECT_FALSE(Listens(options_[0].client_url));
  const auto failure = IsError(Code::kDataLoss, "injected");
  EXPECT_THAT(at(0)->Get("k1").status(), failure);
  EXPECT_THAT(at(0)->WaitReady(kPatience), failure);
  EXPECT_THAT(doomed->Next(kPatience).status(), failure);
  EXPECT_FALSE(at(0)->closed());

  const size_t leader = Leader();
  Ready(3 - leader);
  const LeaseStatus status = at(3 - leader)->GetLease(lease).value();
  EXPECT_GT(status.left, seconds(595));
  EXPECT_EQ(status.left % seconds(1), Duration::zero());
  EXPECT_THAT(status.keys, ElementsAre("k1"));
  EXPECT_GT(at(leader)->leadership().term, term);
  EXPECT_EQ(at(3 - leader)->KeepLeaseAlive(lease).value(), 600);
  const LeaseId brief = at(2)->GrantLease(4).value();
  ASSERT_TRUE(at(2)->Put({.key = "k2", .value = "v", .lease = brief}).ok());
  EXPECT_THAT(at(leader)->ListLeases().value(), ElementsAre(brief, lease));
  EXPECT_EQ(NextKeys(watch.get(), 3), "k1 k2 k2 ");
  members_[0].reset();
}

TEST_F(ClusterTest, TheLeadershipCallbackMayUseTheMember) {
  std::mutex mutex;
  std::vector<Leadership> seen;
  std::atomic<int> running = 0;
  for (MemberOptions& options : options_) options.election_timeout = seconds(3);
  options_[0].on_leadership = [&](Member& member, const Leadership& now) {
    EXPECT_EQ(++running, 1);
    if (now.is_self && !member.closed()) {
      EXPECT_EQ(now.leader, member.id());
      EXPECT_EQ(member.Close().code(), Code::kFailedPrecondition);
      member.Put("leader", "a").status().IgnoreError();
    }
    const std::lock_guard lock(mutex);
    seen.push_back(now);
    --running;
  };
  const auto reports = [&](size_t index) {
    return Eventually([&] {
      const std::lock_guard lock(mutex);
      return !seen.empty() && seen.back().leader == at(index)->id();
    });
  };
  StartAll();
  MakeLeader(1);
  EXPECT_TRUE(reports(1));
  EXPECT_EQ(at(0)->MoveLeader(at(2)->id()).code(), Code::kFailedPrecondition);
  MakeLeader(0);
  EXPECT_TRUE(reports(0));
  EXPECT_EQ(Text(at(2)->Get("leader")), "a");

  // Close transfers leadership, so no election timeout passes.
  EXPECT_EQ(at(0)->Close(), Status::Ok());
  const size_t count = seen.size();
  EXPECT_TRUE(at(1)->leadership().is_self || at(2)->leadership().is_self);
  MustPut(at(1), "k", "v");
  EXPECT_EQ(seen.size(), count);
  for (size_t i = 1; i < count; ++i) EXPECT_NE(seen[i], seen[i - 1]);
}

TEST_F(ClusterTest, ViewsAndWatchesSurviveASnapshotFromTheLeader) {
  RecordingLogger logger;
  options_[2].db.logger = &logger;
  for (MemberOptions& options : options_) options.snapshot_count = 5;
  StartAll();
  const Revision first = MustPut(at(2), "k", "old");
  members_[2].reset();
  std::string keys;
  for (int i = 0; i < 40; ++i) {
    const std::string key = std::string("k").append(std::to_string(i));
    MustPut(at(0), key, "v");
    keys += key + " ";
  }
  MustPut(at(0), "k", "new");
  members_[0].reset();
  members_[1].reset();

  Start(2);
  const ReadView view = at(2)->NewLocalView().value();
  const auto watch =
      at(2)->Watch({.range = {"k", "l"}, .start = first + 1}).value();
  Start(0);
  Start(1);
  Ready(2);
  EXPECT_GT(logger.Count("applied snapshot"), 0);
  EXPECT_EQ(NextKeys(watch.get(), 41), keys + "k ");
  EXPECT_EQ(at(2)->History("k").value().size(), 2u);
  EXPECT_EQ(at(2)->GetStats().value().keys, 41);
  EXPECT_EQ(at(2)->Compact(MustPut(at(2), "k", "newer")), Status::Ok());
  EXPECT_EQ(Text(at(0)->Get("k", first)), "OutOfRange");
  EXPECT_EQ(Text(view.Get("k")), "old");
  members_[2].reset();
  EXPECT_EQ(Text(view.Get("k")), "Unavailable");
}

TEST_F(ClusterTest, HistoryIsCompactedAutomatically) {
  for (MemberOptions& options : options_) {
    options.db.auto_compaction.keep_revisions = 2;
  }
  StartAll();
  Revision last;
  for (int i = 0; i < 10; ++i) last = MustPut(at(0), "k", "v");
  EXPECT_TRUE(Eventually(
      [&] { return at(1)->GetStats().value().oldest_revision == last - 2; }));
}

TEST_F(ClusterTest, CloseDoesNotWaitForAnAutomaticCompaction) {
  // The leader steps down after 3 s or more, and a proposal fails after 11 s.
  for (MemberOptions& options : options_) options.election_timeout = seconds(3);
  options_[0].db.auto_compaction.keep_age = seconds(1);
  StartAll();
  MakeLeader(0);
  MustPut(at(0), "k", "v");
  members_[1].reset();
  members_[2].reset();
  std::this_thread::sleep_for(
      std::chrono::milliseconds(1500));  // now it is due
  const auto began = std::chrono::steady_clock::now();
  EXPECT_EQ(at(0)->Close(), Status::Ok());
  EXPECT_LT(std::chrono::steady_clock::now() - began, seconds(8));
}

TEST_F(ClusterTest, WritesWorkAgainOnceTheStoreIsBelowItsQuota) {
  options_[1].db.quota_bytes = 1 << 20;
  StartAll();
  const std::string value(200 << 10, 'v');
  // The other members have space, so only b's alarm can refuse this.
  ASSERT_TRUE(Eventually([&] {
    return at(0)->Put("k", value).status().code() == Code::kResourceExhausted;
  }));
  EXPECT_EQ(at(0)->Compact(at(0)->Delete("k").value().revision), Status::Ok());
  EXPECT_TRUE(Eventually([&] { return at(0)->Put("k", "v").ok(); }));
}

}  // namespace
}  // namespace strata::member_test
