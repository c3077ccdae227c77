#include "rpc/api/unary.h"

#include "base/format.h"
#include "node/proto/rpc.pb.h"

namespace strata::rpc {

Status ParseRequest(std::string_view bytes,
                    google::protobuf::Message* request) {
  if (request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Status::Ok();
  }
  return InternalError(Format("grpc: error unmarshalling request: not a {}",
                              request->GetDescriptor()->full_name()));
}

std::string GrpcErrorText(const Status& status) {
  return Format("rpc error: code = {} desc = {}", CodeName(status.code()),
                status.message());
}

Status UnknownMethodError(std::string_view path) {
  const std::string_view name = path.substr(path.starts_with('/') ? 1 : 0);
  const size_t slash = name.rfind('/');
  if (slash == std::string_view::npos) {
    return UnimplementedError(Format("malformed method name: \"{}\"", path));
  }
  const std::string service_name(name.substr(0, slash));
  const std::string method_name(name.substr(slash + 1));
  // Go through a message type, so that its file is linked and in the pool.
  const auto* service = etcdserverpb::RangeRequest::descriptor()
                            ->file()
                            ->pool()
                            ->FindServiceByName(service_name);
  if (service == nullptr) {
    return UnimplementedError(Format("unknown service {}", service_name));
  }
  return UnimplementedError(
      Format("unknown method {} for service {}", method_name, service_name));
}

}  // namespace strata::rpc
