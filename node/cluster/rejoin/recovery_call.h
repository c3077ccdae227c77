#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/lineage/data_summary.h"
#include "snapshot/snap_file.h"

// The gRPC method behind `stratactl cluster recover`. It needs no quorum, and
// its messages are JSON.
namespace strata::node::rejoin {

inline constexpr char kRecoverMethod[] = "/strata.Cluster/Recover";

inline constexpr char kLostQuorumAdvice[] =
    "Start the missing members. If a majority is permanently lost, run "
    "`stratactl cluster recover` (docs/recovery.md)";

struct RecoverRequest {
  // A login needs a quorum, so the member checks these itself.
  std::string user = {};
  std::string password = {};
  // If `id` is set, the member restarts as with --auto-rejoin, --recover-from,
  // --recovery-id, --initial-cluster and --initial-cluster-token. It refuses if
  // it has a leader, or is not `member` with its log ending at `last_index`.
  std::string id = {};
  std::string from = {};
  std::string initial_cluster = {};
  std::string token = {};
  MemberId member = {};
  uint64_t last_index = 0;
  bool skip_revisions = false;  // false: as --keep-revision
};

// The response: the member's state before the request took effect.
struct Survivor {
  std::string name = {};
  MemberId id = {};
  ClusterId cluster = {};
  uint64_t history = 0;  // 0: not known
  MemberId leader = {};
  uint64_t last_term = 0;
  uint64_t last_index = 0;
  uint64_t revision = 0;
  std::vector<snapshot::MemberRecord> members = {};
  std::vector<MemberId> connected = {};
  std::string lost_quorum = {};  // for people; empty if it may have one
  bool refused = false;  // that text names a refusal by members that run
  std::string damage = {};
  std::string token = {};  // only for root
  bool auto_rejoin = false;
  std::vector<std::string> peer_urls = {};  // as in its flags
  // Whether it can skip revisions without discarding the history. Releases up
  // to 1.4.0 cannot.
  bool keeps_history = false;
  std::string recovery_id = {};    // with which its node was started
  uint64_t archived_revision = 0;  // 0: it has no archive, or `archive_error`
  std::string archive_error = {};
  std::optional<DataSummary> data = {};  // unset up to release 1.1.0
};

std::string Encode(const RecoverRequest& request);
std::string Encode(const Survivor& survivor);
StatusOr<RecoverRequest> DecodeRecoverRequest(std::string_view bytes);
StatusOr<Survivor> DecodeSurvivor(const std::string& text);

}  // namespace strata::node::rejoin
