#include "rpc/api/unary.h"

#include "node/proto/rpc.pb.h"

namespace strata::rpc {

Status ParseRequest(std::string_view bytes,
                    google::protobuf::Message* request) {
  if (request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Status::Ok();
  }
  return InternalError("grpc: error unmarshalling request: not a " +
                       std::string(request->GetDescriptor()->full_name()));
}

std::string GrpcErrorText(const Status& status) {
  return "rpc error: code = " + std::string(CodeName(status.code())) +
         " desc = " + status.message();
}

Status UnknownMethodError(std::string_view path) {
  const std::string_view name = path.substr(path.starts_with('/') ? 1 : 0);
  const size_t slash = name.rfind('/');
  if (slash == std::string_view::npos) {
    return UnimplementedError("malformed method name: \"" + std::string(path) +
                              "\"");
  }
  const std::string service_name(name.substr(0, slash));
  const std::string method_name(name.substr(slash + 1));
  // Go through a message type, so that its file is linked and in the pool.
  const auto* service = etcdserverpb::RangeRequest::descriptor()
                            ->file()
                            ->pool()
                            ->FindServiceByName(service_name);
  if (service == nullptr) {
    return UnimplementedError("unknown service " + service_name);
  }
  return UnimplementedError("unknown method " + method_name + " for service " +
                            service_name);
}

}  // namespace strata::rpc
