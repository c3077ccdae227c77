#include "rpc/grpc/shared.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "rpc/grpc/call.h"
#include "rpc/grpc/connection.h"

namespace strata::rpc {
namespace {

// One for the thread that waits for the disk, one for that awaiting the client.
constexpr int kIdlePollThreads = 2;

// A connection gets 1/kConnectionShare of the budget, but at least enough for a
// large response.
constexpr uint64_t kConnectionShare = 4;
constexpr uint64_t kMinUnsentBytes = 16 << 20;

uint64_t MaxUnsentBytes(uint64_t budget) {
  return std::max(kMinUnsentBytes, budget / kConnectionShare);
}

}  // namespace

GrpcShared::GrpcShared(const GrpcServerOptions& given,
                       std::vector<UnaryMethod> unary,
                       std::vector<StreamMethod> streams,
                       const NodeLoops& node_loops)
    : options(given),
      budget(given.budget != nullptr
                 ? given.budget
                 : std::make_shared<node::Budget>(given.memory_bytes)),
      max_message_bytes(given.max_request_bytes + limits::kGrpcOverheadBytes),
      max_unsent_bytes(MaxUnsentBytes(budget->limit())),
      loops(node_loops),
      idle_poll(given.idle_poll_time, kIdlePollThreads) {
  for (UnaryMethod& method : unary) {
    methods[method.path].unary = std::move(method);
  }
  for (StreamMethod& method : streams) {
    methods[method.path].stream = std::move(method);
  }
}

const GrpcMethod* GrpcShared::Find(std::string_view path) const {
  const auto found = methods.find(path);
  return found == methods.end() ? nullptr : &found->second;
}

CallMetadata GrpcShared::MetadataOf(const CallHeaders& head, bool is_stream) {
  return {.is_stream = is_stream,
          .asks_for_leader = head.asks_for_leader,
          .client_version = head.client_version,
          .timeout = head.timeout};
}

Status GrpcShared::Admit(const GrpcCall& call, bool is_stream) const {
  if (options.admit == nullptr) return Status::Ok();
  return options.admit(MetadataOf(call.head(), is_stream));
}

void GrpcShared::ReportTooLarge(const GrpcCall& call, std::string why) const {
  const GrpcMethod& method = *call.head().method;
  options.refused(method.is_stream() ? method.stream.path : method.unary.path,
                  CredentialsOf(call), ResourceExhaustedError(std::move(why)));
}

node::Credentials GrpcShared::CredentialsOf(const GrpcCall& call) const {
  const ConnectionInfo& connection = call.connection()->info();
  node::Credentials credentials{
      .token = call.head().token,
      .budget = call.budget(),
      .timeout = call.head().timeout.value_or(Duration::max()),
      .peer = connection.peer,
      .peer_certificate = connection.certificate_name};
  if (options.certificates_name_users) {
    credentials.certificate_name = connection.certificate_name;
  }
  return credentials;
}

}  // namespace strata::rpc
