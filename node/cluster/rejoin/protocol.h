#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/lineage/data_summary.h"
#include "node/common/options.h"
#include "node/directory/log_summary.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

// The messages that members exchange so that one of them can rejoin. README.md
// explains why the exchange is safe.
namespace strata::node::rejoin {

using Urls = std::vector<std::string>;  // the peer URLs of one member

// How a member describes itself.
struct PeerState {
  enum class Condition {
    kForeign,  // etcd, or a release of Strata without this protocol
    kEmpty,    // has no data, knows no cluster, and may found one
    kWaiting,  // runs no node, but must not found a cluster
    kRunning,
  };

  Condition condition = Condition::kForeign;
  std::string name = {};
  uint64_t nonce = 0;      // of a member that runs no node; see Record::nonce
  ClusterId cluster = {};  // for kEmpty, the cluster that it would found
  // For kEmpty: it may have a backup to restore, so no peer may found.
  bool restores = false;
  // Of a member that runs, or waits for a recovery.
  std::optional<LogSummary> log = {};
  std::optional<DataSummary> data = {};
  bool omits_log = false;  // set by decoding: release 1.0.0 lacks that field
  // The rest is set for kRunning.
  MemberId id = {};
  MemberId leader = {};
  std::vector<snapshot::MemberRecord> members = {};
  std::vector<uint64_t> founders = {};  // see Record::founders
  std::optional<Level> level = {};
  std::vector<std::string> recovery_ids = {};  // see Orders
  // Record::recovered_log, if that recovery has changed the member's URLs.
  std::optional<LogSummary> moved_log = {};
};

// A request to the leader for a new id. Repeating it is harmless.
struct Application {
  std::string name = {};
  Urls peer_urls = {};
  std::string token = {};  // --initial-cluster-token
  uint64_t nonce = 0;
  // It was a learner, and stays one even if its old id is already removed.
  bool learner = false;
  // False: only a current member may be replaced, and nothing is changed. The
  // leader replies whether it would agree.
  bool binding = false;
  // Set by a member that still runs. Not allowed with `binding`.
  MemberId running_as = {};
};

// The leader's consent. Empty if the application was not binding.
struct Admission {
  ExistingCluster cluster = {};
  std::optional<Level> level = {};
};

// Carries the two calls. Each `done` is called once, on any thread, within a
// bounded time, unless the network is destroyed first.
class Network {
 public:
  virtual ~Network() = default;
  virtual void Describe(const Urls& member,
                        std::function<void(StatusOr<PeerState>)> done) = 0;
  virtual void Apply(const Urls& leader, const Application& application,
                     std::function<void(StatusOr<Admission>)> done) = 0;
};

// JSON. Decoding ignores unknown fields, and returns InvalidArgument for text
// of any other form. An encoded refusal decodes as that refusal.
std::string Encode(const PeerState& state);
std::string Encode(const Application& application);
std::string Encode(const StatusOr<Admission>& reply);
StatusOr<PeerState> DecodePeerState(const std::string& text);
StatusOr<Application> DecodeApplication(const std::string& text);
StatusOr<Admission> DecodeAdmission(const std::string& text);

}  // namespace strata::node::rejoin
