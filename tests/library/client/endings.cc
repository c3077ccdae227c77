// Closes a client at random moments: from its owner, another thread or one of
// its own callbacks; with calls, watches and leases in flight, and while it
// connects. STRATA_ENDPOINT names the server, ENDINGS the number of rounds.

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "strata/client.h"

namespace strata {
namespace {

int Number(const char* name, int otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoi(text);
}

// Checks that each callback runs exactly once, even if the client is closed.
class Counter {
 public:
  template <typename T>
  std::function<void(StatusOr<T>)> Once(
      const std::function<void()>& also = nullptr) {
    ++begun_;
    return [this, also](const StatusOr<T>&) {
      ++ended_;
      if (also != nullptr) also();
    };
  }
  int begun() const { return begun_; }
  int ended() const { return ended_; }

 private:
  std::atomic<int> begun_ = 0;
  std::atomic<int> ended_ = 0;
};

void SpinFor(std::chrono::microseconds time) {
  const auto until = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < until) std::this_thread::yield();
}

void Begin(Client* client, Random* random, Counter* counter,
           std::vector<std::unique_ptr<WatchReader>>* watches) {
  for (uint64_t i = random->Below(8); i > 0; --i) {
    switch (random->Below(5)) {
      case 0:
        client->Put({.key = "ending", .value = "x"},
                    counter->Once<PutResult>());
        break;
      case 1:
        client->Range({.range = {.key = "ending", .end = {}}},
                      counter->Once<RangeResult>());
        break;
      case 2:
        client->KeepLeaseAlive(LeaseId(7), counter->Once<int64_t>());
        break;
      default:
        watches->push_back(
            *client->Watch({.range = {.key = "ending", .end = {}}}, [] {}));
    }
  }
}

TEST(EndingsTest, AtAnyMoment) {
  const char* const endpoint = std::getenv("STRATA_ENDPOINT");
  ASSERT_NE(endpoint, nullptr);
  Random random(static_cast<uint64_t>(Number("SEED", 1)));
  for (int i = Number("ENDINGS", 500); i > 0; --i) {
    ClientOptions options;
    options.endpoints = {endpoint};
    if (random.OneIn(4)) options.endpoints.emplace_back("127.0.0.1:1");
    auto connected = Client::Connect(options);
    ASSERT_TRUE(connected.ok()) << connected.status();
    auto client =
        std::make_shared<std::unique_ptr<Client>>(std::move(connected).value());
    Counter counter;
    std::vector<std::unique_ptr<WatchReader>> watches;
    Begin(client->get(), &random, &counter, &watches);
    SpinFor(std::chrono::microseconds(random.Below(1500)));
    const uint64_t who = random.Below(4);
    if (who != 3) watches.clear();
    if (who == 0) {
      std::thread([&] { *client = nullptr; }).join();
    } else if (who == 1) {
      std::atomic<bool> gone = false;
      (*client)->Put({.key = "ending", .value = "last"},
                     counter.Once<PutResult>([&] {
                       *client = nullptr;
                       gone = true;
                     }),
                     {.timeout = std::chrono::seconds(20)});
      while (!gone) std::this_thread::yield();
    } else if (who == 2) {
      *client = nullptr;
    } else {
      // Closed while others use it.
      std::thread other([&] {
        while ((*client)->Put("ending", "y").status().code() !=
               Code::kCanceled) {
        }
        if (!watches.empty()) {
          watches.front()
              ->Next(std::chrono::seconds(20))
              .status()
              .IgnoreError();
        }
      });
      EXPECT_EQ((*client)->Close(), Status::Ok());
      other.join();
      watches.clear();
      *client = nullptr;
    }
    ASSERT_EQ(counter.begun(), counter.ended());
  }
}

std::unique_ptr<Client> ConnectWith(ClientOptions options) {
  options.endpoints = {std::getenv("STRATA_ENDPOINT")};
  return Client::Connect(options).value();
}

TEST(EndingsTest, CallsAfterCloseAreErrors) {
  const auto client = ConnectWith({});
  const auto view = client->With({});
  ASSERT_TRUE(client->Close().ok());
  EXPECT_TRUE(view->closed());
  const WatchRequest watch{.range = {.key = "a"}};
  for (const Status& status :
       {client->Shrink().status(), client->Watch(watch, [] {}).status(),
        client->Watch(watch).status(), client->Members().status(),
        client->KeepLeaseAlive(LeaseId(7)).status(), view->Get("a").status()}) {
    EXPECT_EQ(status.code(), Code::kCanceled) << status;
  }
}

TEST(EndingsTest, AShrinkPassesTheMembersThatAreDownAndNamesThem) {
  const auto client =
      Client::Connect(
          {.endpoints = {"unix:///down/a", std::getenv("STRATA_ENDPOINT"),
                         "unix:///down/b"},
           .call_timeout = Duration::max()})
          .value();
  int shrunk = 0;
  const Status status = client->With({.timeout = std::chrono::seconds(4)})
                            ->Shrink([&shrunk](auto&) { return ++shrunk > 0; })
                            .status();
  EXPECT_EQ(shrunk, 1);
  for (const std::string name : {"a", "b"}) {
    EXPECT_NE(status.message().find("cannot shrink unix:///down/" + name),
              std::string::npos)
        << status;
  }
}

TEST(EndingsTest, TheLongestTimeoutsNeverEnd) {
  for (const Duration longest :
       {Duration::max(), Duration::max() - std::chrono::seconds(1)}) {
    const auto client = ConnectWith({.connect_timeout = longest,
                                     .call_timeout = longest,
                                     .keepalive_time = longest,
                                     .keepalive_timeout = longest});
    const auto lease = client->GrantLease(100);
    ASSERT_TRUE(lease.ok()) << lease.status();
    EXPECT_EQ(client->KeepLeaseAlive(*lease).status(), Status::Ok());
    const auto reader = client->Watch({.range = {.key = "longest"}}).value();
    EXPECT_FALSE(reader->Next(Duration::min()).value().has_value());
    std::thread writer([&] {
      SpinFor(std::chrono::milliseconds(20));
      EXPECT_TRUE(client->With({.timeout = longest})->Put("longest", "").ok());
    });
    EXPECT_TRUE(reader->Next(longest).value().has_value());
    writer.join();
  }
}

TEST(EndingsTest, MisuseIsAnErrorOrHarmless) {
  for (const ClientOptions& options :
       {ClientOptions{.env = nullptr}, ClientOptions{.logger = nullptr},
        ClientOptions{.connections = INT32_MAX}}) {
    EXPECT_EQ(Client::Connect(options).status().code(), Code::kInvalidArgument);
  }
  const auto client = ConnectWith({});
  TxnRequest txn;
  txn.success.emplace_back(std::unique_ptr<TxnRequest>());
  EXPECT_EQ(client->Txn(txn).status().code(), Code::kInvalidArgument);
  client->Txn(txn, nullptr);
  client->KeepLeaseAlive(LeaseId(7), nullptr);
  client->Put({.key = "no callback", .value = "x"}, nullptr);
  while (!client->Get("no callback").value().has_value()) {
  }
}

}  // namespace
}  // namespace strata
