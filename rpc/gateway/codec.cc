#include "rpc/gateway/codec.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>

#include "base/check.h"
#include "rpc/gateway/json_message.h"

namespace strata::rpc {
namespace {

// A larger response is converted without being parsed, which would take several
// times its size.
constexpr size_t kParsedBytes = 64 << 10;
// Parsing a request may use this much memory without reserving it from the
// budget, which is safe because a thread decodes one request at a time. Small
// requests are then served even while the budget is exhausted.
constexpr uint64_t kUnchargedElementBytes = 512 << 10;

const google::protobuf::Message* PrototypeOf(
    const google::protobuf::Descriptor* type) {
  return google::protobuf::MessageFactory::generated_factory()->GetPrototype(
      type);
}

}  // namespace

Codec::Codec(std::string_view method, Level level)
    : protojson_(level.GatewayIsProtoJson()) {
  std::string name(method.substr(1));
  std::ranges::replace(name, '/', '.');
  const auto* const found =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          name);
  CHECK(found != nullptr) << name;
  request_ = PrototypeOf(found->input_type());
  response_ = PrototypeOf(found->output_type());
  client_streams_ = found->client_streaming();
  server_streams_ = found->server_streaming();
}

StatusOr<std::string> Codec::Decode(
    std::string_view text,
    const std::shared_ptr<node::ConnectionBudget>& account) const {
  if (text.empty()) return std::string();
  node::CallBudget budget(account);
  const uint64_t bytes = MemoryForElements(text);
  if (bytes > kUnchargedElementBytes && !budget.Reserve(bytes).ok())
    return node::OutOfMemoryError();
  const JsonRules rules = {.protojson = protojson_, .text = text};
  ASSIGN_OR_RETURN(const JsonValue value, ParseJson(text));
  const std::unique_ptr<google::protobuf::Message> request(request_->New());
  RETURN_IF_ERROR(ReadJson(rules, value, request.get()));
  return request->SerializeAsString();
}

StatusOr<std::string> Codec::Encode(std::string_view response) const {
  if (response.size() > kParsedBytes) {
    return WriteJson(*response_->GetDescriptor(), response);
  }
  const std::unique_ptr<google::protobuf::Message> message(response_->New());
  if (!message->ParseFromArray(response.data(),
                               static_cast<int>(response.size()))) {
    return InternalError("cannot encode the response as JSON");
  }
  return WriteJson(*message);
}

}  // namespace strata::rpc
