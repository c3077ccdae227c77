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

#include "base/check.h"
#include "base/env.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_session.h"

namespace strata {
namespace {

// A TLS server for one connection. The test decides when each step happens.
class SteppedServer {
 public:
  SteppedServer() {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof(address);
    CHECK_EQ(bind(listener_, generic, size), 0);
    CHECK_EQ(listen(listener_, 1), 0);
    CHECK_EQ(getsockname(listener_, generic, &size), 0);
    url_ = "https://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  SteppedServer(const SteppedServer&) = delete;
  SteppedServer& operator=(const SteppedServer&) = delete;
  ~SteppedServer() {
    close(connection_);
    close(listener_);
  }

  const std::string& url() const { return url_; }

  // Returns when the client has begun its handshake.
  bool Accept() {
    if (!AwaitBytes(listener_)) return false;
    connection_ = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK);
    return AwaitBytes(connection_);
  }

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
  static bool AwaitBytes(int fd) {
    pollfd wanted = {.fd = fd, .events = POLLIN, .revents = 0};
    return poll(&wanted, 1, /*timeout=*/20'000) == 1;
  }

  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  int connection_ = -1;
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

}  // namespace
}  // namespace strata
