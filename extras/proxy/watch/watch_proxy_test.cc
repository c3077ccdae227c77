#include "extras/proxy/watch/watch_proxy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "base/testing/sim_loop.h"
#include "engine/requests.h"
#include "extras/proxy/testing/fake_cluster.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

constexpr uint64_t kMaxRequestBytes = 1 << 20;
constexpr int64_t kMuch = 1'000'000'000;

// Records the messages to a client, and accepts `room` more.
class Client : public rpc::StreamSink {
 public:
  explicit Client(std::string token) : token_(std::move(token)) {}

  node::Credentials credentials() const override { return {.token = token_}; }
  bool Writable() const override { return room > 0 && !end.has_value(); }
  void Write(rpc::StreamMessage message) override {
    --room;
    WatchResponse response;
    ASSERT_TRUE(response.ParseFromString(message.Flatten()));
    told.push_back(std::move(response));
  }
  void ReadMore() override {}
  void Finish(const Status& status) override { end = status; }

  void Watch(const WatchCreateRequest& request) {
    WatchRequest message;
    *message.mutable_create_request() = request;
    call->OnMessage(message.SerializeAsString());
  }
  void Cancel(int64_t id) {
    WatchRequest message;
    message.mutable_cancel_request()->set_watch_id(id);
    call->OnMessage(message.SerializeAsString());
  }
  void RequestProgress() {
    WatchRequest message;
    message.mutable_progress_request();
    call->OnMessage(message.SerializeAsString());
  }
  void Read(int64_t more) {
    room += more;
    call->OnWritable();
  }

  // The responses received, as "created 0", "0 put k@5" and so on.
  std::vector<std::string> Story() const {
    std::vector<std::string> story;
    for (const WatchResponse& each : told) {
      const std::string id = std::to_string(each.watch_id());
      if (each.created()) story.push_back("created " + id);
      if (each.canceled()) story.push_back("canceled " + id);
      for (const mvccpb::Event& event : each.events()) {
        story.push_back(
            id + (event.type() == mvccpb::Event::PUT ? " put " : " delete ") +
            event.kv().key() + "@" + std::to_string(event.kv().mod_revision()));
      }
    }
    return story;
  }

  int64_t room = kMuch;
  std::vector<WatchResponse> told;
  std::optional<Status> end;
  std::shared_ptr<rpc::StreamHandler> call;

 private:
  const std::string token_;
};

WatchCreateRequest On(const std::string& key, int64_t start = 0) {
  WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(start);
  return request;
}

class WatchProxyTest : public testing::Test {
 protected:
  ~WatchProxyTest() override {
    for (const auto& client : clients_) {
      std::exchange(client->call, nullptr)->OnDone();
    }
    world_.RunUntilIdle();
    EXPECT_EQ(cluster_.streams(), 0);
    EXPECT_EQ(proxy_.counts().shared_watchers, 0);
  }

  std::shared_ptr<Client> NewClient(const std::string& token = "") {
    auto client = std::make_shared<Client>(token);
    client->call = proxy_.Watch().open(client);
    clients_.push_back(client);
    return client;
  }
  void Run() { world_.RunFor(std::chrono::seconds(2)); }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("channel");
  FakeCluster cluster_{loop_.get()};
  Callers callers_;
  WatchProxy proxy_{&cluster_, &callers_, kMaxRequestBytes, Logger::Null()};
  std::vector<std::shared_ptr<Client>> clients_;
};

using Story = std::vector<std::string>;

TEST_F(WatchProxyTest, ManyWatchersOfAKeyAreOneAtTheCluster) {
  for (int i = 0; i < 1000; ++i) NewClient()->Watch(On("k"));
  Run();
  EXPECT_EQ(cluster_.watchers(), 1);
  EXPECT_EQ(cluster_.streams(), 1);
  EXPECT_LT(cluster_.calls(), 10);
  EXPECT_EQ(proxy_.counts().shared_watchers, 999);
  cluster_.Write({"k"}, "v");
  cluster_.Write({"other"}, "v");
  Run();
  for (const auto& client : clients_) {
    ASSERT_EQ(client->Story(), (Story{"created 0", "0 put k@2"}));
  }
  EXPECT_EQ(proxy_.counts().shared_events, 999);
}

