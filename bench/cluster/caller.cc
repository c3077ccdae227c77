#include "bench/cluster/caller.h"

#include <future>
#include <utility>
#include <vector>

#include "rpc/channel/channel.h"

namespace strata::bench {
namespace {

class Subscriber : public client::StreamReader {
 public:
  explicit Subscriber(Caller::Done each) : each_(std::move(each)) {}

  bool OnMessage(std::string_view bytes) override {
    each_(Status::Ok(), bytes);
    return true;
  }
  void OnEnd(const Status& status) override {
    each_(StreamEndError(status), {});
  }

 private:
  const Caller::Done each_;
};

// All of it runs on the channel's thread.
class StrataCaller : public Caller {
 public:
  explicit StrataCaller(std::unique_ptr<client::Channel> channel)
      : channel_(std::move(channel)) {}

  void Run(const Load& load) override {
    std::promise<void> over;
    const std::future<void> ended = over.get_future();
    channel_->loop()->Post([&] {
      load_ = &load;
      over_ = std::move(over);
      Begin();
    });
    ended.wait();
  }

  void Call(std::string_view method, std::string request, Done done) override {
    channel_->Call(
        method, std::move(request), terms_,
        [this, done = std::move(done)](const StatusOr<std::string>& response) {
          done(response.status(),
               response.ok() ? std::string_view(*response) : "");
          Begin();
        });
  }

  void Subscribe(std::string_view method, std::string request,
                 Done each) override {
    Open(method, {.needs_leader = true}, std::move(each))
        ->Write(std::move(request));
  }

  void CallStreaming(std::string_view method, std::string request,
                     Done each) override {
    client::Stream* const stream = Open(method, terms_, std::move(each));
    stream->Write(std::move(request));
    stream->EndWrites();
  }

 private:
  client::Stream* Open(std::string_view method,
                       const client::CallSettings& settings, Done each) {
    streams_.push_back(channel_->Open(
        method, settings, std::make_shared<Subscriber>(std::move(each))));
    return streams_.back().get();
  }

  void Begin() {
    if (load_ == nullptr) return;
    const Clock::time_point next = load_->begin();
    if (load_->over()) {
      load_ = nullptr;
      streams_.clear();
      return over_.set_value();
    }
    const Clock::time_point now = Clock::now();
    if (wakes_at_ <= next && wakes_at_ > now) return;
    wakes_at_ = next;
    channel_->loop()->Cancel(timer_);
    timer_ = channel_->loop()->After(next - now, [this] { Begin(); });
  }

  // A failed read is a result of the benchmark, so the client must not hide it.
  const client::CallSettings terms_ = {.retry = false};
  Clock::time_point wakes_at_{};
  Loop::TimerId timer_ = 0;
  std::promise<void> over_;
  std::vector<std::unique_ptr<client::Stream>> streams_;
  const std::unique_ptr<client::Channel> channel_;  // destroyed first
};

}  // namespace

StatusOr<std::unique_ptr<Caller>> Caller::New(const CallerOptions& options) {
  if (options.client == LoadClient::kGrpc) return NewGrpcCaller(options);
  ASSIGN_OR_RETURN(auto channel, client::Channel::New(options.cluster));
  return std::make_unique<StrataCaller>(std::move(channel));
}

Status StreamEndError(const Status& status) {
  return status.ok() ? UnavailableError("the server closed the stream")
                     : status;
}

}  // namespace strata::bench
