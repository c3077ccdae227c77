#include "rpc/gateway/gateway.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "node/limits/load/budget.h"
#include "rpc/api/method_table.h"
#include "rpc/gateway/async_semaphore.h"
#include "rpc/gateway/call_settings.h"
#include "rpc/gateway/codec.h"
#include "rpc/gateway/codes.h"
#include "rpc/gateway/json_value.h"
#include "rpc/gateway/stream_exchange.h"
#include "rpc/http/text.h"
#include "rpc/net/io_pool.h"

namespace strata::rpc {
namespace {

constexpr std::string_view kRoot = "/v3/";
constexpr std::string_view kOldRoot = "/v3beta/";
// The limit on a stream's whole request body.
constexpr uint64_t kMaxStreamBodyBytes = uint64_t{1} << 40;

// A response exists as a message, as text in a buffer that has grown, and in
// the transport's output. Field names and quotes add to each key-value.
constexpr node::ResponseCost kJsonCost = {.per_byte = 4, .per_key = 256};

// JSON enlarges a request with base64, field names and quotes.
uint64_t MaxBodyBytes(const GatewayOptions& options) {
  return 2 * (options.max_request_bytes + limits::kGrpcOverheadBytes);
}

// The state that the calls of all methods share.
struct GatewayDeps {
  explicit GatewayDeps(const GatewayOptions& given) : options(given) {
    const uint32_t places = options.max_concurrent_streams;
    if (places == 0 || places == UINT32_MAX) return;
    semaphore = std::make_unique<AsyncSemaphore>(places, options.loop);
  }

  const GatewayOptions options;
  std::unique_ptr<AsyncSemaphore> semaphore;  // null: unlimited
};

Status DeadlineExceeded() {
  return Status(Code::kDeadlineExceeded, "context deadline exceeded");
}

// Serves one unary method.
class UnaryPlace : public std::enable_shared_from_this<UnaryPlace> {
 public:
  UnaryPlace(std::shared_ptr<GatewayDeps> world, UnaryMethod method)
      : world_(std::move(world)),
        method_(std::move(method)),
        codec_(method_.path, options().level) {}

  class Call;
  // Returns null if it has already replied.
  std::shared_ptr<Call> Serve(const HttpRequest& head, const std::string& body,
                              std::shared_ptr<node::CallBudget> budget,
                              const HttpReply& reply) const;
  HttpResponse Answer(const StatusOr<std::string>& answer) const;
  void ReportTooLarge(const HttpRequest& head) const;

 private:
  const GatewayOptions& options() const { return world_->options; }
  StatusOr<std::string> Read(const HttpRequest& head,
                             const std::string& body) const;

  const std::shared_ptr<GatewayDeps> world_;
  const UnaryMethod method_;
  const Codec codec_;
};

// One call. Gets one reply: the method's, or a timeout.
class UnaryPlace::Call : public std::enable_shared_from_this<Call> {
 public:
  Call(std::shared_ptr<const UnaryPlace> place, CallSettings settings,
       std::string request, std::shared_ptr<node::CallBudget> budget,
       HttpReply reply)
      : place_(std::move(place)),
        settings_(std::move(settings)),
        request_(std::move(request)),
        budget_(std::move(budget)),
        reply_(std::move(reply)) {}

  void Start() {
    if (const IoPool* const threads = place_->options().http_threads) {
      home_ = threads->Current();
    }
    if (settings_.timeout) {
      timer_ = place_->options().loop->After(
          *settings_.timeout,
          [self = shared_from_this()] { self->Answer(DeadlineExceeded()); });
    }
    AsyncSemaphore* const semaphore = place_->world_->semaphore.get();
    if (semaphore == nullptr) return Run();
    ticket_ = semaphore->Enter([self = shared_from_this()] {
      if (self->answered_) return false;
      self->Run();
      return true;
    });
  }

  // The client has disconnected, so cancel work that has not started.
  void GiveUp() {
    budget_->Cancel();
    if (answered_.exchange(true)) return;
    if (timer_ != 0) place_->options().loop->Cancel(timer_);
    if (ticket_ != 0) place_->world_->semaphore->GiveUp(ticket_);
  }

 private:
  void Run() {
    const Admission& admit = place_->options().admit;
    if (admit != nullptr) {
      const Status refused = admit(settings_.Metadata(/*is_stream=*/false));
      if (!refused.ok()) return Done(refused);
    }
    node::Credentials credentials = settings_.credentials();
    credentials.budget = budget_.get();
    // It must not wait for a rate while it holds a permit that others need.
    if (place_->world_->semaphore != nullptr) credentials.timeout = {};
    place_->method_.call(
        credentials, request_, &arena_,
        [self = shared_from_this()](StatusOr<std::string> answer) {
          self->Done(std::move(answer));
        });
  }

