#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/testing/sim_loop.h"
#include "library/client/watcher.h"
#include "node/proto/rpc.pb.h"
#include "rpc/channel/renewals.h"
#include "rpc/channel/watches.h"

// Tests watches and lease renewals against a scripted member.
namespace strata::client {
namespace {

using etcdserverpb::WatchResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;
using Lines = std::vector<std::string>;

constexpr char kInvalidToken[] = "etcdserver: invalid auth token";

// The member's end of a stream.
struct Peer {
  void Send(const google::protobuf::MessageLite& message) const {
    ASSERT_TRUE(open);
    reader->OnMessage(message.SerializeAsString());
  }
  // The requests since the last call.
  template <typename Request>
  std::vector<Request> Take() {
    std::vector<Request> requests;
    for (const std::string& bytes : std::exchange(written, {})) {
      EXPECT_TRUE(requests.emplace_back().ParseFromString(bytes));
    }
    return requests;
  }

  std::string token;
  std::shared_ptr<StreamReader> reader;
  Lines written;
  bool open = true;
};

class StreamsTest : public testing::Test, public Channel {
 protected:
  std::unique_ptr<Stream> Open(std::string_view, const CallSettings& settings,
                               std::shared_ptr<StreamReader> reader) override {
    Peer* const peer = peers_.emplace_back(std::make_unique<Peer>()).get();
    peer->token = settings.token;
    peer->reader = std::move(reader);
    return std::make_unique<PeerStream>(peer);
  }
  void Call(std::string_view, std::string, const CallSettings&,
            Done done) override {
    calls_.push_back(std::move(done));
  }
  Lines endpoints() const override { return endpoints_; }
  Status SetEndpoints(const Lines& endpoints) override {
    endpoints_ = endpoints;
    return Status::Ok();
  }
  bool DropToken() override {
    ++dropped_tokens_;
    return has_user_;
  }
  void Shutdown() override {}
  Loop* loop() override { return loop_.get(); }

  Peer& last() { return *peers_.back(); }
  // Lets any backoff pass.
  void Wait() { world_.RunFor(milliseconds(300)); }
  void Break(const Status& why) {
    last().reader->OnEnd(ReceivedError(why.code(), why.message()));
    Wait();
  }
  Lines Seen() { return std::exchange(seen_, {}); }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("channel");
  std::vector<std::unique_ptr<Peer>> peers_;  // of all streams so far
  std::vector<Done> calls_;
  Lines endpoints_ = {"one"};
  bool has_user_ = true;
  int dropped_tokens_ = 0;
  Lines seen_;

 private:
  struct PeerStream : Stream {
    explicit PeerStream(Peer* p) : peer(p) {}
    ~PeerStream() override { peer->open = false; }
    bool Writable() const override { return true; }
    void Write(std::string message) override {
      peer->written.push_back(std::move(message));
    }
    void EndWrites() override {}
    void ReadMore() override {}

    Peer* const peer;
  };
};

WatchResponse At(int64_t revision, int64_t id = 0) {
  WatchResponse response;
  response.mutable_header()->set_revision(revision);
  response.set_watch_id(id);
  return response;
}

WatchResponse Created(int64_t revision, int64_t id = 0) {
  WatchResponse response = At(revision, id);
  response.set_created(true);
  return response;
}

WatchResponse Refused(const std::string& reason) {
  WatchResponse response = Created(1, -1);
  response.set_canceled(true);
  response.set_cancel_reason(reason);
  return response;
}

// From a member that is far ahead of them.
WatchResponse Events(const std::vector<int64_t>& revisions, int64_t id = 0) {
  WatchResponse response = At(1000, id);
  for (const int64_t revision : revisions) {
    response.add_events()->mutable_kv()->set_mod_revision(revision);
  }
  return response;
}

class WatchesTest : public StreamsTest {
 protected:
  // Logs "k@5" for an event, "k synced 7" or "k: error".
  Watches::Id Watch(const std::string& key) {
    return watches_.Add({.key = key}, [this, key](const WatchUpdate& update) {
      using Kind = WatchUpdate::Kind;
      if (update.kind == Kind::kInterrupted) return true;
      WatchResponse response;
      EXPECT_TRUE(response.ParseFromString(*update.bytes));
      for (const auto& event : response.events()) {
        seen_.push_back(key + "@" + std::to_string(event.kv().mod_revision()));
      }
      if (update.kind == Kind::kSynced) {
        seen_.push_back(key + " synced " +
                        std::to_string(response.header().revision()));
      }
      if (response.canceled()) {
        seen_.push_back(key + ": " + update.status.message());
      }
      return true;
    });
  }