TEST_F(WatchProxyTest, ANewcomerIsNotToldWhatWasBefore) {
  const auto first = NewClient();
  first->Watch(On("k"));
  Run();
  cluster_.Write({"k"}, "v");  // in flight when the second one joins
  const auto second = NewClient();
  second->Watch(On("k"));
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(first->Story(), (Story{"created 0", "0 put k@2", "0 put k@3"}));
  EXPECT_EQ(second->Story(), (Story{"created 0", "0 put k@3"}));
}

TEST_F(WatchProxyTest, OneWhoComesForThePastGetsItAndJoinsTheOthers) {
  for (int i = 0; i < 10; ++i) cluster_.Write({"k"}, "v");
  NewClient()->Watch(On("k"));
  Run();
  const auto late = NewClient();
  late->Watch(On("k", /*start=*/9));
  Run();
  EXPECT_EQ(late->Story(),
            (Story{"created 0", "0 put k@9", "0 put k@10", "0 put k@11"}));
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(late->Story().back(), "0 put k@12");
  EXPECT_EQ(cluster_.watchers(), 1);
}

TEST_F(WatchProxyTest, OneWhoReadsSlowlyMissesNothingAndHoldsNobodyUp) {
  const auto slow = NewClient();
  const auto quick = NewClient();
  slow->Watch(On("k"));
  quick->Watch(On("k"));
  Run();
  slow->room = 0;
  const int events = 3 * limits::kProxyKeptBatches;
  for (int i = 0; i < events; ++i) {
    cluster_.Write({"k"}, "v");
    Run();
  }
  EXPECT_EQ(quick->told.size(), events + 1);
  EXPECT_EQ(slow->told.size(), 1);
  slow->Read(kMuch);
  Run();
  EXPECT_EQ(slow->Story(), quick->Story());
}

TEST_F(WatchProxyTest, ALostMemberIsNotNoticed) {
  const auto client = NewClient();
  client->Watch(On("k"));
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  cluster_.Break(UnavailableError("gone"));
  cluster_.Write({"k"}, "v");
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(client->Story(),
            (Story{"created 0", "0 put k@2", "0 put k@3", "0 put k@4"}));
  EXPECT_EQ(client->end, std::nullopt);
}

TEST_F(WatchProxyTest, ACompactionEndsThoseWhoNeedWhatItTook) {
  for (int i = 0; i < 10; ++i) cluster_.Write({"k"}, "v");
  cluster_.Compact(8);
  const auto client = NewClient();
  client->Watch(On("k", /*start=*/5));
  client->Watch(On("k", /*start=*/11));
  Run();
  EXPECT_EQ(client->Story(),
            (Story{"created 0", "created 1", "canceled 0", "1 put k@11"}));
  EXPECT_EQ(client->told[2].compact_revision(), 8);
}

TEST_F(WatchProxyTest, UsersDoNotShare) {
  callers_.LoggedIn("ann", "a1");
  callers_.LoggedIn("ann", "a2");
  callers_.LoggedIn("bob", "b1");
  for (const char* token : {"a1", "a2", "b1"}) NewClient(token)->Watch(On("k"));
  Run();
  EXPECT_EQ(cluster_.streams(), 2);
  EXPECT_EQ(cluster_.watchers(), 2);
}

TEST_F(WatchProxyTest, ATokenThatIsNoLongerGoodLetsNobodyIn) {
  callers_.LoggedIn("ann", "old");
  callers_.LoggedIn("ann", "new");
  NewClient("new")->Watch(On("k"));
  Run();
  cluster_.Refuse("old");
  const auto client = NewClient("old");
  client->Watch(On("k"));
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(client->Story(), (Story{"created -1", "canceled -1"}));
}

TEST_F(WatchProxyTest, ALostMemberIsReplacedWithAGoodToken) {
  callers_.LoggedIn("ann", "old");
  callers_.LoggedIn("ann", "new");
  const auto first = NewClient("old");
  first->Watch(On("k"));
  Run();
  cluster_.Refuse("old");
  const auto second = NewClient("new");
  second->Watch(On("k"));
  Run();
  cluster_.Break(UnavailableError("gone"));
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(first->Story(), (Story{"created 0", "0 put k@2"}));
  cluster_.Refuse("new");
  cluster_.Break(UnavailableError("gone"));
  Run();
  // The clients have to log in and watch again.
  ASSERT_TRUE(second->end.has_value());
  EXPECT_EQ(second->end->code(), Code::kUnavailable);
}

