#include "rpc/grpc/grpc_server.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "node/limits/load/call_origin.h"
#include "node/proto/rpc.pb.h"
#include "rpc/testing/listening_testing.h"

namespace strata::rpc {
namespace {

constexpr uint64_t kMaxRequestBytes = 1000;

// A client that sends and gets bytes.
class Client {
 public:
  explicit Client(int port)
      : stub_(grpc::CreateChannel("127.0.0.1:" + std::to_string(port),
                                  grpc::InsecureChannelCredentials())) {}

  // Returns the response, or "Code: text".
  std::string Call(const std::string& path, const std::string& request,
                   std::chrono::milliseconds patience = std::chrono::hours(1)) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + patience);
    grpc::CompletionQueue queue;
    const grpc::Slice slice(request);
    auto reader = stub_.PrepareUnaryCall(&context, path,
                                         grpc::ByteBuffer(&slice, 1), &queue);
    reader->StartCall();
    grpc::ByteBuffer response;
    grpc::Status status;
    reader->Finish(&response, &status, this);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok));
    if (!status.ok()) {
      return Status(static_cast<Code>(status.error_code()),
                    status.error_message())
          .ToString();
    }
    grpc::Slice all;
    EXPECT_TRUE(response.DumpToSingleSlice(&all).ok());
    return std::string(reinterpret_cast<const char*>(all.begin()), all.size());
  }

 private:
  grpc::GenericStub stub_;
};

class GrpcServerTest : public testing::Test {
 protected:
  void Start(std::vector<UnaryMethod> methods, GrpcServerOptions options = {}) {
    options.max_request_bytes = kMaxRequestBytes;
    auto server = GrpcServer::Start(options, std::move(methods), {},
                                    {.node = &loop_, .feeder = &feeder_});
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = std::move(*server);
    port_ = listening_.Listen(server_.get());
    client_ = std::make_unique<Client>(port_);
  }
  void TearDown() override {
    listening_.Stop();
    if (server_ != nullptr) server_->Shutdown(std::chrono::seconds(10));
  }

  // Runs `work` on the loop, and replies from there.
  UnaryMethod ThroughLog(const std::string& name,
                         std::function<void(const std::string&)> work) {
    return {.path = "/test.Test/" + name,
            .call =
                [this, work = std::move(work)](
                    const node::Credentials&, std::string_view request,
                    google::protobuf::Arena*, Reply reply) {
                  loop_.Post([=, text = std::string(request)] {
                    work(text);
                    reply("logged " + text);
                  });
                },
            .through_log = true};
  }

  CombiningLoop loop_{"log"};
  CombiningLoop feeder_{"feeder"};
  ListeningForTest listening_;
  std::unique_ptr<GrpcServer> server_;
  int port_ = 0;
  std::unique_ptr<Client> client_;
};

UnaryMethod Echo() {
  return {"/test.Test/Echo",
          [](const node::Credentials&, std::string_view request,
             google::protobuf::Arena*,
             Reply reply) { reply("echo " + std::string(request)); }};
}

TEST_F(GrpcServerTest, AnswersAndErrors) {
  Start({Echo(), {"/test.Test/Refuse", [](auto&, auto, auto, Reply reply) {
                    reply(OutOfRangeError("no further"));
                  }}});
  EXPECT_EQ(client_->Call("/test.Test/Echo", "hello"), "echo hello");
  EXPECT_EQ(client_->Call("/test.Test/Echo", ""), "echo ");
  EXPECT_EQ(client_->Call("/test.Test/Refuse", "x"), "OutOfRange: no further");
  EXPECT_EQ(client_->Call("/test.Test/Fly", "x"),
            "Unimplemented: unknown service test.Test");
  EXPECT_EQ(client_->Call("/etcdserverpb.Watch/Watch", ""),
            "Unimplemented: unknown method Watch for service "
            "etcdserverpb.Watch");
}

TEST_F(GrpcServerTest, CallsOfABusyPollerResumeOnIt) {
  constexpr size_t kCalls = 4;
  std::vector<std::function<void()>> waiting;  // the poller's, until all wait
  std::promise<void> all_wait;
  Start({{"/test.Test/Wait",
          [&](const node::Credentials& credentials, auto, auto, Reply reply) {
            const auto rest = [reply, poller = std::this_thread::get_id()] {
              reply(std::string(
                  std::this_thread::get_id() == poller ? "poller" : "caller"));
            };
            waiting.emplace_back(
                [origin = credentials.origin, rest] { origin->Resume(rest); });
            if (waiting.size() == kCalls) all_wait.set_value();
          }}},
        {.threads = 1});
  std::vector<std::future<std::string>> calls;
  for (size_t i = 0; i < kCalls; ++i) {
    calls.push_back(std::async(std::launch::async, [this] {
      return client_->Call("/test.Test/Wait", "");
    }));
  }
  all_wait.get_future().wait();
  for (const auto& resume : waiting) resume();
  size_t on_poller = 0;
  for (auto& call : calls) on_poller += call.get() == "poller" ? 1 : 0;
  // The last two may find the poller idle.
  EXPECT_GE(on_poller, kCalls - 2);
}