  void Done(StatusOr<std::string> answer) {
    AsyncSemaphore* const semaphore = place_->world_->semaphore.get();
    if (semaphore != nullptr) semaphore->Leave();
    if (home_ == nullptr || home_->InThread() ||
        !place_->options().node_loop->InLoop()) {
      return Answer(answer);
    }
    home_->Post([self = shared_from_this(), answer = std::move(answer)] {
      self->Answer(answer);
    });
  }

  void Answer(const StatusOr<std::string>& answer) {
    if (answered_.exchange(true)) return;
    if (timer_ != 0) place_->options().loop->Cancel(timer_);
    HttpResponse response = place_->Answer(answer);
    // After an error the method may still be running, and using the budget.
    if (answer.ok()) budget_->Settle(response.body.size());
    response.prepaid = true;
    reply_(std::move(response));
  }

  const std::shared_ptr<const UnaryPlace> place_;
  const CallSettings settings_;
  const std::string request_;
  // Shared with the exchange, which lasts until the response is sent.
  const std::shared_ptr<node::CallBudget> budget_;
  const HttpReply reply_;
  google::protobuf::Arena arena_;  // holds the request until the reply
  IoThread* home_ = nullptr;  // that received the request; constant after Start
  std::atomic<bool> answered_ = false;
  std::atomic<Loop::TimerId> timer_ = 0;
  std::atomic<AsyncSemaphore::Ticket> ticket_ = 0;
};

std::shared_ptr<UnaryPlace::Call> UnaryPlace::Serve(
    const HttpRequest& head, const std::string& body,
    std::shared_ptr<node::CallBudget> budget, const HttpReply& reply) const {
  StatusOr<CallSettings> settings = ReadCallSettings(head);
  StatusOr<std::string> request =
      settings.ok() ? Read(head, body) : settings.status();
  if (request.ok() && settings->expired()) request = DeadlineExceeded();
  if (!request.ok()) {
    if (request.status().code() == Code::kResourceExhausted)
      ReportTooLarge(head);
    reply(Answer(request.status()));
    return nullptr;
  }
  auto call =
      std::make_shared<Call>(shared_from_this(), std::move(*settings),
                             std::move(*request), std::move(budget), reply);
  call->Start();
  return call;
}

// The HTTP exchange of a unary call.
class UnaryExchange : public HttpHandler {
 public:
  UnaryExchange(std::shared_ptr<const UnaryPlace> place, HttpRequest request,
                std::shared_ptr<HttpSink> sink)
      : place_(std::move(place)),
        request_(std::move(request)),
        sink_(std::move(sink)),
        budget_(
            std::make_shared<node::CallBudget>(request_.account, kJsonCost)) {}

  bool OnBody(std::string_view bytes) override {
    if (!refused_.ok()) return true;
    refused_ = budget_->Reserve(body_.size() + bytes.size()).ok()
                   ? Status::Ok()
                   : node::OutOfMemoryError();
    if (refused_.ok()) {
      body_.append(bytes);
    } else {
      std::string().swap(body_);
      budget_->Settle(0);
    }
    return true;
  }
  void OnBodyEnd() override {
    if (!refused_.ok()) {
      OnTooLarge();
      return sink_->Reply(place_->Answer(refused_));
    }
    call_ = place_->Serve(request_, std::exchange(body_, {}), budget_,
                          [sink = sink_](HttpResponse response) {
                            sink->Reply(std::move(response));
                          });
  }
  void OnTooLarge() override { place_->ReportTooLarge(request_); }
  void OnWritable() override {}
  void OnDone() override {
    if (const auto call = std::exchange(call_, nullptr)) call->GiveUp();
  }

