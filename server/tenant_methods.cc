#include "server/tenant_methods.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/limits/callers/ledger.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/limits/tenants/tenants.h"
#include "node/quota_room.h"
#include "rpc/auth/await_token.h"

namespace strata::server {
namespace {

constexpr size_t kReportedCallers = 100;

// Without a quorum the member's own state is still of use.
void AfterCatchingUp(node::Node* node, const std::function<void()>& done) {
  if (node->replication().leader == MemberId()) return done();
  node->ReadIndex([done](const Status&) { done(); });
}

std::string CallerNameOf(const node::Access& access) {
  return std::string(node::kUserCaller) + access.caller().user;
}

// For a user other than root: the limit that applies to it, and those of the
// prefixes that it may read entirely.
node::Limits VisibleLimits(node::Limits limits, const node::Access& access) {
  if (access.CheckRoot().ok()) return limits;
  std::erase_if(limits.prefixes, [&](const auto& limit) {
    const std::string end = PrefixEnd(limit.first);
    return !access.CheckRead({limit.first, end}).ok();
  });
  std::string own = CallerNameOf(access);
  if (!limits.callers.contains(own)) own = node::kEveryCaller;
  std::erase_if(limits.callers,
                [&](const auto& limit) { return limit.first != own; });
  return limits;
}

// It measures nothing, because no limit applies to this call.
node::UsageReport OwnUsage(node::Node* node, const node::Access& access) {
  node::UsageReport report = {
      .member = node->member_id(),
      .limits = VisibleLimits(node->tenants()->limits(), access),
      .limited = node->tenants()->limited()};
  std::erase_if(report.limited, [&](const node::PrefixUsage& usage) {
    return !report.limits.prefixes.contains(usage.prefix);
  });
  if (auto usage = node->callers()->UsageOf(CallerNameOf(access))) {
    report.callers.push_back(*std::move(usage));
  }
  return report;
}

void ServeSetLimits(node::Node* node, const node::Access& access,
                    std::string_view bytes, const rpc::Reply& reply) {
  if (Status root = access.CheckRoot(); !root.ok())
    return reply(std::move(root));
  const StatusOr<node::LimitChange> change = node::LimitChange::Decode(bytes);
  if (!change.ok()) return reply(change.status());
  if (Status valid = change->Check(); !valid.ok())
    return reply(std::move(valid));
  // The reply holds the request, which must live until then.
  const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>(
      node::LimitRequest(*change));
  node->Propose(request.get(),
                [request, reply](const StatusOr<node::ApplyResult>& result) {
                  if (!result.ok()) return reply(result.status());
                  reply(std::string());
                });
}

void ServeGetLimits(node::Node* node, const node::Access& access,
                    std::string_view /*bytes*/, const rpc::Reply& reply) {
  AfterCatchingUp(node, [node, access, reply] {
    reply(VisibleLimits(node->tenants()->limits(), access).Encode());
  });
}

void ServeGetUsage(node::Node* node, const node::Access& access,
                   std::string_view bytes, const rpc::Reply& reply) {
  if (!access.CheckRoot().ok()) return reply(OwnUsage(node, access).Encode());
  const auto finish = [node, reply](StatusOr<node::UsageReport> report) {
    if (!report.ok()) return reply(report.status());
    report->member = node->member_id();
    report->callers = node->callers()->Usage(kReportedCallers);
    report->quota_bytes = std::max<int64_t>(node->stats().quota_bytes, 0);
    report->quota_used_bytes = node::QuotaRoom::Used(*node->store());
    report->kept_bytes = node->store()->Sizes().kept_bytes;
    reply(report->Encode());
  };
  if (bytes == node::UsageReport::kQuickRequest)
    return finish(node::UsageReport{.limited = node->tenants()->limited()});
  AfterCatchingUp(node, [node, finish] { node->tenants()->Measure(finish); });
}

}  // namespace

void AddTenantMethods(node::Node* node,
                      std::vector<rpc::UnaryMethod>* methods) {
  for (const auto& method :
       {std::pair(+node::kSetLimitsMethod, &ServeSetLimits),
        std::pair(+node::kGetLimitsMethod, &ServeGetLimits),
        std::pair(+node::kGetUsageMethod, &ServeGetUsage)}) {
    const auto call = [node, serve = method.second](
                          const node::Credentials& credentials,
                          std::string_view request, google::protobuf::Arena*,
                          const rpc::Reply& reply) {
      const auto access = node->auth()->AccessOf(credentials);
      Status allowed = access.ok() ? access->CheckUser() : access.status();
      if (!allowed.ok()) return reply(std::move(allowed));
      serve(node, *access, request, reply);
    };
    methods->push_back({.path = method.first, .call = call});
    rpc::AwaitToken(node, &methods->back());
  }
}

}  // namespace strata::server
