#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/commands/flag_use.h"
#include "cmd/ctl/settings.h"

namespace strata::bench {

// The flags that name clusters. It must outlive the parse.
class ClusterFlags {
 public:
  ClusterFlags();

  // Adds --endpoints, and stratactl's flags for TLS and authentication.
  void AddConnectionFlags(line::Flags* flags);
  // Adds those, and the flags for local servers, the client and the prefix.
  void AddTargetFlags(line::Flags* flags);

  // After the parse. These prompt for the password if it is missing.

  // The endpoints are empty without --endpoints: there is no default cluster.
  StatusOr<CallerOptions> Connection();
  // Empty if the flags name no cluster. Servers keep their data in `directory`.
  StatusOr<std::vector<ClusterSpec>> Specs(const std::string& directory,
                                           FlagUse* use);

 private:
  StatusOr<ClusterSpec> LocalSpec(const std::string& argument,
                                  const std::string& directory,
                                  ClusterSpec spec) const;

  line::Flags* flags_ = nullptr;
  ctl::Settings settings_;
  std::vector<std::string> servers_;
  std::vector<std::string> server_flags_;
  uint32_t members_ = 1;
  bool server_tls_ = false;
  std::string client_ = "strata";
  ClusterSpec common_;
};

// The cluster and the client, for a report's settings.
std::string DescribeCluster(const ClusterSpec& spec);

}  // namespace strata::bench