 private:
  const std::shared_ptr<const UnaryPlace> place_;
  const HttpRequest request_;
  const std::shared_ptr<HttpSink> sink_;
  const std::shared_ptr<node::CallBudget> budget_;
  Status refused_;  // the body does not fit into the budget
  std::string body_;
  std::shared_ptr<UnaryPlace::Call> call_;
};

StatusOr<std::string> UnaryPlace::Read(const HttpRequest& head,
                                       const std::string& body) const {
  JsonSplitter values(SIZE_MAX);
  values.Feed(body);
  values.End();
  ASSIGN_OR_RETURN(const std::optional<std::string> value, values.Next());
  ASSIGN_OR_RETURN(std::string request,
                   codec_.Decode(value.value_or(""), head.account));
  const uint64_t max = options().max_request_bytes + limits::kGrpcOverheadBytes;
  if (request.size() > max) {
    return ResourceExhaustedError(
        Format("grpc: received message larger than max ({} vs. {})",
               request.size(), max));
  }
  return request;
}

void UnaryPlace::ReportTooLarge(const HttpRequest& head) const {
  if (options().refused == nullptr) return;
  const StatusOr<CallSettings> settings = ReadCallSettings(head);
  options().refused(method_.path,
                    settings.ok() ? settings->credentials()
                                  : node::Credentials{.peer = head.peer},
                    ResourceExhaustedError("the request is too large"));
}

HttpResponse UnaryPlace::Answer(const StatusOr<std::string>& answer) const {
  if (!answer.ok()) return GatewayError(answer.status(), options().level);
  StatusOr<std::string> text = codec_.Encode(*answer);
  if (!text.ok()) return GatewayError(text.status(), options().level);
  return {.status = 200,
          .headers = {{"Content-Type", "application/json"},
                      {"Grpc-Metadata-Content-Type", "application/grpc"}},
          .body = std::move(*text)};
}

HttpRoute FixedRoute(std::string path, uint64_t max_body_bytes,
                     HttpResponse (*answer)(Level), Level level) {
  return WholeBodyRoute(
      std::move(path), max_body_bytes,
      [answer, level](const HttpRequest&, const std::string&,
                      const HttpReply& reply) { reply(answer(level)); });
}

// A route that accepts only POST.
HttpRoute PostRoute(HttpRoute route, Level level) {
  auto refusal = std::make_shared<const HttpRoute>(
      FixedRoute(route.path, route.max_body_bytes, NoSuchMethod, level));
  route.open = [served = std::move(route.open), refusal](
                   HttpRequest request, std::shared_ptr<HttpSink> sink) {
    return request.method == "POST"
               ? served(std::move(request), std::move(sink))
               : refusal->open(std::move(request), std::move(sink));
  };
  return route;
}

std::vector<std::string> PathsOf(std::string_view method, Level level) {
  std::vector<std::string> paths;
  const MethodInfo& info = DescribeMethod(method);
  if (info.Has(kNewRoute) && !level.GatewayServesHashKv()) return paths;
  for (const std::string_view path : info.routes) {
    if (path.empty()) continue;
    paths.push_back(std::string(kOldRoot).append(path.substr(kRoot.size())));
    paths.emplace_back(path);
  }
  return paths;
}

}  // namespace

std::vector<HttpRoute> GatewayRoutes(const GatewayOptions& options,
                                     const std::vector<UnaryMethod>& methods,
                                     const std::vector<StreamMethod>& streams) {
  const uint64_t max_body = MaxBodyBytes(options);
  const auto world = std::make_shared<GatewayDeps>(options);
  std::vector<HttpRoute> routes;
  for (const UnaryMethod& method : methods) {
    const std::vector<std::string> paths = PathsOf(method.path, options.level);
    if (paths.empty()) continue;
    const auto place = std::make_shared<UnaryPlace>(world, method);
    for (const std::string& path : paths) {
      HttpRoute route{
          path, max_body,
          [place](HttpRequest request, std::shared_ptr<HttpSink> sink) {
            return std::make_shared<UnaryExchange>(place, std::move(request),
                                                   std::move(sink));
          },
          [place](const HttpRequest& head) { place->ReportTooLarge(head); }};
      routes.push_back(PostRoute(std::move(route), options.level));
    }
  }
  for (const StreamMethod& method : streams) {
    const std::vector<std::string> paths = PathsOf(method.path, options.level);
    if (paths.empty()) continue;
    const auto place = std::make_shared<const StreamPlace>(StreamPlace{
        .method = method,
        .codec = Codec(method.path, options.level),
        .level = options.level,
        .loop = options.loop,
        .max_value_bytes = max_body,
        .admit = options.admit,
        .leader_streams = options.leader_streams,
        .semaphore =
            std::shared_ptr<AsyncSemaphore>(world, world->semaphore.get())});
    for (const std::string& path : paths) {
      HttpRoute route{
          path, kMaxStreamBodyBytes,
          [place](const HttpRequest& request, std::shared_ptr<HttpSink> sink) {
            return NewStreamExchange(place, request, std::move(sink));
          }};
      routes.push_back(PostRoute(std::move(route), options.level));
    }
  }
  routes.push_back(
      WholeBodyRoute("/v3", max_body,
                     [](const HttpRequest& request, const std::string&,
                        const HttpReply& reply) {
                       reply(MovedTo(request.method, kRoot, request.query));
                     }));
  for (const std::string_view root : {kRoot, kOldRoot}) {
    routes.push_back(
        FixedRoute(std::string(root), max_body, NoSuchPath, options.level));
  }
  return routes;
}

}  // namespace strata::rpc