// Covers both copied and moved slices.
TEST_F(GrpcServerTest, LargeAnswers) {
  Start({{"/test.Test/Grow",
          [](const node::Credentials&, std::string_view request,
             google::protobuf::Arena*, Reply reply) {
            reply(std::string(std::stoul(std::string(request)), 'x'));
          }}});
  for (size_t size : {4096, 4097, 3'000'000}) {
    EXPECT_EQ(client_->Call("/test.Test/Grow", std::to_string(size)),
              std::string(size, 'x'));
  }
}

TEST_F(GrpcServerTest, MessagesThatAreTooLarge) {
  Start({Echo()});
  const size_t max = kMaxRequestBytes + limits::kGrpcOverheadBytes;
  EXPECT_EQ(client_->Call("/test.Test/Echo", std::string(max, 'x')).size(),
            max + 5);
  EXPECT_EQ(client_->Call("/test.Test/Echo", std::string(max + 1, 'x')),
            "ResourceExhausted: grpc: received message larger than max (" +
                std::to_string(max + 1) + " vs. " + std::to_string(max) + ")");
  // Far above the limit, gRPC itself rejects the call.
  EXPECT_TRUE(client_->Call("/test.Test/Echo", std::string(5 * max, 'x'))
                  .starts_with("ResourceExhausted: "));
  EXPECT_EQ(client_->Call("/test.Test/Echo", "x"), "echo x");
}

