#include "member/console/prefix_route.h"

#include <cmath>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "member/console/answer.h"
#include "member/console/prefixes.h"
#include "member/console/tasks.h"
#include "rpc/gateway/codes.h"

namespace strata::console {
namespace {

// Thread-safe.
class SharedScan {
 public:
  SharedScan(server::Node* node, Loop* worker) : node_(node), tasks_(worker) {}

  void Join(const server::KeptCredentials& caller,
            const rpc::HttpReply& reply) {
    tasks_.Post([this, caller, reply] {
      waiting_.emplace_back(caller, reply);
      if (scan_.has_value()) return;
      scan_.emplace(node_->store(), PrefixScanOptions());
      Step();
    });
  }

 private:
  void Step() {
    const StatusOr<bool> finished = scan_->Step();
    if (finished.ok() && !*finished) {
      tasks_.Post([this] { Step(); });
      return;
    }
    const rpc::HttpResponse response =
        finished.ok() ? Describe()
                      : rpc::GatewayError(finished.status(), node_->level());
    scan_.reset();
    for (const auto& [caller, reply] : std::exchange(waiting_, {})) {
      // The caller may have lost the role during the scan.
      const Status allowed = node_->auth()->CheckRoot(caller.view());
      reply(allowed.ok() ? response
                         : rpc::GatewayError(allowed, node_->level()));
    }
  }

  rpc::HttpResponse Describe() const {
    Json prefixes = Json::array();
    for (const PrefixSize& size : scan_->result()) {
      prefixes.push_back({{"prefix", EncodeBase64(size.prefix)},
                          {"keys", std::llround(size.keys)},
                          {"bytes", std::llround(size.bytes)},
                          {"estimated", size.estimated}});
    }
    return JsonAnswer({{"prefixes", std::move(prefixes)}});
  }

  server::Node* const node_;
  // Bound to the worker.
  std::optional<PrefixScan> scan_;
  std::vector<std::pair<server::KeptCredentials, rpc::HttpReply>> waiting_;
  Tasks tasks_;
};

}  // namespace

rpc::HttpRoute PrefixRoute(server::Node* node, Loop* worker) {
  return RoleRoute(
      "/console/prefixes", Role::kRoot, node,
      [scan = std::make_shared<SharedScan>(node, worker)](
          const rpc::HttpRequest&, const server::KeptCredentials& caller,
          const rpc::HttpReply& reply) { scan->Join(caller, reply); });
}

}  // namespace strata::console
