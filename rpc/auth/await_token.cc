#include "rpc/auth/await_token.h"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "rpc/api/health_service.h"
#include "rpc/api/method_table.h"

namespace strata::rpc {
namespace {

// Decides whether a call must wait until this member has caught up.
class CatchUp {
 public:
  CatchUp(node::Node* node, std::string_view path)
      : node_(node),
        joined_(std::make_shared<std::atomic<bool>>(
            DescribeMethod(path).Has(kWhileJoining))) {}

  bool Needed(const node::Credentials& credentials) const {
    if (!*joined_) {
      if (!HasJoined(*node_)) return true;
      *joined_ = true;
    }
    return !credentials.token.empty() &&
           node_->auth()->IsAhead(credentials, node_->store()->applied());
  }

 private:
  node::Node* node_;
  std::shared_ptr<std::atomic<bool>> joined_;
};

// Stands in for a call's handler until the login has been applied. Events are
// deferred until then: at most one message, because reading is paused.
//
// A handler's callbacks must be serialized, but the deferred ones run on
// another thread than the transport's. So an event that arrives while they run
// is deferred too.
class WaitingHandler : public StreamHandler,
                       public std::enable_shared_from_this<WaitingHandler> {
 public:
  using Begin = std::function<std::shared_ptr<StreamHandler>(
      std::shared_ptr<StreamSink>)>;

  WaitingHandler(Begin begin, std::shared_ptr<StreamSink> sink)
      : begin_(std::move(begin)), sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    {
      const MutexLock lock(&mutex_);
      if (!through_) {
        message_ = std::string(bytes);
        return false;
      }
    }
    return handler_->OnMessage(bytes);
  }
  // A handler that has not written yet cannot be waiting for buffer space.
  void OnWritable() override {
    if (IsAuthorizedOrDefer(&writable_)) handler_->OnWritable();
  }
  void OnReadsDone() override {
    if (IsAuthorizedOrDefer(&reads_done_)) handler_->OnReadsDone();
  }
  void OnDone() override {
    if (IsAuthorizedOrDefer(&done_)) handler_->OnDone();
  }

  // The login has been applied, or never will be.
  void Resume(const Status& status) {
    handler_ = status.ok() ? begin_(sink_) : RefuseCall(status, sink_.get());
    while (PassOne()) {
    }
  }

 private:
  // Returns false if the event was deferred.
  bool IsAuthorizedOrDefer(bool* happened) {
    const MutexLock lock(&mutex_);
    *happened = !through_;
    return through_;
  }

  // Delivers the oldest deferred event. Returns false if there is none; later
  // events are then delivered directly.
  bool PassOne() {
    std::optional<std::string> message;
    bool writable = false, reads_done = false, done = false;
    {
      const MutexLock lock(&mutex_);
      message = std::exchange(message_, std::nullopt);
      writable = std::exchange(writable_, false);
      reads_done = std::exchange(reads_done_, false);
      done = std::exchange(done_, false);
      if (!message && !writable && !reads_done && !done) {
        through_ = true;
        return false;
      }
    }
    const bool go_on = message && handler_->OnMessage(*message);
    if (writable) handler_->OnWritable();
    if (reads_done) handler_->OnReadsDone();
    if (done) handler_->OnDone();
    if (go_on) sink_->ReadMore();
    return true;
  }

  const Begin begin_;
  const std::shared_ptr<StreamSink> sink_;
  std::shared_ptr<StreamHandler> handler_;  // set before through_
  Mutex mutex_;
  bool through_ GUARDED_BY(mutex_) = false;
  std::optional<std::string> message_ GUARDED_BY(mutex_);
  bool writable_ GUARDED_BY(mutex_) = false;
  bool reads_done_ GUARDED_BY(mutex_) = false;
  bool done_ GUARDED_BY(mutex_) = false;
};

}  // namespace

void AwaitToken(node::Node* node, UnaryMethod* method) {
  method->call = [node, catch_up = CatchUp(node, method->path),
                  call = std::move(method->call)](
                     const node::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply) {
    if (!catch_up.Needed(credentials)) {
      return call(credentials, request, arena, std::move(reply));
    }
    node->ReadIndex([call, credentials, request = std::string(request), arena,
                     reply = std::move(reply)](const Status& status) {
      if (!status.ok()) return reply(status);
      call(credentials, request, arena, reply);
    });
  };
}

void AwaitToken(node::Node* node, const node::Credentials& credentials,
                std::function<void(const Status&)> done) {
  if (!CatchUp(node, "").Needed(credentials)) return done(Status::Ok());
  node->ReadIndex(std::move(done));
}

void AwaitToken(node::Node* node, StreamMethod* method) {
  method->open =
      [node, catch_up = CatchUp(node, method->path),
       begin = std::move(method->open)](const std::shared_ptr<StreamSink>& sink)
      -> std::shared_ptr<StreamHandler> {
    if (!catch_up.Needed(sink->credentials())) return begin(sink);
    auto handler = std::make_shared<WaitingHandler>(begin, sink);
    node->ReadIndex(
        [handler](const Status& status) { handler->Resume(status); });
    return handler;
  };
}

}  // namespace strata::rpc
