// strata::RaftGroup with real threads, files and sockets. group_test.py runs it
// in a private network.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <stdexcept>

#include "base/check.h"
#include "base/env.h"
#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "strata/raft.h"
#include "tests/harness/eventually.h"

namespace strata {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

// Blocks the threads that pass it while it is closed.
class Turnstile {
 public:
  void Set(bool is_open) {
    is_open_ = is_open;
    is_open_.notify_all();
  }
  void Pass() {
    ++waiting;
    is_open_.wait(false);
    --waiting;
  }
  std::atomic<int> waiting = 0;

 private:
  std::atomic<bool> is_open_ = true;
};

// The state is the number of commands.
struct Tally final : StateMachine {
  std::string Apply(uint64_t, std::string_view command) override {
    applies.Pass();
    if (command == throws_at) throw std::runtime_error("cannot apply that");
    return std::to_string(++count);
  }
  Saver Snapshot() override {
    return [this, copy = count.load()](std::ostream& out) {
      saves.Pass();
      out << copy;
      return Status::Ok();
    };
  }
  Status Restore(std::istream& in) override {
    uint64_t saved = 0;
    in >> saved;
    count = saved;
    ++restores;
    return Status::Ok();
  }

  std::string throws_at = "nothing";
  Turnstile applies;
  Turnstile saves;
  std::atomic<uint64_t> count = 0;
  std::atomic<int> restores = 0;
};

class GroupTest : public testing::Test {
 protected:
  struct Process {
    ~Process() {
      tally.applies.Set(true);
      tally.saves.Set(true);
    }
    RecordingLogger logger;
    Tally tally;
    std::unique_ptr<RaftGroup> group;
  };

  static std::string NewAddress() {
    static int port = 20000;
    return "127.0.0.1:" + std::to_string(++port);
  }
  static std::string Folder() { return std::getenv("GROUP_TEST_DIR"); }
  std::string Directory(const std::string& name) const {
    return Folder() + "/" + std::to_string(test_) + name;
  }
  void UseTls(const std::string& pair) {
    options_.cert_file = Folder() + "/" + pair + ".pem";
    options_.key_file = Folder() + "/" + pair + ".key";
    options_.ca_file = Folder() + "/ours/ca.pem";
  }

  Status TryStart(const std::string& name, bool joins = false) {
    processes_.erase(name);
    Process& process = processes_[name];
    RaftGroupOptions options = options_;
    options.name = name;
    options.join = joins;
    options.logger = &process.logger;
    if (name == "b") process.tally.throws_at = "b throws";
    ASSIGN_OR_RETURN(process.group, RaftGroup::Start(Directory(name), options,
                                                     &process.tally));
    return Status::Ok();
  }
  void Start(const std::string& name, bool joins = false) {
    CHECK_OK(TryStart(name, joins));
  }
  void Found(const std::vector<std::string>& names) {
    for (const std::string& name : names) options_.peers[name] = NewAddress();
    for (const std::string& name : names) Start(name);
    // A test's own request_timeout may be shorter than the first election.
    for (const std::string& name : names)
      CHECK(Eventually([&] { return At(name)->ReadBarrier().ok(); }));
  }
  void Grow(const std::string& through, const std::string& name) {
    options_.peers.try_emplace(name, NewAddress());
    Start(name, /*joins=*/true);
    CHECK_OK(At(through)->AddMember(name, options_.peers[name]));
    CHECK_OK(At(through)->PromoteMember(name));
  }
  void Lose(const std::string& name) {
    processes_.erase(name);
    CHECK_OK(Env::Posix()->RemoveAll(Directory(name)));
  }

  RaftGroup* At(const std::string& name) {
    return processes_.at(name).group.get();
  }
  Tally& TallyOf(const std::string& name) { return processes_.at(name).tally; }
  uint64_t Count(const std::string& name) {
    CHECK_OK(At(name)->ReadBarrier());
    return TallyOf(name).count;
  }
  void Propose(const std::string& name, int count) {
    while (count-- > 0) CHECK_OK(At(name)->Propose(std::string(100, 'a')));
  }
  Status AwaitError(const std::string& name) {
    EXPECT_TRUE(Eventually([&] { return !At(name)->GetStatus().error.ok(); }));
    return At(name)->GetStatus().error;
  }

