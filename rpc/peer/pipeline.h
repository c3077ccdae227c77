#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "raft/message.h"
#include "rpc/http/client.h"
#include "rpc/peer/urls.h"

namespace strata::rpc::peer {

// Sends messages to a member that has not dialed a stream yet, with one POST
// each and a few in parallel. They may be reordered. Thread-safe.
class Pipeline : public std::enable_shared_from_this<Pipeline> {
 public:
  struct Options {
    HttpClient* client = nullptr;
    std::shared_ptr<Urls> urls = {};
    std::function<std::vector<HttpRequest::Header>()> headers = {};
    std::function<void()> lost = {};  // a message did not arrive
    std::function<void(size_t bytes)> sent = {};
    std::function<void()> removed = {};  // this member was removed
  };
  explicit Pipeline(Options options) : options_(std::move(options)) {}

  // Returns false if the queue is full.
  bool Send(const raft::Message& message);
  // Sends nothing more.
  void Stop();

 private:
  void StartNext() REQUIRES(mutex_);
  void Answered(const std::string& url, const StatusOr<HttpResponse>& response);

  const Options options_;
  Mutex mutex_;
  std::deque<std::string> queue_ GUARDED_BY(mutex_);
  int posting_ GUARDED_BY(mutex_) = 0;
  bool stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::rpc::peer
