#include "extras/proxy/keep_alives.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/limits.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/unary.h"

namespace strata::proxy {

using client::Renewals;

// After this, the client's stream ends with Unavailable, and the client retries
// here or at another endpoint. Three default election timeouts.
constexpr Duration kRenewalTimeout = std::chrono::seconds(3);

// One client's stream. The transport's callbacks are posted to the channel's
// thread, which owns the state.
class KeepAlives::Call : public rpc::StreamHandler,
                         public std::enable_shared_from_this<Call> {
 public:
  Call(KeepAlives* parent, std::shared_ptr<rpc::StreamSink> sink)
      : parent_(parent), sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    etcdserverpb::LeaseKeepAliveRequest request;
    if (const Status parsed = rpc::ParseRequest(bytes, &request);
        !parsed.ok()) {
      sink_->Finish(parsed);
      return false;
    }
    Post([this, lease = request.id()] { Renew(lease); });
    return false;
  }
  void OnWritable() override {}
  void OnReadsDone() override {
    Post([this] {
      reads_done_ = true;
      FinishIfDone();
    });
  }
  void OnDone() override {
    Post([this] {
      over_ = true;
      renewals_ = nullptr;
    });
  }

 private:
  void Post(std::function<void()> function) {
    parent_->channel_->loop()->Post(
        [self = shared_from_this(), function = std::move(function)] {
          if (!self->over_) function();
        });
  }

  void Renew(int64_t lease) {
    const std::string token(sink_->credentials().token);
    if (renewals_ == nullptr) renewals_ = parent_->RenewalsOf(token);
    ++pending_;
    renewals_->Renew(LeaseId(lease), kRenewalTimeout,
                     [self = shared_from_this()](const auto& response) {
                       self->Answer(response);
                     });
    paused_ = pending_ >= limits::kProxyPendingRequests;
    if (!paused_) sink_->ReadMore();
  }

  void Answer(const StatusOr<std::string>& response) {
    --pending_;
    if (over_) return;
    if (!response.ok()) return sink_->Finish(response.status());
    sink_->Write(rpc::StreamMessage(std::string(*response)));
    if (std::exchange(paused_, false)) sink_->ReadMore();
    FinishIfDone();
  }

  void FinishIfDone() {
    if (reads_done_ && pending_ == 0) sink_->Finish(Status::Ok());
  }

  KeepAlives* const parent_;
  const std::shared_ptr<rpc::StreamSink> sink_;
  // Bound to the channel's thread.
  std::shared_ptr<Renewals> renewals_;
  uint64_t pending_ = 0;
  bool paused_ = false;
  bool reads_done_ = false;
  bool over_ = false;
};

rpc::StreamMethod KeepAlives::Method() {
  return {"/etcdserverpb.Lease/LeaseKeepAlive",
          [this](std::shared_ptr<rpc::StreamSink> sink) {
            return std::make_shared<Call>(this, std::move(sink));
          }};
}

std::shared_ptr<Renewals> KeepAlives::RenewalsOf(const std::string& token) {
  std::erase_if(renewals_,
                [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<Renewals>& known = renewals_[callers_->IdentityOf(token)];
  std::shared_ptr<Renewals> renewals = known.lock();
  if (renewals == nullptr) {
    renewals = std::make_shared<Renewals>(channel_);
    known = renewals;
  }
  renewals->SetToken(token);
  return renewals;
}

}  // namespace strata::proxy
