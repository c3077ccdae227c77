#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "node/node.h"
#include "rpc/http/handler.h"
#include "rpc/services.h"
#include "strata/level.h"

// For tests: a member with its services, and HTTP without a server.
namespace strata::rpc {

// A member in a fresh directory. Everything except its log is in memory.
class TestMember {
 public:
  explicit TestMember(Level level);
  ~TestMember();  // stops it

  node::Node* node() { return node_.get(); }
  Services* services() { return services_.get(); }
  Loop* worker() { return worker_.get(); }
  Loop* hasher() { return hasher_.get(); }

 private:
  std::unique_ptr<Loop> loop_ = NewThreadedLoop("node");
  std::unique_ptr<Loop> flusher_ = NewThreadedLoop("flusher");
  std::unique_ptr<Loop> background_ = NewThreadedLoop("background");
  std::unique_ptr<Loop> worker_ = NewThreadedLoop("worker");
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<Loop> claims_ = NewThreadedLoop("claims");
  std::unique_ptr<Loop> hasher_ = NewThreadedLoop("hasher");
  std::unique_ptr<Services> services_;
};

// Calls the method with this path, and waits for its encoded response.
StatusOr<std::string> CallUnary(const std::vector<UnaryMethod>& methods,
                                const std::string& path,
                                const std::string& request);

// The response received so far.
struct TestAnswer {
  int status = 0;  // 0: nothing yet
  std::vector<HttpRequest::Header> headers = {};
  std::string body = {};
  bool over = false;
  bool aborted = false;

  // The first value of a header; empty if there is none.
  std::string Header(const std::string& name) const;
};

// One exchange with the handler that `routes` have for it. Used by one thread.
class TestExchange {
 public:
  // Starts the exchange, without a body.
  TestExchange(const std::vector<HttpRoute>& routes, HttpRequest request);
  ~TestExchange();  // like a client that disconnects

  // Returns whether the handler is ready for more.
  bool Send(const std::string& body);
  void EndBody();
  // Waits until the exchange ends or the body has `lines` lines. Fails the test
  // after ten seconds.
  TestAnswer Wait(size_t lines = SIZE_MAX);

 private:
  class Sink;
  std::shared_ptr<Sink> sink_;
  std::shared_ptr<HttpHandler> handler_;
};

// A whole exchange. `target` may have a query.
TestAnswer Ask(const std::vector<HttpRoute>& routes, const std::string& method,
               const std::string& target, const std::string& body = "",
               std::vector<HttpRequest::Header> headers = {});

}  // namespace strata::rpc
