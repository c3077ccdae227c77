#include "rpc/http/server.h"

#include <atomic>
#include <cstddef>
#include <functional>
#include <future>
#include <map>
#include <utility>

#include "base/check.h"
#include "rpc/http/connection.h"
#include "rpc/net/tls_stream.h"

namespace strata::rpc {
namespace {

// The connections of one thread.
class HttpWorker {
 public:
  explicit HttpWorker(HttpShared shared) : shared_(std::move(shared)) {}

  IoThread* thread() const { return shared_.thread; }
  const HttpSite* site() const { return &site_; }

  // Any thread.
  void Adopt(std::unique_ptr<Socket> socket, ConnectionInfo info) {
    thread()->Post([this, socket = std::move(socket), info = std::move(info)] {
      Serve(socket->Release(), info);
    });
  }

  // Neither of these two may be called on the thread.
  void BeginShutdown(Duration grace) {
    thread()->Post([this, grace] {
      ForEach(&HttpConnection::Drain);
      all_closed_ = [this] { done_.set_value(); };
      end_ = std::make_unique<Deadline>(
          thread(), [this] { ForEach(&HttpConnection::Close); });
      end_->Set(grace);
      CheckAllClosed();
    });
  }
  void AwaitShutdown() {
    finished_.wait();
    thread()->Run([this] { end_ = nullptr; });
  }

 private:
  void Serve(Socket::Parts socket, const ConnectionInfo& info) {
    std::unique_ptr<ByteStream> stream;
    if (socket.tls == nullptr) {
      stream = NewPlainStream(thread(), socket.fd);
    } else {
      stream =
          TlsStream::Established(thread(), socket.fd, std::move(socket.tls));
    }
    const auto connection = std::make_shared<HttpConnection>(
        &shared_, std::move(stream), info,
        [this](HttpConnection* closed) { Remove(closed); });
    connections_[connection.get()] = connection;
    connection->Start(socket.first_bytes);
  }

  void ForEach(void (HttpConnection::*method)()) {
    const auto connections = connections_;  // it may remove some
    for (const auto& [key, connection] : connections) {
      (connection.get()->*method)();
    }
  }

  void Remove(HttpConnection* closed) {
    connections_.erase(closed);
    CheckAllClosed();
  }

  void CheckAllClosed() {
    if (connections_.empty() && all_closed_) {
      std::exchange(all_closed_, nullptr)();
    }
  }

  const HttpShared shared_;
  const HttpSite site_{.thread = shared_.thread, .routes = shared_.routes};
  std::promise<void> done_;
  const std::future<void> finished_ = done_.get_future();
  // Bound to the thread.
  std::map<HttpConnection*, std::shared_ptr<HttpConnection>> connections_;
  std::function<void()> all_closed_;
  std::unique_ptr<Deadline> end_;
};

class HttpServerImpl : public HttpServer {
 public:
  HttpServerImpl(const std::vector<IoThread*>& threads,
                 std::vector<HttpRoute> routes,
                 const HttpServerOptions& options)
      : routes_(std::move(routes)) {
    CHECK(!threads.empty());
    for (IoThread* const thread : threads) {
      workers_.push_back(std::make_unique<HttpWorker>(HttpShared{
          .thread = thread, .options = options, .routes = &routes_}));
    }
  }

  StatusOr<int> Listen(const std::string& address,
                       const ListenOptions& options) override {
    ASSIGN_OR_RETURN(std::unique_ptr<Listener> listener,
                     Listener::Open(address, options));
    const int port = listener->port();
    acceptor()->Run([&] {
      listener->Accept(acceptor(), [this](int fd, std::string peer) {
        Adopt(std::make_unique<Socket>(fd), {.peer = std::move(peer)});
      });
      listeners_.push_back(std::move(listener));
    });
    return port;
  }

  void Adopt(std::unique_ptr<Socket> socket, ConnectionInfo info) override {
    workers_[adopted_++ % workers_.size()]->Adopt(std::move(socket),
                                                  std::move(info));
  }

  const HttpSite* NextSite() override {
    return workers_[sites_++ % workers_.size()]->site();
  }

  void Shutdown(Duration grace) override {
    if (stopped_.exchange(true)) return;
    acceptor()->Run([this] { listeners_.clear(); });
    // The grace periods of all threads run concurrently.
    for (const auto& worker : workers_) worker->BeginShutdown(grace);
    for (const auto& worker : workers_) worker->AwaitShutdown();
  }

 private:
  IoThread* acceptor() const { return workers_.front()->thread(); }

  const std::vector<HttpRoute> routes_;
  std::vector<std::unique_ptr<HttpWorker>> workers_;
  // Counted apart, because most HTTP/2 connections carry only gRPC.
  std::atomic<size_t> adopted_ = 0;
  std::atomic<size_t> sites_ = 0;
  std::atomic<bool> stopped_ = false;
  Listeners listeners_;  // bound to acceptor()
};

}  // namespace

std::unique_ptr<HttpServer> HttpServer::New(
    const std::vector<IoThread*>& threads, std::vector<HttpRoute> routes,
    const HttpServerOptions& options) {
  return std::make_unique<HttpServerImpl>(threads, std::move(routes), options);
}

std::unique_ptr<HttpServer> HttpServer::New(IoThread* thread,
                                            std::vector<HttpRoute> routes,
                                            const HttpServerOptions& options) {
  return New(std::vector<IoThread*>{thread}, std::move(routes), options);
}

}  // namespace strata::rpc
