#include "rpc/callers/call_kind.h"

#include "base/wire.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/message_table.h"

namespace strata::rpc {
namespace {

// Reads the encoded TxnRequest without copying it. In doubt, it writes.
bool MayWrite(std::string_view txn, int depth) {
  using etcdserverpb::RequestOp;
  using etcdserverpb::TxnRequest;
  constexpr int kMaxDepth = 8;
  wire::Reader operations(txn);
  for (wire::Field operation; operations.Next(&operation);) {
    if (operation.number != TxnRequest::kSuccessFieldNumber &&
        operation.number != TxnRequest::kFailureFieldNumber) {
      continue;
    }
    wire::Reader requests(operation.bytes);
    for (wire::Field request; requests.Next(&request);) {
      if (request.number == RequestOp::kRequestRangeFieldNumber) continue;
      if (request.number != RequestOp::kRequestTxnFieldNumber ||
          depth == kMaxDepth || MayWrite(request.bytes, depth + 1)) {
        return true;
      }
    }
    if (!requests.ok()) return true;
  }
  return !operations.ok();
}

}  // namespace

CallKind CallKind::Of(std::string_view path) {
  const size_t slash = path.rfind('/');
  const std::string_view service = path.substr(1, slash - 1);
  const MethodInfo& info = DescribeMethod(path);
  return {.name = std::string(service.substr(service.rfind('.') + 1)) + "." +
                  std::string(path.substr(slash + 1)),
          .info = info,
          .method = FindEtcdMethod(info)};
}

bool CallKind::Lists(std::string_view request) const {
  if (!info.Has(kIsRange)) return info.Has(kOfKeys);
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == etcdserverpb::RangeRequest::kRangeEndFieldNumber &&
        !field.bytes.empty()) {
      return true;
    }
  }
  return false;
}

Effect CallKind::EffectOf(std::string_view request) const {
  if (info.Has(kIsTxn))
    return MayWrite(request, 0) ? Effect::kWrite : Effect::kRead;
  // A request to list all alarms has only default values.
  return info.Has(kIsAlarm) && request.empty() ? Effect::kRead : info.effect;
}

}  // namespace strata::rpc