  static inline int tests_ = 0;
  const int test_ = ++tests_;
  RaftGroupOptions options_ = {.request_timeout = 30s, .snapshot_bytes = 5000};
  std::map<std::string, Process> processes_;
};

TEST_F(GroupTest, ThePortServesNoWebPage) {
  Found({"a"});
  const std::string probe =
      "curl --silent --fail --noproxy '*' --output /dev/null http://" +
      options_.peers["a"] + "/raft/probing";
  // NOLINTBEGIN(concurrency-mt-unsafe)
  EXPECT_EQ(std::system(probe.c_str()), 0);
  EXPECT_NE(std::system((probe + " -H 'Origin: http://a.test'").c_str()), 0);
  // NOLINTEND(concurrency-mt-unsafe)
}

TEST_F(GroupTest, EveryMemberProposesAndReadsOverTls) {
  UseTls("ours/member");
  Found({"a", "b", "c"});
  uint64_t count = 0;
  for (const char* const name : {"a", "b", "c"})
    EXPECT_EQ(At(name)->Propose("").value(), std::to_string(++count));
  ASSERT_TRUE(
      At("c")->Propose(std::string(RaftGroup::kMaxCommandBytes, 'a')).ok());
  for (const char* const name : {"a", "b", "c"}) EXPECT_EQ(Count(name), 4u);

  options_.request_timeout = 2s;
  for (const char* const pair : {"theirs/member", "ours/client"}) {
    UseTls(pair);
    Start("c");
    EXPECT_EQ(At("c")->Propose("").status().reason(), Reason::kNoLeader);
    EXPECT_EQ(Count("a"), 4u);
  }
}

TEST_F(GroupTest, OneMemberGrowsThroughASnapshotAndIsRemoved) {
  Found({"a"});
  Propose("a", 200);
  Grow("a", "b");
  Grow("b", "c");
  EXPECT_EQ(Count("c"), 200u);
  EXPECT_EQ(TallyOf("c").restores, 1);
  ASSERT_EQ(At("c")->RemoveMember("a"), Status::Ok());
  EXPECT_EQ(AwaitError("a").reason(), Reason::kMemberRemoved);
  Propose("c", 1);
  EXPECT_EQ(At("b")->AddMember("a", NewAddress()).reason(),
            Reason::kMemberExists);
  options_.peers = {{"b", options_.peers["b"]}};
  EXPECT_THAT(TryStart("b", /*joins=*/false).message(),
              HasSubstr("names only this member"));
  Start("b", /*joins=*/true);
  EXPECT_EQ(Count("b"), 201u);
  EXPECT_EQ(At("b")->GetStatus().members.size(), 2u);
}

TEST_F(GroupTest, CommandsInFlightOutlastChangesOfTheLeader) {
  std::mutex mutex;
  std::set<std::string> leaders;
  options_.on_leader = [&](const std::string& leader) {
    const std::lock_guard lock(mutex);
    leaders.insert(leader);
  };
  options_.snapshot_bytes = 1 << 30;
  Found({"a", "b", "c"});
  std::atomic<uint64_t> done = 0;
  for (const char* const to : {"a", "b", "c", "a"}) {
    for (int i = 0; i < 300; ++i) {
      ASSERT_EQ(At(std::string(1, "abc"[i % 3]))
                    ->Propose("",
                              [&](auto result) {
                                EXPECT_EQ(result.status(), Status::Ok());
                                ++done;
                              }),
                Status::Ok());
    }
    ASSERT_EQ(At("b")->TransferLeadership(to), Status::Ok());
  }
  ASSERT_TRUE(Eventually([&] { return done == 1200; }));
  EXPECT_EQ(Count("c"), 1200u);
  processes_.clear();
  EXPECT_THAT(leaders, testing::IsSupersetOf({"a", "b", "c"}));
}

TEST_F(GroupTest, ALostDirectoryCannotComeBackUnderItsName) {
  Found({"a", "b", "c"});
  Propose("c", 3);
  for (const bool joins : {false, true}) {
    Lose("c");
    Start("c", joins);
    EXPECT_EQ(AwaitError("c").reason(), Reason::kForeignHistory);
    EXPECT_EQ(TallyOf("c").count, 0u);
  }
  processes_.erase("c");
  ASSERT_EQ(At("a")->RemoveMember("c"), Status::Ok());
  options_.peers["d"] = options_.peers.extract("c").mapped();
  Grow("a", "d");
  EXPECT_EQ(Count("d"), 3u);
}

TEST_F(GroupTest, TheFounderOfAGrownGroupMustListTheOthers) {
  Found({"a"});
  Grow("a", "b");
  Propose("a", 1);
  const auto both = std::exchange(options_.peers, {{"a", options_.peers["a"]}});
  EXPECT_THAT(TryStart("a", /*joins=*/false).message(),
              HasSubstr("names only this member"));
  options_.peers = both;
  Start("a");
  ASSERT_EQ(At("a")->RemoveMember("b"), Status::Ok());
  Propose("a", 1);
  options_.peers.erase("b");
  Start("a");
  EXPECT_EQ(Count("a"), 2u);
}

TEST_F(GroupTest, ASoleFounderThatLostItsDirectoryStops) {
  Found({"a"});
  Grow("a", "b");
  Lose("a");
  options_.peers.erase("b");
  Start("a");
  EXPECT_EQ(AwaitError("a").reason(), Reason::kForeignHistory);
  EXPECT_EQ(At("a")->Propose("").status().code(), Code::kUnavailable);
}

TEST_F(GroupTest, AnErrorSaysWhetherTheCommandMayBeApplied) {
  options_.peers = {{"a", NewAddress()}, {"b", NewAddress()}};
  options_.request_timeout = 200ms;
  Start("a");
  const Status alone = At("a")->Propose("").status();
  EXPECT_EQ(alone.code(), Code::kUnavailable);
  EXPECT_THAT(alone.message(), HasSubstr("\"b\" at 127.0.0.1"));
  options_.request_timeout = 30s;
  Start("a");
  Start("b");
  ASSERT_EQ(At("a")->TransferLeadership("a"), Status::Ok());
  TallyOf("a").applies.Set(false);
  std::promise<Status> second;
  ASSERT_TRUE(At("a")->Propose("", [](auto) {}).ok());
  ASSERT_TRUE(
      At("a")
          ->Propose("", [&](auto got) { second.set_value(got.status()); })
          .ok());
  ASSERT_TRUE(Eventually([&] { return TallyOf("b").count == 2; }));
  auto stopped = std::async([&] { return At("a")->Stop(); });
  AwaitError("a").IgnoreError();
  EXPECT_EQ(At("a")->Propose("").status().code(), Code::kUnavailable);
  TallyOf("a").applies.Set(true);
  EXPECT_EQ(second.get_future().get().code(), Code::kUnknown);
  EXPECT_EQ(stopped.get(), Status::Ok());
}

TEST_F(GroupTest, AStuckApplyFillsTheQueueAndLosesNothing) {
  options_.snapshot_bytes = 1 << 30;
  Found({"a", "b", "c"});
  TallyOf("a").applies.Set(false);
  std::atomic<uint64_t> done = 0;
  uint64_t accepted = 0;
  const auto count = [&](auto result) { done += result.ok() ? 1 : 0; };
  Status refusal;
  while ((refusal = At("a")->Propose(std::string(8000, 'a'), count)).ok())
    ++accepted;
  EXPECT_EQ(refusal.code(), Code::kResourceExhausted);
  // The limit is 4,096 waiting calls. A few more are accepted, because the
  // commands of the log entry that is being applied no longer count as waiting.
  EXPECT_GE(accepted, 4096u);
  EXPECT_LE(accepted, 4096u + 6);
  TallyOf("a").applies.Set(true);
  EXPECT_TRUE(Eventually([&] { return done == accepted; }));
}

TEST_F(GroupTest, AProposerThatWaitsForAHangingDiskHoldsUpNoCallback) {
  Turnstile syncs;
  FakeEnv disk;
  disk.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kSync &&
        access.path.ends_with(".wal")) {
      syncs.Pass();
    }
  });
  for (const char* const name : {"a", "b", "c"})
    options_.peers[name] = NewAddress();
  Start("b");
  Start("c");
  std::atomic<bool> leads = false;
  options_.on_leader = [&](const std::string& name) { leads = name == "a"; };
  options_.env = &disk;
  Start("a");
  ASSERT_EQ(At("a")->TransferLeadership("a"), Status::Ok());
  Propose("a", 1);
  ASSERT_TRUE(Eventually([&] { return leads.load(); }));

  syncs.Set(false);
  auto proposed = std::async([&] { return At("a")->Propose(""); });
  EXPECT_TRUE(Eventually([&] { return syncs.waiting == 1; }));
  EXPECT_TRUE(Eventually([&] { return !leads; }));
  syncs.Set(true);
  EXPECT_EQ(proposed.get().value(), "2");
  processes_.clear();
}

