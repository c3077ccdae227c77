#include "library/client/erase.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/host/reply.h"
#include "base/wire.h"
#include "rpc/api/erase_call.h"
#include "rpc/channel/codec.h"

namespace strata::client {
namespace {

constexpr Duration kErasePoll = std::chrono::milliseconds(50);

class ClusterErasure {
 public:
  ClusterErasure(Channel* channel, Duration timeout, EraseWatch progress)
      : channel_(channel), timeout_(timeout), progress_(std::move(progress)) {}

  StatusOr<EraseResult> Run();

 private:
  StatusOr<std::string> Call(std::string_view method, std::string request,
                             const std::string& endpoint) const {
    return channel_->CallAndWait(method, std::move(request),
                                 {.timeout = timeout_, .endpoint = endpoint});
  }
  void ProbeEndpoints();
  StatusOr<EraseResult> EraseMember(const ClusterMember& member,
                                    const std::string& name);
  StatusOr<EraseResult> EraseAt(const std::string& endpoint, MemberId id,
                                const std::string& name);
  void Add(EraseResult erased, const std::string& name);

  Channel* const channel_;
  const Duration timeout_;
  const EraseWatch progress_;
  // Which member responds at each endpoint of the channel.
  std::map<std::string, StatusOr<MemberId>> probed_;
  bool canceled_ = false;
  size_t erased_ = 0;  // members
  EraseResult result_;
};

StatusOr<EraseResult> ClusterErasure::Run() {
  std::string linearizable;
  wire::AppendUint(&linearizable, 1, 1);
  ASSIGN_OR_RETURN(const std::string list,
                   Call("/etcdserverpb.Cluster/MemberList", linearizable, ""));
  ProbeEndpoints();
  Status first_error;
  for (const ClusterMember& member : DecodeMembers(list)) {
    const std::string name =
        member.name.empty() ? HexId(member.id.value()) : member.name;
    StatusOr<EraseResult> erased = EraseMember(member, name);
    if (erased.ok()) {
      Add(*std::move(erased), name);
      continue;
    }
    const Status& error = erased.status();
    if (canceled_ || error == ClosedError()) return error;
    if (first_error.ok()) first_error = error;
    result_.remnants.push_back(
        {.kind = Remnant::Kind::kMember,
         .member = name,
         .description =
             Format("the member was not erased: {}", error.message())});
  }
  if (erased_ > 0) return result_;
  RETURN_IF_ERROR(first_error);
  return UnavailableError("the cluster lists no member");
}

void ClusterErasure::ProbeEndpoints() {
  for (const std::string& endpoint : channel_->endpoints()) {
    const auto status = Call("/etcdserverpb.Maintenance/Status", "", endpoint);
    if (status.ok()) {
      const int64_t id = NumberIn(BytesIn(*status, 1), 2);
      probed_.emplace(endpoint, MemberId(static_cast<uint64_t>(id)));
    } else {
      probed_.emplace(endpoint, status.status());
    }
  }
}

// The channel's endpoints come first, because an advertised URL may be
// unreachable from here.
StatusOr<EraseResult> ClusterErasure::EraseMember(const ClusterMember& member,
                                                  const std::string& name) {
  StatusOr<EraseResult> erased =
      UnavailableError("it has not started, or advertises no client URL");
  std::vector<std::string> endpoints;
  for (const auto& [endpoint, id] : probed_) {
    if (id.ok() && *id == member.id) endpoints.push_back(endpoint);
  }
  for (const std::string& url : member.client_urls) {
    const auto probed = probed_.find(url);
    if (probed == probed_.end()) {
      endpoints.push_back(url);
    } else if (!probed->second.ok()) {
      erased = probed->second.status();
    }
  }
  for (size_t i = 0; i < endpoints.size() && !erased.ok() && !canceled_; ++i) {
    StatusOr<EraseResult> tried = EraseAt(endpoints[i], member.id, name);
    if (i == 0 || tried.ok() || canceled_) erased = std::move(tried);
  }
  return erased;
}

StatusOr<EraseResult> ClusterErasure::EraseAt(const std::string& endpoint,
                                              MemberId id,
                                              const std::string& name) {
  rpc::EraseCall call = {.member = id};
  for (Reply<bool> never;; never.WaitFor(kErasePoll)) {
    const auto response = Call(rpc::kEraseMethod, call.Encode(), endpoint);
    if (response.status().code() == Code::kUnimplemented) {
      return UnimplementedError(
          Format("{} cannot erase: it is etcd, a proxy or an older Strata. A "
                 "defragmentation clears etcd's database file, but not its log",
                 endpoint));
    }
    RETURN_IF_ERROR(response.status());
    ASSIGN_OR_RETURN(call, rpc::EraseCall::Decode(*response));
    call.progress.member = name;
    canceled_ = progress_ != nullptr && !progress_(call.progress);
    if (canceled_) return Status(Code::kCanceled, "the erasure was canceled");
    if (call.result) return *call.result;
  }
}

// All members report the archive, the shared log and kept history; the result
// has each once.
void ClusterErasure::Add(EraseResult erased, const std::string& name) {
  if (erased_++ == 0 || erased.revision < result_.revision) {
    result_.revision = erased.revision;
    result_.keeps_deleted_keys = erased.keeps_deleted_keys;
  }
  for (Remnant& remnant : erased.remnants) {
    if (remnant.kind == Remnant::Kind::kArchive ||
        remnant.kind == Remnant::Kind::kReplication ||
        remnant.kind == Remnant::Kind::kKept) {
      std::erase_if(result_.remnants, [&](const Remnant& known) {
        if (known.description != remnant.description) return false;
        remnant.until = std::max(remnant.until, known.until);
        return true;
      });
    } else {
      remnant.member = name;
    }
    result_.remnants.push_back(std::move(remnant));
  }
}

}  // namespace

StatusOr<EraseResult> EraseCluster(Channel* channel, Duration timeout,
                                   const EraseWatch& progress) {
  return ClusterErasure(channel, timeout, progress).Run();
}

}  // namespace strata::client
