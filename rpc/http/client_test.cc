#include "rpc/http/client.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "rpc/http/connection_pool.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_session.h"

namespace strata::rpc {
namespace {

// A server whose steps the test controls.
class SteppedServer {
 public:
  explicit SteppedServer(const std::string& scheme = "https") {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof(address);
    CHECK_EQ(bind(listener_, generic, size), 0);
    CHECK_EQ(listen(listener_, 256), 0);
    CHECK_EQ(getsockname(listener_, generic, &size), 0);
    url_ = scheme + "://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  SteppedServer(const SteppedServer&) = delete;
  SteppedServer& operator=(const SteppedServer&) = delete;
  ~SteppedServer() {
    for (const int fd : accepted_) close(fd);
    close(listener_);
  }

  const std::string& url() const { return url_; }

  // Returns when the client has sent its first bytes.
  bool Accept() {
    if (!AwaitBytes(listener_)) return false;
    connection_ = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK);
    accepted_.push_back(connection_);
    return AwaitBytes(connection_);
  }
  bool HasCaller() const { return AwaitBytes(listener_, /*ms=*/100); }

  // Without TLS, on the last connection: waits for a request and consumes it.
  bool Receive() const {
    std::array<char, 1024> buffer = {};
    return AwaitBytes(connection_) &&
           read(connection_, buffer.data(), buffer.size()) > 0;
  }
  bool Serve(const std::string& headers = "") const {
    const std::string response =
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n" + headers + "\r\nok";
    return Receive() &&
           send(connection_, response.data(), response.size(), 0) > 0;
  }
  void HangUp() const { shutdown(connection_, SHUT_WR); }

  // Completes the handshake, and returns the bytes up to the last chunk.
  std::string ReadRequest(TlsContext* tls) const {
    TlsSession session(connection_, tls->Current().value(), {});
    while (!session.Handshake().value() && AwaitBytes(connection_)) {
    }
    std::string request;
    std::array<char, 1024> buffer = {};
    while (!request.ends_with("\r\n0\r\n\r\n")) {
      const auto got = session.Read(buffer.data(), buffer.size());
      if (got.outcome == ByteStream::Outcome::kDone) {
        request.append(buffer.data(), got.bytes);
      } else if (got.outcome != ByteStream::Outcome::kWait ||
                 !AwaitBytes(connection_)) {
        break;
      }
    }
    return request;
  }

 private:
  static bool AwaitBytes(int fd, int ms = 20'000) {
    pollfd wanted = {.fd = fd, .events = POLLIN, .revents = 0};
    return poll(&wanted, 1, ms) == 1;
  }

  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  int connection_ = -1;
  std::vector<int> accepted_;
  std::string url_;
};

TEST(HttpClientTest, ABodyWrittenDuringTheHandshakeFollowsTheHead) {
  TlsOptions options;
  CHECK_OK(UseSelfSigned(Env::Posix(), JoinPath(testing::TempDir(), "client"),
                         {"127.0.0.1"}, 1, IoThread("clock").WallNow(),
                         Logger::Null(), &options));
  const auto tls =
      TlsContext::Make(options, Env::Posix(), Logger::Null()).value();
  SteppedServer server;
  const auto client = HttpClient::New("client", tls.get());
  const auto fetch = FetchWhole(client.get(),
                                {.url = server.url(),
                                 .method = "POST",
                                 .path = "/raft/snapshot",
                                 .streams_body = true,
                                 .connect_timeout = std::chrono::seconds(60),
                                 .idle_timeout = std::chrono::seconds(60)},
                                [](const StatusOr<HttpResponse>&) {});
  ASSERT_TRUE(server.Accept());
  ASSERT_TRUE(fetch->Write("early").ok());
  std::promise<void> flushed;
  client->Post([&flushed] { flushed.set_value(); });
  flushed.get_future().wait();
  fetch->EndBody();
  EXPECT_EQ(server.ReadRequest(tls.get()),
            "POST /raft/snapshot HTTP/1.1\r\nHost: " +
                server.url().substr(sizeof("https://") - 1) +
                "\r\nTransfer-Encoding: chunked\r\n\r\n"
                "5\r\nearly\r\n0\r\n\r\n");
}

class PoolTest : public testing::Test {
 protected:
  // The body of the response, or the error.
  std::future<std::string> Start(FetchRequest request = {}) {
    request.url = server_.url();
    request.path = "/";
    request.connect_timeout = request.idle_timeout = std::chrono::seconds(60);
    auto result = std::make_shared<std::promise<std::string>>();
    FetchWhole(client_.get(), request, [result](auto response) {
      result->set_value(response.ok() ? response->body
                                      : response.status().message());
    });
    return result->get_future();
  }
  void ServeOnANewConnection(std::future<std::string> response,
                             const std::string& headers = "") {
    ASSERT_TRUE(server_.Accept() && server_.Serve(headers));
    EXPECT_EQ(response.get(), "ok");
  }

  SteppedServer server_{"http"};
  const std::unique_ptr<HttpClient> client_ = HttpClient::New("client");
};

TEST_F(PoolTest, RequestsShareAConnection) {
  ServeOnANewConnection(Start());
  for (const char* method : {"GET", "POST"}) {
    auto response = Start({.method = method});
    ASSERT_TRUE(server_.Serve());
    EXPECT_EQ(response.get(), "ok");
  }
  EXPECT_FALSE(server_.HasCaller());
  ServeOnANewConnection(Start({.own_connection = true}));
}

TEST_F(PoolTest, AConnectionThatTheServerEndsIsNotReused) {
  ServeOnANewConnection(Start(), "Connection: close\r\n");
  ServeOnANewConnection(Start({.method = "POST"}));
  server_.HangUp();
  EXPECT_FALSE(server_.Receive());  // the client closes its end too
  ServeOnANewConnection(Start({.method = "POST"}));
}

TEST_F(PoolTest, OnlyAnIdempotentRequestIsSentTwice) {
  ServeOnANewConnection(Start());
  auto repeated = Start({.method = "POST", .idempotent = true});
  ASSERT_TRUE(server_.Receive());
  server_.HangUp();
  ServeOnANewConnection(std::move(repeated));

  auto failed = Start({.method = "POST"});
  ASSERT_TRUE(server_.Receive());
  server_.HangUp();
  EXPECT_EQ(failed.get(), "EOF");
  EXPECT_FALSE(server_.HasCaller());
}

TEST_F(PoolTest, ABurstWaitsForABoundedNumberOfConnections) {
  std::vector<std::future<std::string>> responses;
  for (int i = 0; i < ConnectionPool::kMaxConnections + 10; ++i) {
    responses.push_back(Start());
  }
  for (int i = 0; i < ConnectionPool::kMaxConnections; ++i) {
    ASSERT_TRUE(server_.Accept());
  }
  for (int i = 0; i < 11; ++i) ASSERT_TRUE(server_.Serve());
  EXPECT_EQ(responses.back().get(), "ok");
  EXPECT_FALSE(server_.HasCaller());
}

}  // namespace
}  // namespace strata::rpc
