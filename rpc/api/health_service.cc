#include "rpc/api/health_service.h"

#include <memory>
#include <string_view>
#include <utility>

namespace strata::rpc {
namespace {

using grpc::health::v1::HealthCheckResponse;

class HealthWatch : public StreamHandler {
 public:
  explicit HealthWatch(std::shared_ptr<StreamSink> sink)
      : sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    grpc::health::v1::HealthCheckRequest request;
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      sink_->Finish(InternalError("grpc: error unmarshalling request"));
      return false;
    }
    // An unknown service is not an error: it may appear later.
    HealthCheckResponse response;
    response.set_status(request.service().empty()
                            ? HealthCheckResponse::SERVING
                            : HealthCheckResponse::SERVICE_UNKNOWN);
    sink_->Write(StreamMessage(response.SerializeAsString()));
    return false;
  }
  void OnWritable() override {}
  void OnReadsDone() override {}
  void OnDone() override {}

 private:
  const std::shared_ptr<StreamSink> sink_;
};

}  // namespace

bool HasJoined(const node::Node& node) {
  const snapshot::Membership membership = node.membership();
  const auto self = membership.members.find(node.member_id());
  return self != membership.members.end() &&
         !(self->second.name.empty() && self->second.client_urls.empty());
}

bool AwaitsVote(const node::Node& node) {
  const snapshot::Membership membership = node.membership();
  const auto self = membership.members.find(node.member_id());
  return self != membership.members.end() && self->second.is_learner &&
         self->second.becomes_voter;
}

void HealthService::Check(
    grpc::health::v1::HealthCheckRequest* request,
    Reply reply) {  // NOLINT(performance-unnecessary-value-param):
                    // a handler owns its reply
  if (!request->service().empty()) {
    return reply(NotFoundError("unknown service"));
  }
  grpc::health::v1::HealthCheckResponse response;
  const bool serves = HasJoined(*node_) && !AwaitsVote(*node_) &&
                      node_->replication().trouble.ok();
  response.set_status(serves ? HealthCheckResponse::SERVING
                             : HealthCheckResponse::NOT_SERVING);
  reply(response.SerializeAsString());
}

StreamMethod HealthWatchMethod() {
  return {"/grpc.health.v1.Health/Watch", [](std::shared_ptr<StreamSink> sink) {
            return std::make_shared<HealthWatch>(std::move(sink));
          }};
}

}  // namespace strata::rpc
