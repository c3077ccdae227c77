#include "rpc/channel/channel.h"

#include <atomic>
#include <tuple>
#include <utility>

#include "base/loop/detached.h"
#include "rpc/channel/balancer.h"
#include "rpc/channel/http2_connector.h"
#include "rpc/channel/waiter.h"
#include "rpc/net/io_loop.h"
#include "rpc/net/io_thread.h"

namespace strata::client {
namespace {

// A channel's thread and the objects bound to it. Destroyed on another thread.
struct Runtime {
  ~Runtime() {
    thread.Run([this] {
      balancer = nullptr;
      connector = nullptr;
      loop = nullptr;
    });
  }

  rpc::IoThread thread{"strata-client"};
  std::unique_ptr<Loop> loop = rpc::NewIoLoop(&thread);
  std::unique_ptr<Connector> connector;
  std::unique_ptr<Channel> balancer;
};

// A stream that any thread may use. State holds the fields that are bound to
// the channel's thread.
class ThreadSafeStream : public Stream {
 public:
  // Sees the stream become writable before the reader does.
  struct State : StreamReader {
    explicit State(std::shared_ptr<StreamReader> r) : reader(std::move(r)) {}

    bool OnMessage(std::string_view bytes) override {
      return reader->OnMessage(bytes);
    }
    void OnWritable() override {
      writable = true;
      reader->OnWritable();
    }
    void OnEnd(const Status& status) override { reader->OnEnd(status); }

    const std::shared_ptr<StreamReader> reader;
    std::unique_ptr<Stream> stream;
    std::atomic<bool> writable = true;
  };

  ThreadSafeStream(Runtime* runtime, std::shared_ptr<State> state)
      : runtime_(runtime), state_(std::move(state)) {}
  ~ThreadSafeStream() override {
    if (runtime_->thread.InThread()) {
      state_->stream = nullptr;
    } else {
      FaultDomain::Cleanup([this] {
        runtime_->thread.Run([this] { state_->stream = nullptr; });
      });
      // The stream must not be destroyed on this thread.
      std::ignore = state_->stream.release();
    }
  }

  bool Writable() const override { return state_->writable; }
  void Write(std::string message) override {
    Do([state = state_, message = std::move(message)]() mutable {
      if (state->stream == nullptr) return;
      state->stream->Write(std::move(message));
      if (!state->stream->Writable()) state->writable = false;
    });
  }
  void EndWrites() override {
    Do([state = state_] {
      if (state->stream != nullptr) state->stream->EndWrites();
    });
  }
  void ReadMore() override {
    Do([state = state_] {
      if (state->stream != nullptr) state->stream->ReadMore();
    });
  }

 private:
  template <typename Function>
  void Do(Function function) {
    if (runtime_->thread.InThread()) return function();
    runtime_->thread.Post(std::move(function));
  }

  Runtime* const runtime_;
  const std::shared_ptr<State> state_;
};

class ThreadedChannel : public Channel {
 public:
  Status Start(const ClientOptions& options) {
    runtime_ = std::make_unique<Runtime>();
    ASSIGN_OR_RETURN(runtime_->connector,
                     NewHttp2Connector(&runtime_->thread, options));
    Status made;
    runtime_->thread.Run([&] {
      auto balancer =
          Balancer::New(options, runtime_->loop.get(),
                        runtime_->connector.get(), Random::SeedFromSystem());
      made = balancer.status();
      if (balancer.ok()) runtime_->balancer = std::move(balancer).value();
    });
    return made;
  }

  ~ThreadedChannel() override {
    if (runtime_ == nullptr || !runtime_->thread.InThread()) return;
    Shutdown();
    // A thread cannot join itself. If no other thread can be started, it is
    // left idle.
    TryRunDetached([runtime = runtime_.release()] {
      delete runtime;
    }).IgnoreError();
  }

  void Shutdown() override {
    OnThread([this] { runtime_->balancer = nullptr; });
  }

  void Call(std::string_view method, std::string request,
            const CallSettings& settings, Done done) override {
    Runtime* const runtime = runtime_.get();
    if (runtime->thread.InThread() && runtime->balancer != nullptr) {
      return runtime->balancer->Call(method, std::move(request), settings,
                                     std::move(done));
    }
    runtime->thread.Post([runtime, method = std::string(method),
                          request = std::move(request), settings,
                          done = std::move(done)]() mutable {
      if (runtime->balancer == nullptr) return done(ClosedError());
      runtime->balancer->Call(method, std::move(request), settings,
                              std::move(done));
    });
  }

  std::unique_ptr<Stream> Open(std::string_view method,
                               const CallSettings& settings,
                               std::shared_ptr<StreamReader> reader) override {
    Runtime* const runtime = runtime_.get();
    auto state = std::make_shared<ThreadSafeStream::State>(std::move(reader));
    auto stream = std::make_unique<ThreadSafeStream>(runtime, state);
    auto begin = [runtime, state, method = std::string(method), settings] {
      if (runtime->balancer == nullptr) return state->OnEnd(ClosedError());
      state->stream = runtime->balancer->Open(method, settings, state);
    };
    if (runtime->thread.InThread()) {
      begin();
    } else {
      runtime->thread.Post(std::move(begin));
    }
    return stream;
  }

  std::vector<std::string> endpoints() const override {
    std::vector<std::string> endpoints;
    OnThread([&] {
      if (runtime_->balancer == nullptr) return;
      endpoints = runtime_->balancer->endpoints();
    });
    return endpoints;
  }
  Status SetEndpoints(const std::vector<std::string>& endpoints) override {
    Status status = ClosedError();
    OnThread([&] {
      if (runtime_->balancer == nullptr) return;
      status = runtime_->balancer->SetEndpoints(endpoints);
    });
    return status;
  }
  bool DropToken() override {
    bool dropped = false;
    OnThread([&] {
      if (runtime_->balancer != nullptr) {
        dropped = runtime_->balancer->DropToken();
      }
    });
    return dropped;
  }
  Loop* loop() override { return runtime_->loop.get(); }

 private:
  void OnThread(const std::function<void()>& function) const {
    if (runtime_->thread.InThread()) return function();
    runtime_->thread.Run(function);
  }

  // Its balancer is null once it is shut down.
  std::unique_ptr<Runtime> runtime_;
};

}  // namespace

StatusOr<std::unique_ptr<Channel>> Channel::New(const ClientOptions& options) {
  auto channel = std::make_unique<ThreadedChannel>();
  RETURN_IF_ERROR(channel->Start(options));
  return channel;
}

StatusOr<std::string> Channel::CallAndWait(std::string_view method,
                                           std::string request,
                                           const CallSettings& settings) {
  if (loop()->InLoop()) return CallbackWaitsError();
  Waiter<std::string> waiter;
  Call(method, std::move(request), settings, waiter.taker());
  return waiter.Wait();
}

Status CallbackWaitsError() {
  return FailedPreconditionError(
      "a blocking call inside a callback would deadlock the client's thread; "
      "use the form of the call that takes a callback");
}

}  // namespace strata::client
