#include "rpc/callers/gate.h"

#include <memory>
#include <new>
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

}  // namespace

CallerGate::CallerGate(const GateOptions& options)
    : admitter_(std::make_unique<Admitter>(options)) {}

CallerGate::~CallerGate() = default;

std::vector<UnaryMethod> CallerGate::Wrap(std::vector<UnaryMethod> methods) {
  CallObserver* const observer = admitter_->options().observer;
  for (UnaryMethod& method : methods) {
    method.call =
        [admitter = admitter_.get(),
         kind = admitter_->Keep(CallKind::Of(method.path, method.through_log)),
         stats = observer == nullptr ? nullptr : observer->Find(method.path),
         serve = std::move(method.call)](
            const server::Credentials& given, std::string_view request,
            google::protobuf::Arena* arena, Reply reply) {
          MeteredReply metered = {admitter, admitter->Start(kind, given),
                                  std::move(reply)};
          Status admitted =
              admitter->Admit(request, /*waits=*/true, &metered.call);
          if (!admitted.ok()) {
            if (stats != nullptr) stats->CountRefused(admitted.code());
            return metered(std::move(admitted));
          }
          server::Credentials credentials = given;
          credentials.caller = metered.call.identity.account->name();
          // Only gRPC has an origin. Its calls are the hot path, and save an
          // allocation. The gateway's reply owns the arena, so it cannot be
          // kept there.
          if (given.origin == nullptr) {
            return serve(credentials, request, arena, std::move(metered));
          }
          serve(credentials, request, arena,
                OnArena(std::move(metered), arena));
        };
  }
  return methods;
}

std::vector<StreamMethod> CallerGate::Wrap(std::vector<StreamMethod> streams) {
  for (StreamMethod& stream : streams) {
    stream.open =
        [admitter = admitter_.get(),
         kind =
             admitter_->Keep(CallKind::Of(stream.path, /*through_log=*/false)),
         open = std::move(stream.open)](std::shared_ptr<StreamSink> sink) {
          return OpenMeteredStream(admitter, kind, open, std::move(sink));
        };
  }
  return streams;
}

HttpRoute CallerGate::Wrap(HttpRoute route) {
  route.open = [admitter = admitter_.get(),
                kind = admitter_->Keep({.name = route.path}),
                open = std::move(route.open)](HttpRequest request,
                                              std::shared_ptr<HttpSink> sink) {
    return OpenMeteredRoute(admitter, kind, open, std::move(request),
                            std::move(sink));
  };
  return route;
}

}  // namespace strata::rpc
