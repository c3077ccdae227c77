// nghttp2 refuses some requests by itself. The channel must not retry those at
// once on the same connection, which would never end.

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "rpc/channel/channel.h"

namespace strata::client {
namespace {

// Sends `greeting` on each connection, and leaves that open.
class GreetingServer {
 public:
  explicit GreetingServer(std::string greeting) {
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const address = reinterpret_cast<sockaddr*>(&address_);
    socklen_t size = sizeof(address_);
    CHECK_EQ(bind(listener_, address, size), 0);
    CHECK_EQ(listen(listener_, SOMAXCONN), 0);
    CHECK_EQ(getsockname(listener_, address, &size), 0);
    thread_ = std::thread([this, greeting = std::move(greeting)] {
      std::vector<int> connections;
      for (int fd = 0; (fd = accept(listener_, nullptr, nullptr)) >= 0;) {
        send(fd, greeting.data(), greeting.size(), MSG_NOSIGNAL);
        connections.push_back(fd);
      }
      for (const int fd : connections) close(fd);
    });
  }
  ~GreetingServer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }

  // Returns the outcome of a put.
  Status Put(const CallSettings& settings) const {
    const std::string url =
        "http://127.0.0.1:" + std::to_string(ntohs(address_.sin_port));
    return Channel::New({.endpoints = {url}})
        .value()
        ->CallAndWait("/etcdserverpb.KV/Put", "", settings)
        .status();
  }

 private:
  const int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address_ = {};
  std::thread thread_;
};

std::string EmptySettingsFrame() { return {"\0\0\0\4\0\0\0\0\0", 9}; }

TEST(Http2ConnectionTest, AnHttp1ServerIsNoMember) {
  const GreetingServer server("HTTP/1.1 400 Bad Request\r\n\r\n");
  const Status status = server.Put({.timeout = std::chrono::seconds(2)});
  EXPECT_EQ(status.reason(), Reason::kNoMemberAvailable);
  EXPECT_NE(status.ToString().find("does not speak HTTP/2"), std::string::npos)
      << status;
}

TEST(Http2ConnectionTest, AProtocolErrorEndsTheConnection) {
  const std::string data_on_stream_0("\0\0\1\0\0\0\0\0\0x", 10);
  const GreetingServer server(EmptySettingsFrame() + data_on_stream_0);
  EXPECT_EQ(server.Put({.timeout = std::chrono::milliseconds(500)}).code(),
            Code::kUnavailable);
}

TEST(Http2ConnectionTest, OversizedHeadersFailTheCall) {
  const GreetingServer server(EmptySettingsFrame());
  const Status status = server.Put(
      {.as = CallSettings::As::kToken, .token = std::string(100'000, 'x')});
  EXPECT_EQ(status.code(), Code::kInvalidArgument) << status;
}

}  // namespace
}  // namespace strata::client
