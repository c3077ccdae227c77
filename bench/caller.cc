#include "bench/caller.h"

#include <semaphore>
#include <utility>

#include "base/check.h"
#include "client/channel.h"

namespace strata::bench {
namespace {

// All of it runs on the channel's thread.
class StrataCaller : public Caller {
 public:
  explicit StrataCaller(const LoadOptions& options)
      : terms_{.as = options.token.empty() ? client::CallTerms::As::kNobody
                                           : client::CallTerms::As::kToken,
               .token = options.token} {
    ClientOptions client;
    client.endpoints = {options.target};
    client.tls.trust_any_server = options.tls;
    client.connections = options.connections;
    auto channel = client::Channel::New(client);
    CHECK(channel.ok()) << channel.status();
    channel_ = std::move(*channel);
  }

  void Run(const Load& load) override {
    load_ = &load;
    channel_->loop()->Post([this] { Begin(); });
    over_.acquire();
  }

  void Start(int slot, const std::string& method,
             const std::string& request) override {
    channel_->Call(method, request, terms_,
                   [this, slot](const StatusOr<std::string>& answer) {
                     load_->ended(slot, answer.status());
                     Begin();
                   });
  }

 private:
  void Begin() {
    if (ended_) return;
    const Clock::time_point next = load_->begin();
    if (load_->over()) {
      ended_ = true;
      return over_.release();
    }
    if (wakes_at_ <= next && wakes_at_ > Clock::now()) return;
    wakes_at_ = next;
    channel_->loop()->After(next - Clock::now(), [this] { Begin(); });
  }

  const client::CallTerms terms_;
  const Load* load_ = nullptr;
  bool ended_ = false;
  Clock::time_point wakes_at_{};
  std::binary_semaphore over_{0};
  std::unique_ptr<client::Channel> channel_;  // the first to end
};

}  // namespace

std::unique_ptr<Caller> Caller::New(const LoadOptions& options) {
  if (options.client == LoadClient::kGrpc) return NewGrpcCaller(options);
  return std::make_unique<StrataCaller>(options);
}

}  // namespace strata::bench
