#include "tests/correctness/fuzz/echo_port.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/env.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/access.h"
#include "rpc/http/text.h"
#include "rpc/net/address.h"
#include "rpc/port_mux.h"

namespace strata::fuzz {
namespace {

constexpr uint64_t kMaxBytes = 1024;  // so that an input can exceed the limits

class EchoStream : public rpc::StreamHandler {
 public:
  explicit EchoStream(std::shared_ptr<rpc::StreamSink> sink)
      : sink_(std::move(sink)) {}
  bool OnMessage(std::string_view bytes) override {
    sink_->Write(rpc::StreamMessage(std::string(bytes)));
    return sink_->Writable();
  }
  void OnWritable() override { sink_->ReadMore(); }
  void OnReadsDone() override { sink_->Finish(Status::Ok()); }
  void OnDone() override {}

 private:
  const std::shared_ptr<rpc::StreamSink> sink_;
};

std::vector<rpc::HttpRoute> EchoRoutes() {
  const auto echo = [](const rpc::HttpRequest& request, std::string body,
                       const rpc::HttpReply& reply) {
    for (const auto& value : rpc::QueryValues(request.query, "add")) {
      body += value;
    }
    reply({.body = std::move(body)});
  };
  return rpc::WithAccess({.origins = {"http://a"}, .hosts = {"a"}},
                         {rpc::WholeBodyRoute("/echo", kMaxBytes, echo)});
}

std::unique_ptr<rpc::GrpcServer> EchoGrpcServer() {
  const auto unary = [](const node::Credentials&, std::string_view request,
                        google::protobuf::Arena*, const rpc::Reply& reply) {
    reply(std::string(request));
  };
  const auto stream = [](std::shared_ptr<rpc::StreamSink> sink) {
    return std::make_shared<EchoStream>(std::move(sink));
  };
  return rpc::GrpcServer::Start({.max_request_bytes = kMaxBytes,
                                 .max_concurrent_streams = 8,
                                 .memory_bytes = 64 << 20},
                                {{.path = "/Echo/Unary", .call = unary}},
                                {{"/Echo/Stream", stream}})
      .value();
}

// Not named by the process id, which is the same in all of Bazel's sandboxes.
std::string NewSocketPath() {
  std::string path = "/tmp/strata-fuzz-XXXXXX";
  CHECK_EQ(close(mkstemp(path.data())), 0);
  unlink(path.c_str());
  return path;
}

class EchoPort {
 public:
  EchoPort()
      : mux_(rpc::PortMux::Start(&thread_, {.listen = {.env = Env::Posix()}},
                                 {{.address = "unix:" + path_,
                                   .grpc = grpc_.get(),
                                   .http = http_.get()}})
                 .value()) {}
  ~EchoPort() {
    mux_->Shutdown();
    grpc_->Shutdown(Duration::zero());
    http_->Shutdown(Duration::zero());
  }

  int Connect() const {
    const auto address = rpc::SocketAddress::OfUnixSocket(path_).value();
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    CHECK_EQ(connect(fd, address.get(), address.size), 0);
    // Shorter than the server's timeouts, which must not be needed.
    const timeval patience = {.tv_sec = 8, .tv_usec = 0};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    return fd;
  }

 private:
  const std::string path_ = NewSocketPath();
  rpc::IoThread thread_{"front"};
  const std::unique_ptr<rpc::HttpServer> http_ = rpc::HttpServer::New(
      &thread_, EchoRoutes(), {.max_head_bytes = kMaxBytes});
  const std::unique_ptr<rpc::GrpcServer> grpc_ = EchoGrpcServer();
  const std::unique_ptr<rpc::PortMux> mux_;
};

}  // namespace

std::string TalkToEchoPort(const std::vector<std::string_view>& pieces) {
  static const EchoPort kPort;
  const int fd = kPort.Connect();
  for (const std::string_view piece : pieces) {
    if (send(fd, piece.data(), piece.size(), MSG_NOSIGNAL) < 0) break;
  }
  shutdown(fd, SHUT_WR);
  std::string received;
  std::array<char, 4096> buffer;
  while (true) {
    const ssize_t count = recv(fd, buffer.data(), buffer.size(), 0);
    if (count < 0 && errno == EINTR) continue;
    CHECK(count >= 0 || errno == ECONNRESET) << "the connection stays open";
    if (count <= 0) break;
    received.append(buffer.data(), static_cast<size_t>(count));
  }
  close(fd);
  return received;
}

}  // namespace strata::fuzz