TEST_F(GrpcServerTest, ManyCallsAtOnceAnsweredFromElsewhere) {
  const auto loop = NewThreadedLoop("replies");
  Start({{"/test.Test/Later",
          [&](const node::Credentials&, std::string_view request,
              google::protobuf::Arena*, Reply reply) {
            loop->Post([answer = std::string(request), reply] {
              reply("later " + answer);
            });
          }}});
  std::atomic<int> right = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 8; ++t) {
    threads.emplace_back([&, t] {
      Client client(port_);
      for (int i = 0; i < 100; ++i) {
        const std::string text = std::to_string(t * 1000 + i);
        right += client.Call("/test.Test/Later", text) == "later " + text;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(right, 800);
}

TEST_F(GrpcServerTest, ShutdownWaitsForWhatIsBeingServed) {
  std::promise<Reply> begun;
  Start({{"/test.Test/Hold", [&](auto&, auto, auto, Reply reply) {
            begun.set_value(std::move(reply));
          }}});
  auto answer = std::async(std::launch::async, [&] {
    return client_->Call("/test.Test/Hold", "x");
  });
  const Reply reply = begun.get_future().get();
  auto stopped = std::async(
      std::launch::async, [&] { server_->Shutdown(std::chrono::seconds(10)); });
  EXPECT_EQ(stopped.wait_for(std::chrono::milliseconds(100)),
            std::future_status::timeout);
  reply(std::string("done"));
  EXPECT_EQ(answer.get(), "done");
  stopped.get();
  server_.reset();
}

TEST_F(GrpcServerTest, ARequestIsChargedForItsParsedFields) {
  GrpcServerOptions options;
  options.memory_bytes = 16 << 20;
  const std::string path = "/etcdserverpb.KV/Txn";
  Start({{path,
          [](auto&, auto, auto, Reply reply) { reply(std::string("ok")); }}},
        options);
  const auto compares = [](int count, size_t key_bytes) {
    etcdserverpb::TxnRequest txn;
    for (int i = 0; i < count; ++i)
      txn.add_compare()->set_key(std::string(key_bytes, 'x'));
    return txn.SerializeAsString();
  };
  // All three requests have about 400 KB on the wire, but differ in how much
  // memory they take once parsed.
  EXPECT_TRUE(client_->Call(path, compares(200'000, 0))
                  .starts_with("ResourceExhausted: etcdserver: too many"));
  EXPECT_EQ(client_->Call(path, compares(1, 400'000)), "ok");
  // Repeated calls succeed, so each must have returned its memory to the
  // budget.
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(client_->Call(path, compares(10'000, 36)), "ok");
}

TEST_F(GrpcServerTest, OurOwnTransactionIsChargedForItsNestedFields) {
  GrpcServerOptions options;
  options.memory_bytes = 16 << 20;
  const std::string path = "/strata.KV/Txn";
  Start({{path,
          [](auto&, auto, auto, Reply reply) { reply(std::string("ok")); }}},
        options);
  etcdserverpb::TxnRequest txn;
  auto* const nested = txn.add_success()->mutable_request_txn();
  for (int i = 0; i < 200'000; ++i) nested->add_compare();
  EXPECT_TRUE(client_->Call(path, txn.SerializeAsString())
                  .starts_with("ResourceExhausted: etcdserver: too many"));
}

// Canceled calls keep their resources while they are being served, and other
// calls wait for them.
TEST_F(GrpcServerTest, CallsThatWereTakenBackCountUntilTheyAreOver) {
  constexpr size_t kBytes = 400 << 10;
  constexpr size_t kBudget = 30 * kBytes;
  constexpr size_t kCalls = 60;
  std::mutex mutex;
  std::vector<Reply> held;  // guarded by mutex
  bool holds = true;        // guarded by mutex
  GrpcServerOptions options;
  options.memory_bytes = kBudget;
  Start({Echo(),
         {"/test.Test/Hold",
          [&](auto&, auto, auto, Reply reply) {
            const std::lock_guard lock(mutex);
            if (!holds) return reply(std::string("answered"));
            held.push_back(std::move(reply));
          }}},
        options);
  const std::string request(kBytes, 'x');
  const auto call = [&](std::chrono::milliseconds patience) {
    return client_->Call("/test.Test/Hold", request, patience);
  };
  const auto admitted = [&] {
    const std::lock_guard lock(mutex);
    return held.size();
  };
  size_t refused = 0;
  // A call that times out before the server has seen it is neither.
  for (size_t i = 0; i < 10 * kCalls && refused + admitted() < kCalls; ++i) {
    refused += call(std::chrono::milliseconds(50))
                   .starts_with("ResourceExhausted: etcdserver: too many");
  }
  EXPECT_GE(refused, kCalls - kBudget / kBytes);
  EXPECT_LT(refused, kCalls - kBudget / kBytes / 3);
  {
    const std::lock_guard lock(mutex);
    EXPECT_LT(held.size(), kBudget / kBytes);
    holds = false;
    for (const Reply& reply : held) reply(std::string("late"));
  }
  // All resources are released.
  for (size_t i = 0; i < 2 * kCalls; ++i) {
    EXPECT_EQ(call(std::chrono::seconds(10)), "answered");
  }
}

TEST_F(GrpcServerTest, ClosesWhatItAdoptsAfterItsEnd) {
  Start({Echo()});
  server_->Shutdown(std::chrono::seconds(10));
  std::array<int, 2> ends;
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  server_->Adopt(std::make_unique<Socket>(ends[0]), /*info=*/{},
                 /*http=*/nullptr);
  server_.reset();
  char byte = 0;
  EXPECT_EQ(read(ends[1], &byte, 1), 0);
  close(ends[1]);
}

// A busy machine would look like a slow disk, and the poller be replaced.
GrpcServerOptions PollerIsNeverReplaced() {
  return {.poller_check_interval = std::chrono::hours(1)};
}

// The thread that receives a call also does its work.
TEST_F(GrpcServerTest, ACallThatIsAloneNeedsNoOtherThread) {
  std::thread::id worked, took;
  UnaryMethod put =
      ThroughLog("Put", [&](auto&) { worked = std::this_thread::get_id(); });
  Start({{.path = put.path,
          .call =
              [&](const node::Credentials& credentials, auto request,
                  auto arena, Reply reply) {
                took = std::this_thread::get_id();
                put.call(credentials, request, arena, std::move(reply));
              },
          .through_log = true}},
        PollerIsNeverReplaced());
  int ran_inline = 0;
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(client_->Call("/test.Test/Put", "x"), "logged x");
    ran_inline += worked == took;
  }
  EXPECT_EQ(ran_inline, 100);
}

// Concurrent calls need no other thread either: those that arrive while the
// thread is busy form its next batch.
TEST_F(GrpcServerTest, CallsThatComeTogetherNeedNoOtherThread) {
  std::mutex mutex;
  std::map<std::string, std::thread::id> took;
  int ran_inline = 0;
  UnaryMethod put = ThroughLog("Put", [&](const std::string& text) {
    std::this_thread::sleep_for(std::chrono::microseconds(200));  // the disk
    const std::lock_guard lock(mutex);
    ran_inline += took[text] == std::this_thread::get_id();
  });
  Start({{.path = put.path,
          .call =
              [&](const node::Credentials& credentials, auto request,
                  auto arena, Reply reply) {
                {
                  const std::lock_guard lock(mutex);
                  took[std::string(request)] = std::this_thread::get_id();
                }
                put.call(credentials, request, arena, std::move(reply));
              },
          .through_log = true}},
        PollerIsNeverReplaced());
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, name = std::to_string(t)] {
      Client client(port_);
      for (int i = 0; i < 50; ++i) {
        EXPECT_EQ(client.Call("/test.Test/Put", name), "logged " + name);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(ran_inline, 200);
}

// Watchers of the written keys need no other thread either.
TEST_F(GrpcServerTest, WatchersAreFedByTheThreadThatLogged) {
  int fed_by_it = 0;  // touched on the feeder only
  Start({ThroughLog("Put",
                    [&](auto&) {
                      feeder_.Post(
                          [&fed_by_it, logged = std::this_thread::get_id()] {
                            fed_by_it += logged == std::this_thread::get_id();
                          });
                    })},
        PollerIsNeverReplaced());
  // The feeder's own thread takes a task if it happens to be awake, as it may
  // be just after its start.
  int most = 0;
  for (int round = 0; round < 10 && most < 100; ++round) {
    for (int i = 0; i < 100; ++i) {
      EXPECT_EQ(client_->Call("/test.Test/Put", "x"), "logged x");
    }
    const auto all = std::make_shared<std::promise<int>>();
    auto counted = all->get_future();
    feeder_.Post([&, all] { all->set_value(std::exchange(fed_by_it, 0)); });
    most = std::max(most, counted.get());
  }
  EXPECT_EQ(most, 100);
}

// Simulates a stalled disk: calls that do not need it are still served, and the
// others wait. Repeated, because the two threads swap roles.
TEST_F(GrpcServerTest, CallsGoOnWhileTheLogHangs) {
  std::optional<std::promise<void>> hung, go_on;
  Start({Echo(), ThroughLog("Put", [&](const std::string& text) {
           if (text != "hang") return;
           hung->set_value();
           go_on->get_future().wait();
         })});
  Client other(port_);
  for (int round = 0; round < 4; ++round) {
    // Until the server, too, treats it as a lone call.
    for (int i = 0; i < 70; ++i) {
      EXPECT_EQ(client_->Call("/test.Test/Put", "x"), "logged x");
    }
    hung.emplace();
    go_on.emplace();
    auto hanging = std::async(std::launch::async, [&] {
      return client_->Call("/test.Test/Put", "hang");
    });
    hung->get_future().wait();
    EXPECT_EQ(other.Call("/test.Test/Echo", "a"), "echo a");
    auto waiting = std::async(
        std::launch::async, [&] { return other.Call("/test.Test/Put", "y"); });
    Client third(port_);
    EXPECT_EQ(third.Call("/test.Test/Echo", "b"), "echo b");
    EXPECT_EQ(waiting.wait_for(std::chrono::milliseconds(0)),
              std::future_status::timeout);
    go_on->set_value();
    EXPECT_EQ(hanging.get(), "logged hang");
    EXPECT_EQ(waiting.get(), "logged y");
  }
}

TEST_F(GrpcServerTest, ShutdownWhileTheLogHangs) {
  std::promise<void> hung, go_on;
  Start({ThroughLog("Put", [&](auto&) {
    hung.set_value();
    go_on.get_future().wait();
  })});
  auto answer = std::async(
      std::launch::async, [&] { return client_->Call("/test.Test/Put", "x"); });
  hung.get_future().wait();
  auto stopped = std::async(
      std::launch::async, [&] { server_->Shutdown(std::chrono::seconds(10)); });
  EXPECT_EQ(stopped.wait_for(std::chrono::milliseconds(20)),
            std::future_status::timeout);
  go_on.set_value();
  EXPECT_EQ(answer.get(), "logged x");
  stopped.get();
  server_.reset();
}

TEST_F(GrpcServerTest, AllKindsOfCallsAtOnce) {
  Start({Echo(), ThroughLog("Put", [](auto&) { std::this_thread::yield(); })});
  std::atomic<int> right = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      Client client(port_);
      for (int i = 0; i < 100; ++i) {
        right += t % 2 == 0 ? client.Call("/test.Test/Put", "x") == "logged x"
                            : client.Call("/test.Test/Echo", "x") == "echo x";
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(right, 400);
}

}  // namespace
}  // namespace strata::rpc