TEST_F(WatchProxyTest, ADeniedResumptionMakesTheClientReconnect) {
  const auto client = NewClient("old");
  client->Watch(On("k"));
  Run();
  cluster_.Refuse("old", "etcdserver: permission denied");
  cluster_.Break(UnavailableError("gone"));
  cluster_.Write({"k"}, "v");
  Run();
  EXPECT_EQ(client->Story(), (Story{"created 0"}));
  ASSERT_TRUE(client->end.has_value());
  EXPECT_EQ(client->end->code(), Code::kUnavailable);
}

TEST_F(WatchProxyTest, AnExpiredTokenDoesNotDisturbRunningWatches) {
  callers_.LoggedIn("ann", "old");
  callers_.LoggedIn("ann", "new");
  const auto quiet = NewClient("old");
  quiet->Watch(On("quiet"));
  Run();
  for (int i = 0; i < 5; ++i) cluster_.Write({"k"}, "v");
  Run();
  cluster_.Compact(6);
  cluster_.Refuse("old");
  const auto late = NewClient("new");
  late->Watch(On("k"));
  Run();
  cluster_.Write({"k", "quiet"}, "v");
  Run();
  EXPECT_EQ(quiet->Story(), (Story{"created 0", "0 put quiet@7"}));
  EXPECT_EQ(late->Story(), (Story{"created 0", "0 put k@7"}));
}

TEST_F(WatchProxyTest, AnswersComeInTheOrderOfTheRequests) {
  const auto client = NewClient();
  WatchCreateRequest chosen = On("a");
  chosen.set_watch_id(7);
  client->Watch(chosen);
  client->Watch(chosen);  // a duplicate ID
  client->Watch(On("b"));
  client->Cancel(7);
  Run();
  client->Cancel(7);  // already canceled
  client->Cancel(0);
  Run();
  EXPECT_EQ(client->Story(), (Story{"created 7", "created -1", "canceled -1",
                                    "created 0", "canceled 7", "canceled 0"}));
  EXPECT_EQ(cluster_.watchers(), 0);
}

TEST_F(WatchProxyTest, EachGetsWhatItAskedFor) {
  const auto client = NewClient();
  WatchCreateRequest no_puts = On("k");
  no_puts.add_filters(WatchCreateRequest::NOPUT);
  client->Watch(no_puts);
  WatchCreateRequest no_deletes = On("k");
  no_deletes.add_filters(WatchCreateRequest::NODELETE);
  client->Watch(no_deletes);
  Run();
  cluster_.Write({"k"}, "v");
  Run();
  cluster_.Write({"k"}, "");
  Run();
  EXPECT_EQ(cluster_.watchers(), 1);
  EXPECT_EQ(client->Story(),
            (Story{"created 0", "created 1", "1 put k@2", "0 delete k@3"}));
}

TEST_F(WatchProxyTest, LargeResponsesComeInFragmentsToWhoTakesThem) {
  const auto client = NewClient();
  WatchCreateRequest request = On("a");
  request.set_range_end("z");
  client->Watch(request);
  request.set_fragment(true);
  client->Watch(request);
  Run();
  const std::string large(kMaxRequestBytes, 'x');
  cluster_.Write({"a", "b", "c"}, large);
  Run();
  ASSERT_EQ(client->told.size(), 6);
  std::map<int64_t, std::vector<bool>> fragments;
  for (size_t i = 2; i < 6; ++i) {
    fragments[client->told[i].watch_id()].push_back(client->told[i].fragment());
  }
  EXPECT_EQ(fragments[0], (std::vector<bool>{false}));
  EXPECT_EQ(fragments[1], (std::vector<bool>{true, true, false}));
}

