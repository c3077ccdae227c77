#include "rpc/callers/metered_route.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/etcd_errors.h"
#include "base/json/fields.h"
#include "base/mutex.h"
#include "rpc/gateway/call_settings.h"
#include "rpc/gateway/codes.h"

namespace strata::rpc {
namespace {

constexpr size_t kMaxAuditedBodyBytes = 64 << 10;

// The console's errors are the gateway's, which has the code in its body.
Status ResultOf(const HttpResponse& response) {
  if (response.status < 400) return Status::Ok();
  const JsonFields json(response.body);
  const auto code = json.Unsigned("code");
  const auto message = json.String("message");
  if (!code || !message) {
    return Status(
        response.status == 403 ? Code::kPermissionDenied : Code::kUnknown,
        response.body);
  }
  return ReceivedError(static_cast<Code>(*code), *message);
}

class MeteredExchange : public HttpSink {
 public:
  MeteredExchange(Admitter* admitter, const CallKind* kind,
                  CallSettings settings, std::shared_ptr<HttpSink> sink)
      : admitter_(admitter),
        settings_(std::move(settings)),
        sink_(std::move(sink)),
        call_(admitter->Start(kind, settings_.credentials())) {}

  // Calls `serve`, now or after a delay, or else replies with the refusal.
  // `serve` keeps this object alive.
  void Admit(bool exempt, const std::function<void()>& serve) {
    MutexLock lock(&mutex_);
    if (ended_) return;
    Admitted call = call_;
    call.charge.exempt = exempt;
    const std::optional<Status> admitted =
        admitter_->Admit("", /*waits=*/true, &call);
    lock.Unlock();
    if (admitted) return Proceed(*admitted, std::move(call), serve);
    admitter_->Delay(
        call, settings_.credentials(),
        [this, call, serve](const Admitter::Decision& decision) mutable {
          const Status result = Conclude(decision, &call);
          Proceed(result, std::move(call), serve);
        });
  }

  void OnBody(std::string_view bytes) {
    const MutexLock lock(&mutex_);
    if (ended_) return;
    call_.identity.account->AddReceived(bytes.size());
    if (call_.record == nullptr) return;
    body_ += bytes.substr(0, kMaxAuditedBodyBytes - body_.size());
  }

  void End(const Status& result, std::string_view response) {
    const MutexLock lock(&mutex_);
    if (std::exchange(ended_, true)) return;
    if (!body_.empty()) AuditKeys();
    admitter_->Finish(result, response, &call_);
  }

  void Reply(HttpResponse response) override {
    End(ResultOf(response), response.body);
    sink_->Reply(std::move(response));
  }
  void Begin(int status, std::vector<HttpRequest::Header> headers) override {
    End(ResultOf({.status = status}), "");
    sink_->Begin(status, std::move(headers));
  }
  bool Writable() const override { return sink_->Writable(); }
  void Write(std::string bytes) override { sink_->Write(std::move(bytes)); }
  void Finish() override { sink_->Finish(); }
  void Abort() override { sink_->Abort(); }
  void ReadMore() override { sink_->ReadMore(); }

 private:
  Status Conclude(const Admitter::Decision& decision, Admitted* call) {
    const MutexLock lock(&mutex_);
    return admitter_->Conclude(decision, call);
  }

  // call_ gets its charge only here, so End never returns one that is not held.
  void Proceed(const Status& admitted, Admitted call,
               const std::function<void()>& serve) {
    {
      const MutexLock lock(&mutex_);
      call_ = std::move(call);
      if (ended_) {
        call_.record = nullptr;  // End has written it
        return admitter_->Finish(admitted, "", &call_);
      }
    }
    if (admitted.ok()) return serve();
    Reply(GatewayError(admitted, admitter_->options().node->level()));
  }

  void AuditKeys() REQUIRES(mutex_) {
    const JsonFields json(body_);
    for (const char* const name : {"key", "prefix"}) {
      const auto field = json.String(name);
      if (!field) continue;
      const auto bytes = DecodeAnyBase64(*field);
      if (bytes.ok()) call_.record->AddRequestField(name, *bytes);
    }
  }

  Admitter* const admitter_;
  const CallSettings settings_;
  const std::shared_ptr<HttpSink> sink_;

  Mutex mutex_;
  Admitted call_ GUARDED_BY(mutex_);
  std::string body_ GUARDED_BY(mutex_);  // only for the audit log
  bool ended_ GUARDED_BY(mutex_) = false;
};

// After a delay, another thread than the transport's ends the body, so the
// mutex keeps the handler's callbacks apart.
class MeteredBody : public HttpHandler,
                    public std::enable_shared_from_this<MeteredBody> {
 public:
  MeteredBody(std::shared_ptr<MeteredExchange> exchange, bool exempt,
              std::shared_ptr<HttpHandler> handler)
      : exchange_(std::move(exchange)),
        exempt_(exempt),
        handler_(std::move(handler)) {}

  bool OnBody(std::string_view bytes) override {
    exchange_->OnBody(bytes);
    const MutexLock lock(&mutex_);
    return handler_->OnBody(bytes);
  }
  void OnBodyEnd() override {
    exchange_->Admit(exempt_, [self = shared_from_this()] { self->Serve(); });
  }
  void OnWritable() override {
    const MutexLock lock(&mutex_);
    handler_->OnWritable();
  }
  void OnDone() override {
    exchange_->End(Status(Code::kCanceled, "context canceled"), "");
    const MutexLock lock(&mutex_);
    std::exchange(handler_, nullptr)->OnDone();
  }

 private:
  void Serve() {
    const MutexLock lock(&mutex_);
    if (handler_ != nullptr) handler_->OnBodyEnd();
  }

  const std::shared_ptr<MeteredExchange> exchange_;
  const bool exempt_;

  Mutex mutex_;
  std::shared_ptr<HttpHandler> handler_ GUARDED_BY(mutex_);  // null: done
};

}  // namespace

std::shared_ptr<HttpHandler> OpenMeteredRoute(
    Admitter* admitter, const CallKind* kind,
    const decltype(HttpRoute::open)& begin, HttpRequest request,
    std::shared_ptr<HttpSink> sink) {
  StatusOr<CallSettings> settings = ReadCallSettings(request);
  auto exchange = std::make_shared<MeteredExchange>(
      admitter, kind,
      settings.ok() ? *std::move(settings) : CallSettings{.peer = request.peer},
      std::move(sink));
  // Without auth the operator is just a host, and must still see the reports.
  const bool exempt = request.method == "GET" &&
                      !admitter->options().node->auth()->store().enabled();
  std::shared_ptr<HttpHandler> handler = begin(std::move(request), exchange);
  return std::make_shared<MeteredBody>(std::move(exchange), exempt,
                                       std::move(handler));
}

}  // namespace strata::rpc
