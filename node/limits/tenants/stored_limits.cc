#include "node/limits/tenants/stored_limits.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace strata::node {
namespace {

constexpr std::string_view kLimitsRecord = "limits";

}  // namespace

etcdserverpb::InternalRaftRequest LimitRequest(const LimitChange& change) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::GET);
  request.mutable_header()->set_limit_change(change.Encode());
  return request;
}

StatusOr<Limits> ApplyLimitChange(
    const etcdserverpb::InternalRaftRequest& request, engine::Store* store) {
  ASSIGN_OR_RETURN(const LimitChange change,
                   LimitChange::Decode(request.header().limit_change()));
  RETURN_IF_ERROR(change.Check());
  ASSIGN_OR_RETURN(Limits before, ReadLimits(*store));
  ASSIGN_OR_RETURN(Limits limits, change.ApplyTo(std::move(before)));
  store->PutRecord(engine::Table::kLimits, kLimitsRecord, limits.Encode());
  return limits;
}

StatusOr<Limits> ReadLimits(const engine::Store& store) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record,
                   store.Get(engine::Table::kLimits, kLimitsRecord));
  StatusOr<Limits> limits = Limits::Decode(record.value_or(""));
  if (limits.ok()) return limits;
  return DataLossError("the table of limits has an invalid record");
}

}  // namespace strata::node