TEST_F(GroupTest, AnIdleMemberStopsWhenItsDirectoryIsDeleted) {
  Found({"a"});
  Propose("a", 1);
  ASSERT_EQ(Env::Posix()->RemoveAll(Directory("a")), Status::Ok());
  EXPECT_TRUE(Eventually([&] { return !At("a")->GetStatus().error.ok(); }));
  EXPECT_THAT(At("a")->Propose("").ToString(), HasSubstr("was deleted"));
}

TEST_F(GroupTest, ASlowSnapshotStopsNoApplyAndTruncatesTheLog) {
  Found({"a"});
  TallyOf("a").saves.Set(false);
  Propose("a", 100);
  ASSERT_TRUE(Eventually([&] { return TallyOf("a").saves.waiting == 1; }));
  Propose("a", 100);
  EXPECT_EQ(At("a")->GetStatus().snapshot_index, 0u);
  TallyOf("a").saves.Set(true);
  const auto files = [&](const char* folder) {
    return Env::Posix()->List(Directory("a") + folder).value();
  };
  const std::string first =
      Directory("a") + "/wal/0000000000000000-0000000000000000.wal";
  ASSERT_TRUE(Env::Posix()->Exists(first));
  ASSERT_TRUE(Eventually([&] {
    CHECK_OK(At("a")->Propose(std::string(30'000, 'a')));
    return !Env::Posix()->Exists(first);
  }));
  const uint64_t count = Count("a");
  EXPECT_TRUE(Eventually([&] { return files("/snap").size() == 2; }));
  Start("a");
  EXPECT_EQ(Count("a"), count);

  processes_.clear();
  for (const std::string& name : files("/snap")) {
    if (!name.ends_with(".snap.db")) continue;
    const std::string path = Directory("a") + "/snap/" + name;
    CHECK_OK(Env::Posix()
                 ->Open(path, OpenMode::kReadWrite)
                 .value()
                 ->WriteAt(30, "x"));
  }
  EXPECT_THAT(TryStart("a").ToString(),
              HasSubstr(".snap.db offset 28: checksum"));
}

TEST_F(GroupTest, DamageBeforeASnapshotsRecordIsBlamedOnTheLog) {
  Found({"a"});
  Propose("a", 200);
  ASSERT_TRUE(
      Eventually([&] { return At("a")->GetStatus().snapshot_index > 100; }));
  processes_.clear();
  const std::string path =
      Directory("a") + "/wal/0000000000000000-0000000000000000.wal";
  CHECK_OK(Env::Posix()
               ->Open(path, OpenMode::kReadWrite)
               .value()
               ->WriteAt(8000, "damaged"));
  const Status status = TryStart("a");
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_THAT(status.message(), HasSubstr(".wal offset "));
  EXPECT_THAT(status.message(), HasSubstr("a new name"));
}

TEST_F(GroupTest, AMemberWarnsIfItHasMoved) {
  Found({"a"});
  options_.peers["a"] = NewAddress();
  Start("a");
  EXPECT_EQ(Count("a"), 0u);
  EXPECT_EQ(processes_.at("a").logger.Count("at another address"), 1);
}

TEST_F(GroupTest, AMemberWithAMistypedAddressIsNotPromoted) {
  options_.request_timeout = 3s;
  Found({"a"});
  const std::string mistyped = NewAddress();
  ASSERT_EQ(At("a")->AddMember("b", mistyped), Status::Ok());
  options_.peers["b"] = NewAddress();
  Start("b", /*joins=*/true);
  EXPECT_THAT(At("a")->PromoteMember("b").message(),
              HasSubstr("does not respond at " + mistyped));
}

TEST_F(GroupTest, AFounderThatListsOnlyItselfIsNamed) {
  options_.request_timeout = 200ms;
  Found({"b"});
  options_.peers["a"] = NewAddress();
  Start("a");
  EXPECT_TRUE(Eventually([&] {
    return At("a")->ReadBarrier().message().find(
               "\"b\" at " + options_.peers["b"] + " already has a group") !=
           std::string::npos;
  }));
}

TEST_F(GroupTest, ATimeoutNamesTheFullDiskOfItsMember) {
  FakeEnv disk;
  options_.env = &disk;
  options_.request_timeout = 2s;
  Found({"a"});
  disk.SetCapacity(disk.UsedBytes());
  EXPECT_THAT(At("a")->Propose(std::string(1 << 20, 'a')).ToString(),
              HasSubstr("its disk is full"));
  processes_.clear();
}

TEST_F(GroupTest, AFollowerForwardsMoreThanTheTransportQueues) {
  options_.snapshot_bytes = 1 << 30;
  Found({"a", "b"});
  ASSERT_EQ(At("a")->TransferLeadership("a"), Status::Ok());
  std::atomic<int> done = 0;
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(At("b")
                    ->Propose(std::string(i == 20 ? 16 << 20 : 1 << 20, 'a'),
                              [&](auto result) {
                                EXPECT_EQ(result.status(), Status::Ok());
                                ++done;
                              })
                    .ok());
  }
  EXPECT_TRUE(Eventually([&] { return done == 30; }));
  processes_.clear();
}

TEST_F(GroupTest, ConcurrentRemovalsLeaveAMajorityRunning) {
  options_.request_timeout = 5s;
  Found({"a", "b", "c", "d"});
  ASSERT_EQ(At("a")->TransferLeadership("a"), Status::Ok());
  Grow("a", "e");
  // A member whose state machine has thrown counts as down, although its
  // process is still running.
  TallyOf("e").throws_at = "e throws";
  ASSERT_TRUE(At("a")->Propose("e throws").ok());
  AwaitError("e").IgnoreError();
  ASSERT_EQ(At("a")->RemoveMember("d"), Status::Ok());
  auto first = std::async([&] { return At("a")->RemoveMember("b"); });
  const Status second = At("a")->RemoveMember("c");
  EXPECT_NE(first.get().ok(), second.ok());
  EXPECT_TRUE(At("a")->Propose("").ok());
}

TEST_F(GroupTest, AnExceptionStopsOnlyItsMember) {
  Found({"a", "b", "c"});
  ASSERT_EQ(At("b")->TransferLeadership("b"), Status::Ok());
  const Status thrown = At("b")->Propose("b throws").status();
  EXPECT_EQ(thrown.code(), Code::kUnknown);
  EXPECT_THAT(thrown.message(), HasSubstr("cannot apply that"));
  EXPECT_THAT(At("b")->GetStatus().error.message(), HasSubstr("Apply"));
  EXPECT_EQ(At("b")->ReadBarrier().code(), Code::kUnavailable);
  EXPECT_EQ(At("a")->Propose("").value(), "2");
}

TEST_F(GroupTest, MistakesAreRefused) {
  EXPECT_THAT(TryStart("a").ToString(), HasSubstr("lacks the address"));
  options_.peers["a"] = "http://127.0.0.1:1";
  EXPECT_THAT(TryStart("a").ToString(), HasSubstr("is not an address"));
  options_.request_timeout = 3s;
  Found({"a"});
  RaftGroup* const group = At("a");
  std::promise<Status> inner;
  ASSERT_TRUE(
      group->ReadBarrier([&](auto) { inner.set_value(group->ReadBarrier()); })
          .ok());
  EXPECT_THAT(inner.get_future().get().message(), HasSubstr("must not wait"));
  EXPECT_EQ(group->Propose(std::string(RaftGroup::kMaxCommandBytes + 1, 'a'))
                .status()
                .reason(),
            Reason::kRequestTooLarge);
  EXPECT_THAT(group->RemoveMember("a").message(), HasSubstr("last voter"));
  EXPECT_EQ(group->RemoveMember("b").reason(), Reason::kMemberNotFound);
  ASSERT_EQ(group->AddMember("b", NewAddress()), Status::Ok());
  EXPECT_EQ(group->PromoteMember("b").reason(), Reason::kLearnerNotReady);
  EXPECT_EQ(group->TransferLeadership("b").reason(),
            Reason::kBadLeaderTransferee);

  Tally other;
  options_.name = "b";
  options_.peers["b"] = NewAddress();
  EXPECT_EQ(
      RaftGroup::Start(Directory("a"), options_, &other).status().reason(),
      Reason::kLockHeld);
  processes_.clear();
  EXPECT_THAT(RaftGroup::Start(Directory("a"), options_, &other).ToString(),
              HasSubstr("belongs to the member \"a\""));
  CHECK_OK(Env::Posix()->RemoveAll(Directory("a") + "/wal"));
  EXPECT_EQ(TryStart("a").code(), Code::kDataLoss);
}

}  // namespace
}  // namespace strata
