#include "rpc/callers/gate.h"

#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <utility>

#include "rpc/callers/admitter.h"
#include "rpc/callers/metered_route.h"
#include "rpc/callers/metered_stream.h"
#include "rpc/monitor/call_stats.h"

namespace strata::rpc {
namespace {

// The reply of a unary call, which first settles its charge.
struct MeteredReply {
  Admitter* admitter;
  Admitted call;
  Reply reply;

  void Settle(const StatusOr<std::string>& answer) {
    admitter->Finish(answer.status(),
                     answer.ok() ? *answer : std::string_view(), &call);
  }
  void operator()(StatusOr<std::string> answer) {
    Settle(answer);
    reply(std::move(answer));
  }
};

// Keeps `metered` on the arena, so that the Reply needs no allocation. It is
// destroyed on the thread that has just used it, before the arena can be freed.
Reply OnArena(MeteredReply&& metered, google::protobuf::Arena* arena) {
  static_assert(alignof(MeteredReply) <= 8);  // as the arena aligns
  auto* const kept = new (google::protobuf::Arena::CreateArray<char>(
      arena, sizeof(MeteredReply))) MeteredReply(std::move(metered));
  return [kept](StatusOr<std::string> answer) {
    kept->Settle(answer);
    const Reply reply = std::move(kept->reply);
    std::destroy_at(kept);
    reply(std::move(answer));
  };
}

// One unary method behind the gate.
class MeteredMethod : public std::enable_shared_from_this<MeteredMethod> {
 public:
  MeteredMethod(Admitter* admitter, const UnaryMethod& method)
      : admitter_(admitter),
        kind_(admitter->Keep(CallKind::Of(method.path))),
        serve_(method.call) {
    if (CallObserver* const observer = admitter->options().observer) {
      stats_ = observer->Find(method.path);
    }
  }

  void Call(const node::Credentials& given, std::string_view request,
            google::protobuf::Arena* arena, Reply reply) const {
    MeteredReply metered = {admitter_, admitter_->Start(kind_, given),
                            std::move(reply)};
    if (const std::optional<Status> admitted =
            admitter_->Admit(request, /*waits=*/true, &metered.call)) {
      return Serve(*admitted, given, request, arena, std::move(metered));
    }
    const auto kept = std::make_shared<MeteredReply>(std::move(metered));
    admitter_->Delay(
        kept->call, given,
        [self = shared_from_this(), kept, given, copy = std::string(request),
         arena](const Admitter::Decision& decision) {
          const Status admitted =
              self->admitter_->Conclude(decision, &kept->call);
          self->Serve(admitted, given, copy, arena, std::move(*kept));
        });
  }

 private:
  void Serve(const Status& admitted, node::Credentials credentials,
             std::string_view request, google::protobuf::Arena* arena,
             MeteredReply&& metered) const {
    if (!admitted.ok()) {
      if (stats_ != nullptr) stats_->CountRefused(admitted.code());
      return metered(admitted);
    }
    credentials.caller = metered.call.identity.account->name();
    if (metered.call.record != nullptr) {
      credentials.verified_user = metered.call.record->verified_user();
    }
    // Only gRPC has an origin. Its calls are the hot path, and save an
    // allocation. The gateway's reply owns the arena, so it cannot be kept
    // there.
    if (credentials.origin == nullptr) {
      return serve_(credentials, request, arena, std::move(metered));
    }
    serve_(credentials, request, arena, OnArena(std::move(metered), arena));
  }

  Admitter* const admitter_;
  const CallKind* const kind_;
  const decltype(UnaryMethod::call) serve_;
  CallStats* stats_ = nullptr;
};

}  // namespace

CallerGate::CallerGate(const GateOptions& options)
    : admitter_(std::make_unique<Admitter>(options)) {}

CallerGate::~CallerGate() = default;

std::vector<UnaryMethod> CallerGate::Wrap(std::vector<UnaryMethod> methods) {
  for (UnaryMethod& method : methods) {
    // Shared, because the transports copy their methods.
    method.call = std::bind_front(
        &MeteredMethod::Call,
        std::make_shared<MeteredMethod>(admitter_.get(), method));
  }
  return methods;
}

std::vector<StreamMethod> CallerGate::Wrap(std::vector<StreamMethod> streams) {
  for (StreamMethod& stream : streams) {
    stream.open =
        [admitter = admitter_.get(),
         kind = admitter_->Keep(CallKind::Of(stream.path)),
         open = std::move(stream.open)](std::shared_ptr<StreamSink> sink) {
          return OpenMeteredStream(admitter, kind, open, std::move(sink));
        };
  }
  return streams;
}

HttpRoute CallerGate::Wrap(HttpRoute route) {
  route.open = [admitter = admitter_.get(),
                kind = admitter_->Keep(
                    {.name = route.path,
                     .info = {.effect = Effect::kRead, .traits = kOfKeys}}),
                open = std::move(route.open)](HttpRequest request,
                                              std::shared_ptr<HttpSink> sink) {
    return OpenMeteredRoute(admitter, kind, open, std::move(request),
                            std::move(sink));
  };
  return route;
}

void CallerGate::Refused(std::string_view path,
                         const node::Credentials& credentials,
                         const Status& why) {
  if (admitter_->options().audit == nullptr) return;
  const CallKind kind = CallKind::Of(path);
  Admitted call = admitter_->Start(&kind, credentials);
  admitter_->Finish(why, "", &call);
}

void CallerGate::StopDelaying() { admitter_->StopDelaying(); }

}  // namespace strata::rpc