  // "k from 5" or "cancel 0" for each request on the latest stream.
  Lines Requests() {
    Lines lines;
    for (const auto& request : last().Take<etcdserverpb::WatchRequest>()) {
      const auto& create = request.create_request();
      lines.push_back(
          request.has_create_request()
              ? create.key() + " from " +
                    std::to_string(create.start_revision())
              : "cancel " +
                    std::to_string(request.cancel_request().watch_id()));
    }
    return lines;
  }

  void RefuseToken() {
    last().Send(Refused(kInvalidToken));
    Wait();
  }

  Watches watches_{this};
};

TEST_F(WatchesTest, ResumesAfterTheLastEventThroughAnyNumberOfTokens) {
  Watch("k");
  last().Send(Created(4));
  for (int next = 5; next < 55; ++next) {
    Break(UnavailableError("restart"));
    RefuseToken();
    ASSERT_EQ(Requests(), Lines{"k from " + std::to_string(next)});
    last().Send(Created(1000));
    last().Send(Events({next}));
    ASSERT_EQ(Seen(), Lines{"k@" + std::to_string(next)});
  }
  EXPECT_EQ(dropped_tokens_, 50);
}

TEST_F(WatchesTest, EndsIfTheStoreHasGoneBackButNotIfAMemberIsBehind) {
  const auto resume_at = [this](int64_t revision) {
    Break(UnavailableError("restart"));
    last().Send(Created(revision));
  };
  const auto respond = [this](int64_t revision) {
    etcdserverpb::RangeResponse response;
    response.mutable_header()->set_revision(revision);
    calls_.back()(response.SerializeAsString());
  };
  Watch("k");
  last().Send(Created(9));
  resume_at(9);
  EXPECT_EQ(calls_.size(), 0);
  resume_at(5);
  ASSERT_EQ(calls_.size(), 1);
  respond(9);
  EXPECT_EQ(Seen(), Lines());

  resume_at(5);
  calls_.back()(UnavailableError("no leader"));
  Wait();
  ASSERT_EQ(calls_.size(), 3);
  respond(8);
  ASSERT_EQ(seen_.size(), 1);
  EXPECT_TRUE(seen_[0].contains("gone back from revision 9 to 8"));
}

TEST_F(WatchesTest, ALimitEndsOnlyAWatchThatHasNeverRun) {
  const std::string limit = "etcdserver: too many requests";
  Watch("old");
  last().Send(Created(4));
  Break(UnavailableError("restart"));
  Watch("new");
  last().Send(Refused(limit));
  last().Send(Refused(limit));
  Wait();
  EXPECT_EQ(Seen(), Lines{"new: " + limit});
  EXPECT_EQ(Requests(), Lines{"old from 5"});
}

TEST_F(WatchesTest, DropsRepeatedEventsWithoutSkippingOthers) {
  Watch("k");
  last().Send(Created(4));
  last().Send(Events({5, 6}));
  last().Send(Events({6, 7, 7}));
  last().Send(Events({7}));
  last().Send(Events({8}));
  EXPECT_EQ(Seen(), (Lines{"k@5", "k@6", "k@7", "k@7", "k@8"}));
}

TEST_F(WatchesTest, OnlyItsOwnProgressAdvancesAWatch) {
  Watch("k");
  last().Send(Created(4));
  last().Send(At(10));
  last().Send(At(20, /*id=*/-1));
  Break(UnavailableError("restart"));
  EXPECT_EQ(Requests(), Lines{"k from 11"});
}

TEST_F(WatchesTest, ANewTokenLeavesRunningWatchesOnTheirStream) {
  Watch("a");
  Peer& first = last();
  first.Send(Created(4));
  Watch("b");
  Watch("c");
  first.Send(Refused(kInvalidToken));
  first.Send(Refused(kInvalidToken));
  Wait();
  EXPECT_EQ(dropped_tokens_, 1);
  EXPECT_EQ(Requests(), (Lines{"b from 0", "c from 0"}));
  last().Send(Created(4, 0));
  last().Send(Created(4, 1));
  first.Send(Events({5}));
  last().Send(Events({6}, 1));
  EXPECT_EQ(Seen(), (Lines{"a@5", "c@6"}));

  watches_.RequestProgress();
  first.Send(At(7, -1));
  EXPECT_EQ(Seen(), Lines());
  last().Send(At(9, -1));
  EXPECT_EQ(Seen(), (Lines{"a synced 7", "b synced 7", "c synced 7"}));
}

TEST_F(WatchesTest, TheNumberOfStreamsIsBounded) {
  for (int i = 0; i < 40; ++i) {
    Watch("k");
    if (i > 0) RefuseToken();
    const auto creates = static_cast<int>(Requests().size());
    for (int id = 0; id < creates; ++id) last().Send(Created(4, id));
  }
  EXPECT_LE(std::ranges::count_if(peers_,
                                  [](const auto& peer) { return peer->open; }),
            16);
  watches_.RequestProgress();
  for (const auto& peer : peers_) {
    if (peer->open) peer->Send(At(9, -1));
  }
  EXPECT_EQ(Seen().size(), 40);
}

TEST_F(WatchesTest, EndsIfNoTokenIsAccepted) {
  Watch("a");
  for (int i = 0; i < 100 && seen_.empty(); ++i) RefuseToken();
  EXPECT_EQ(Seen(), Lines{std::string("a: ") + kInvalidToken});
  has_user_ = false;
  Watch("b");
  RefuseToken();
  EXPECT_EQ(Seen(), Lines{std::string("b: ") + kInvalidToken});
}

TEST_F(WatchesTest, APermissionDeniedToANewTokenEndsOnlyItsWatch) {
  const WatchResponse denied = Refused("etcdserver: permission denied");
  Watch("secret");
  Watch("k");
  Peer& first = last();
  first.Send(denied);
  first.Send(Created(4));
  Wait();
  EXPECT_EQ(Seen(), Lines());
  last().Send(denied);
  first.Send(Events({5}));
  EXPECT_EQ(Seen(), (Lines{"secret: etcdserver: permission denied", "k@5"}));
  EXPECT_EQ(dropped_tokens_, 1);
}

TEST_F(WatchesTest, AWatchRemovedBeforeItsCreationIsCanceledAfterIt) {
  const Watches::Id early = Watch("a");
  Watch("b");
  Requests();
  watches_.Remove(early);
  last().Send(Created(4, 7));
  last().Send(Events({5}, 7));
  EXPECT_EQ(Requests(), Lines{"cancel 7"});
  EXPECT_EQ(Seen(), Lines());
}

TEST_F(WatchesTest, ALearnerEndsAWatchOnlyIfItIsTheOnlyEndpoint) {
  const Status learner =
      FailedPreconditionError("etcdserver: rpc not supported for learner");
  endpoints_ = {"learner", "voter"};
  Watch("k");
  Break(learner);
  EXPECT_EQ(Seen(), Lines());
  endpoints_ = {"learner"};
  Break(learner);
  EXPECT_EQ(Seen(), Lines{"k: " + learner.message()});
}

TEST_F(WatchesTest, ASlowReaderResumesWithANewTokenEachTime) {
  const auto watcher =
      std::make_shared<Watcher>(WatchSpec{.key = "k"}, nullptr);
  watcher->Attach(&watches_);
  for (int next = 5; next < 15; ++next) {
    RefuseToken();
    if (next > 5) {
      ASSERT_EQ(Requests(), Lines{"k from " + std::to_string(next)});
    }
    last().Send(Created(4));
    WatchResponse large = Events({next});
    large.mutable_events(0)->mutable_kv()->set_value(std::string(2 << 20, 'v'));
    last().Send(large);
    ASSERT_FALSE(last().open);
    if (next == 5) {
      EXPECT_EQ((*watcher->Next({}))->kind, WatchUpdate::Kind::kCreated);
    }
    EXPECT_EQ((*watcher->Next({}))->events.size(), 1);
    ASSERT_TRUE(watcher->TakeWakeUp());
    watcher->Attach(&watches_);
  }
}

class RenewalsTest : public StreamsTest {
 protected:
  // Logs "7 60s" or "7: error".
  Renewals::Done Log(int64_t lease) {
    return [this, lease](const StatusOr<std::string>& response) {
      const StatusOr<int64_t> ttl = RenewedTtl(response);
      seen_.push_back(std::to_string(lease) +
                      (ttl.ok() ? " " + std::to_string(*ttl) + "s"
                                : ": " + ttl.status().message()));
    };
  }
  void Renew(const std::vector<int64_t>& leases) {
    for (const int64_t lease : leases) {
      renewals_.Renew(LeaseId(lease), seconds(30), Log(lease));
    }
    Wait();
  }
  using Ids = std::vector<int64_t>;
  Ids Requests() {
    Ids ids;
    for (const auto& one : last().Take<etcdserverpb::LeaseKeepAliveRequest>()) {
      ids.push_back(one.id());
    }
    return ids;
  }
  void Respond(int64_t lease, int64_t ttl = 60) {
    etcdserverpb::LeaseKeepAliveResponse response;
    response.set_id(lease);
    response.set_ttl(ttl);
    last().Send(response);
    Wait();
  }

