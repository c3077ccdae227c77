#include "rpc/api/all_methods.h"

#include <memory>

#include "proto/election.pb.h"
#include "proto/health.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"

namespace strata::rpc {

std::vector<const google::protobuf::MethodDescriptor*> AllApiMethods() {
  const google::protobuf::FileDescriptor* const files[] = {
      etcdserverpb::RangeRequest::descriptor()->file(),
      v3lockpb::LockRequest::descriptor()->file(),
      v3electionpb::LeaderRequest::descriptor()->file(),
      grpc::health::v1::HealthCheckRequest::descriptor()->file()};
  std::vector<const google::protobuf::MethodDescriptor*> methods;
  for (const auto* const file : files) {
    for (int i = 0; i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j) {
        methods.push_back(file->service(i)->method(j));
      }
    }
  }
  return methods;
}

std::string MethodPath(const google::protobuf::MethodDescriptor& method) {
  return "/" + std::string(method.service()->full_name()) + "/" +
         std::string(method.name());
}

std::vector<StreamMethod> RefuseAllMethods(
    const std::function<Status()>& refusal) {
  std::vector<StreamMethod> methods;
  for (const auto* const method : AllApiMethods()) {
    methods.push_back({MethodPath(*method),
                       [refusal](const std::shared_ptr<StreamSink>& sink) {
                         return RefuseCall(refusal(), sink.get());
                       }});
  }
  return methods;
}

}  // namespace strata::rpc