TEST_F(WatchProxyTest, ProgressComesAfterTheEventsBeforeIt) {
  const auto client = NewClient();
  client->Watch(On("k"));
  Run();
  client->room = 0;
  cluster_.Write({"k"}, "v");
  Run();
  client->RequestProgress();
  Run();
  client->Read(10);
  Run();
  ASSERT_EQ(client->told.size(), 3);
  EXPECT_EQ(client->told[1].events_size(), 1);
  EXPECT_EQ(client->told[2].watch_id(), -1);
  EXPECT_EQ(client->told[2].header().revision(), 2);
}

// A watcher's expected and received events.
struct Watched {
  std::shared_ptr<Client> client;
  int64_t id;
  KeyRange range;
  int64_t start;
  bool ended = false;
};

// Clients join, leave and stall, and members fail, at random. In the end each
// client must have received every event of its range once, in order.
class RandomWatches : public WatchProxyTest,
                      public testing::WithParamInterface<int> {
 protected:
  void Step() {
    switch (random_.Below(12)) {
      case 0:
        return Begin();
      case 1:
        return cluster_.Break(UnavailableError("gone"));
      case 2:
        AnyClient()->room = 0;
        return;
      case 3:
      case 4:
        return AnyClient()->Read(static_cast<int64_t>(random_.Below(40)));
      default: {
        std::vector<std::string> keys = {Key()};
        if (random_.OneIn(3)) keys.push_back(Key() + "'");
        cluster_.Write(keys, random_.OneIn(4) ? "" : "v");
        if (random_.OneIn(2)) world_.RunFor(std::chrono::milliseconds(20));
      }
    }
  }

  std::string Key() { return std::string(1, "abc"[random_.Below(3)]); }
  std::shared_ptr<Client> AnyClient() {
    return clients_[random_.Below(clients_.size())];
  }

  void Begin() {
    const auto client = AnyClient();
    const int64_t start =
        random_.OneIn(2) ? 0 : 1 + random_.Below(cluster_.revision() + 3);
    WatchCreateRequest request = On("a", start);
    if (random_.OneIn(2)) request.set_range_end("b~");
    const int64_t id = ++last_id_;
    request.set_watch_id(id);
    client->Watch(request);
    watched_.push_back(
        {.client = client,
         .id = id,
         .range = {.key = "a", .end = request.range_end().empty() ? "" : "b~"},
         .start = start});
  }

  Story Expected(const Watched& watched) const {
    int64_t start = watched.start;
    Story story;
    for (const WatchResponse& each : watched.client->told) {
      if (each.created() && each.watch_id() == watched.id && start == 0) {
        start = each.header().revision() + 1;
      }
    }
    for (const mvccpb::Event& event : cluster_.history()) {
      if (event.kv().mod_revision() < start ||
          !watched.range.Contains(event.kv().key())) {
        continue;
      }
      story.push_back(event.kv().key() + "@" +
                      std::to_string(event.kv().mod_revision()));
    }
    return story;
  }

  static Story Told(const Watched& watched) {
    Story story;
    for (const WatchResponse& each : watched.client->told) {
      if (each.watch_id() != watched.id) continue;
      for (const mvccpb::Event& event : each.events()) {
        story.push_back(event.kv().key() + "@" +
                        std::to_string(event.kv().mod_revision()));
      }
    }
    return story;
  }

  Random random_{static_cast<uint64_t>(GetParam())};
  int64_t last_id_ = 0;
  std::vector<Watched> watched_;
};

TEST_P(RandomWatches, TellEachEventOnce) {
  for (int i = 0; i < 5; ++i) NewClient();
  for (int i = 0; i < 400; ++i) Step();
  for (const auto& client : clients_) client->Read(kMuch);
  Run();
  for (const Watched& each : watched_) {
    const Story told = Told(each);
    const Story expected = Expected(each);
    const auto [first, second] = std::ranges::mismatch(told, expected);
    ASSERT_TRUE(first == told.end() && second == expected.end())
        << "watcher " << each.id << " was told "
        << (first == told.end() ? "no more" : *first) << " instead of "
        << (second == expected.end() ? "no more" : *second);
  }
  // The next event merges the groups of a range.
  cluster_.Write({"a"}, "v");
  Run();
  EXPECT_LE(cluster_.watchers(), 2);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomWatches, testing::Range(1, 60));

}  // namespace
}  // namespace strata::proxy