  Renewals renewals_{this};
};

TEST_F(RenewalsTest, ConcurrentCallsForALeaseShareARequest) {
  Renew({7, 7, 7, 8});
  EXPECT_EQ(Requests(), (Ids{7, 8}));
  Respond(7);
  Respond(8);
  EXPECT_EQ(Seen(), (Lines{"7 60s", "7 60s", "7 60s", "8 60s"}));
  EXPECT_EQ(peers_.size(), 1);
}

TEST_F(RenewalsTest, AnEarlierRequestDoesNotCountForALaterCall) {
  Renew({7});
  Renew({7, 7});
  EXPECT_EQ(Requests(), Ids{7});
  Respond(7, 60);
  EXPECT_EQ(Requests(), Ids{7});
  Respond(7, 50);
  EXPECT_EQ(Seen(), (Lines{"7 60s", "7 50s", "7 50s"}));
}

TEST_F(RenewalsTest, AForbiddenLeaseHindersNoOther) {
  Renew({6, 7, 8});
  Respond(6);
  Break(Status(Code::kPermissionDenied, "denied"));
  EXPECT_EQ(Requests(), Ids{8});
  Respond(8);
  EXPECT_EQ(Seen(), (Lines{"6 60s", "7: denied", "8 60s"}));
}

TEST_F(RenewalsTest, SurvivesLostMembersAndRefusedTokens) {
  for (const Status& why :
       {UnavailableError("gone"), Status(Code::kUnauthenticated, kInvalidToken),
        InvalidArgumentError("etcdserver: revision of auth store is old"),
        InvalidArgumentError("etcdserver: user name is empty")}) {
    Renew({7});
    Break(why);
    EXPECT_EQ(Requests(), Ids{7});
    Respond(7);
    EXPECT_EQ(Seen(), Lines{"7 60s"}) << why;
  }
  EXPECT_EQ(dropped_tokens_, 3);
}

TEST_F(RenewalsTest, AGivenTokenIsReplacedOnlyByAnotherGivenOne) {
  const Status invalid(Code::kUnauthenticated, kInvalidToken);
  renewals_.SetToken("old");
  Renew({7});
  renewals_.SetToken("new");
  Break(invalid);
  EXPECT_EQ(last().token, "new");
  EXPECT_EQ(Seen(), Lines());
  Break(invalid);
  EXPECT_EQ(Seen(), Lines{std::string("7: ") + kInvalidToken});
  EXPECT_EQ(dropped_tokens_, 0);
}

TEST_F(RenewalsTest, ATimeoutReportsWhyTheLastStreamFailed) {
  Renew({7});
  while (seen_.empty()) Break(UnavailableError("etcdserver: no leader"));
  EXPECT_EQ(Seen(), Lines{"7: etcdserver: no leader"});
}

TEST_F(RenewalsTest, ASilentStreamIsReplacedAfterAGrowingWait) {
  Renew({7});
  world_.RunFor(seconds(2));
  EXPECT_EQ(peers_.size(), 2);
  world_.RunFor(seconds(3));
  EXPECT_EQ(peers_.size(), 2);
  world_.RunFor(seconds(1));
  EXPECT_EQ(peers_.size(), 3);
  EXPECT_EQ(Requests(), Ids{7});
  Respond(7);
  EXPECT_EQ(Seen(), Lines{"7 60s"});
  world_.RunFor(seconds(60));
  EXPECT_TRUE(last().open);
}

TEST_F(RenewalsTest, AShortLeaseOutlastsTwoSilentMembers) {
  endpoints_ = {"follower", "hanging leader", "next leader"};
  const LeaseKeeper keeper(this, LeaseId(7), Log(7));
  Wait();
  Respond(7, /*ttl=*/5);
  ASSERT_TRUE(world_.RunUntil([&] { return peers_.size() == 3; }, seconds(9)));
  Respond(7, /*ttl=*/5);
  EXPECT_EQ(Seen(), (Lines{"7 5s", "7 5s"}));
}

TEST_F(RenewalsTest, AShortLeaseIsRenewedByASlowCluster) {
  endpoints_ = {"a", "b", "c"};
  const LeaseKeeper keeper(this, LeaseId(7), Log(7));
  ASSERT_TRUE(world_.RunUntil([&] { return peers_.size() == 2; }, seconds(9)));
  world_.RunFor(std::chrono::milliseconds(2200));
  EXPECT_EQ(peers_.size(), 2);
}

TEST_F(RenewalsTest, AKeeperRenewsEachThirdOfTheTtlUntilTheLeaseIsGone) {
  const LeaseKeeper keeper(this, LeaseId(7), Log(7));
  Wait();
  EXPECT_EQ(Requests(), Ids{7});
  Respond(7);
  world_.RunFor(seconds(19));
  EXPECT_EQ(Requests(), Ids());
  world_.RunFor(seconds(1));
  EXPECT_EQ(Requests(), Ids{7});
  Respond(7, /*ttl=*/0);
  EXPECT_EQ(Seen(),
            (Lines{"7 60s", "7: etcdserver: requested lease not found"}));
}

TEST_F(RenewalsTest, AKeeperGivesUpWhenTheLeaseMayHaveExpired) {
  const LeaseKeeper keeper(this, LeaseId(7), Log(7));
  Wait();
  Respond(7);
  world_.RunFor(seconds(59));
  EXPECT_EQ(Seen(), Lines{"7 60s"});
  world_.RunFor(seconds(1));
  EXPECT_EQ(Seen(), Lines{"7: no member renewed the lease in time: the member "
                          "does not respond"});
}

}  // namespace
}  // namespace strata::client
