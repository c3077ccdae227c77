#include "rpc/callers/metered_route.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/etcd_errors.h"
#include "base/mutex.h"
#include "rpc/gateway/call_settings.h"
#include "rpc/gateway/codes.h"

namespace strata::rpc {
namespace {

constexpr size_t kMaxAuditedBodyBytes = 64 << 10;

// The console's errors are the gateway's, which has the code in its body.
Status ResultOf(const HttpResponse& response) {
  if (response.status < 400) return Status::Ok();
  const auto json =
      nlohmann::json::parse(response.body, nullptr, /*allow_exceptions=*/false);
  const auto code = json.find("code");
  const auto message = json.find("message");
  if (code == json.end() || !code->is_number_unsigned() ||
      message == json.end() || !message->is_string()) {
    return Status(
        response.status == 403 ? Code::kPermissionDenied : Code::kUnknown,
        response.body);
  }
  return ReceivedError(code->get<Code>(), message->get<std::string>());
}

class MeteredExchange : public HttpSink {
 public:
  MeteredExchange(Admitter* admitter, const CallKind* kind,
                  CallSettings settings, std::shared_ptr<HttpSink> sink)
      : admitter_(admitter),
        settings_(std::move(settings)),
        sink_(std::move(sink)),
        call_(admitter->Start(kind, settings_.credentials())) {}

  Status Admit(bool exempt) {
    const MutexLock lock(&mutex_);
    call_.charge.exempt = exempt;
    return admitter_->Admit("", /*waits=*/true, &call_);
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
  void AuditKeys() REQUIRES(mutex_) {
    const auto json =
        nlohmann::json::parse(body_, nullptr, /*allow_exceptions=*/false);
    for (const char* const name : {"key", "prefix"}) {
      const auto field = json.find(name);
      if (field == json.end() || !field->is_string()) continue;
      const auto bytes = DecodeAnyBase64(field->get<std::string>());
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

class MeteredBody : public HttpHandler {
 public:
  MeteredBody(std::shared_ptr<MeteredExchange> exchange,
              std::shared_ptr<HttpHandler> handler)
      : exchange_(std::move(exchange)), handler_(std::move(handler)) {}

  bool OnBody(std::string_view bytes) override {
    exchange_->OnBody(bytes);
    return handler_->OnBody(bytes);
  }
  void OnBodyEnd() override { handler_->OnBodyEnd(); }
  void OnWritable() override { handler_->OnWritable(); }
  void OnDone() override {
    exchange_->End(Status(Code::kCanceled, "context canceled"), "");
    handler_->OnDone();
  }

 private:
  const std::shared_ptr<MeteredExchange> exchange_;
  const std::shared_ptr<HttpHandler> handler_;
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
  server::Node* const node = admitter->options().node;
  const Status admitted = exchange->Admit(
      /*exempt=*/request.method == "GET" && !node->auth()->store().enabled());
  std::shared_ptr<HttpHandler> handler =
      admitted.ok()
          ? begin(std::move(request), exchange)
          : ReplyAfterBody(exchange, GatewayError(admitted, node->level()));
  return std::make_shared<MeteredBody>(std::move(exchange), std::move(handler));
}

}  // namespace strata::rpc
