#include "rpc/grpc/parse_cost.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <string>

#include "base/wire.h"
#include "rpc/api/method_table.h"

namespace strata::rpc {
namespace {

// The estimated memory for one parsed field: the object for a message, a string
// or an unknown field, and its entry in a list.
constexpr uint64_t kParsedFieldBytes = 128;
constexpr uint64_t kMinWireFieldBytes = 2;
// A request with at most this many fields is too small to count against the
// memory budget. A transaction of 128 operations stays below it.
constexpr uint64_t kUnchargedFields = 2048;
// Protobuf refuses deeper messages.
constexpr int kMaxMessageDepth = 100;

// Counts the fields that are allocated separately. `type` is null for a message
// that is decoded by hand.
// NOLINTNEXTLINE(misc-no-recursion): at most kMaxMessageDepth deep
uint64_t CountAllocatedFields(const google::protobuf::Descriptor* type,
                              std::string_view message, int depth) {
  uint64_t count = 0;
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    const auto* const known =
        type == nullptr
            ? nullptr
            : type->FindFieldByNumber(static_cast<int>(field.number));
    // Protobuf keeps a field with the wrong wire type as an unknown one.
    const bool is_scalar = known != nullptr && !known->is_repeated() &&
                           field.type == wire::Type::kVarint &&
                           known->type() != known->TYPE_MESSAGE &&
                           known->cpp_type() != known->CPPTYPE_STRING;
    if (!is_scalar) ++count;
    if (known != nullptr && known->message_type() != nullptr &&
        depth < kMaxMessageDepth) {
      count +=
          CountAllocatedFields(known->message_type(), field.bytes, depth + 1);
    }
  }
  // Our reader stops at a field of the deprecated wire type "group", but
  // protobuf parses on. So assume the most fields that could fit in the
  // message.
  return reader.ok() ? count : message.size() / kMinWireFieldBytes;
}

}  // namespace

uint64_t ParseCost(const GrpcMethod* method, std::string_view message) {
  if (method == nullptr ||
      message.size() <= kUnchargedFields * kMinWireFieldBytes)
    return 0;
  std::string name =
      method->is_stream() ? method->stream.path : method->unary.path;
  if (const auto same_as = DescribeMethod(name).messages.same_as;
      !same_as.empty())
    name = same_as;
  // "/etcdserverpb.KV/Txn" is declared as "etcdserverpb.KV.Txn".
  std::ranges::replace(name.erase(0, 1), '/', '.');
  const auto* const declared =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          name);
  if (declared == nullptr && !name.starts_with("strata.")) return 0;
  const uint64_t fields = CountAllocatedFields(
      declared == nullptr ? nullptr : declared->input_type(), message, 0);
  return fields <= kUnchargedFields ? 0 : fields * kParsedFieldBytes;
}

}  // namespace strata::rpc
