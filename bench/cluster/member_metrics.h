#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/driver/target.h"
#include "rpc/http/client.h"
#include "rpc/net/tls.h"
#include "strata/client_options.h"

namespace strata::bench {

// Reads /metrics at a cluster's endpoints. Used by one thread.
class MemberMetrics {
 public:
  // A value is missing unless every endpoint reports it.
  struct Values {
    // CPU time is the sum. Resident memory and size are the largest member's.
    Usage usage = {};
    std::optional<uint64_t> quota_bytes = {};  // the smallest
  };

  static StatusOr<std::unique_ptr<MemberMetrics>> New(
      const ClientOptions& options);

  Values Read();

 private:
  std::vector<std::string> urls_;
  std::unique_ptr<rpc::TlsContext> tls_;  // null if no endpoint needs it
  std::unique_ptr<rpc::HttpClient> client_;
};

}  // namespace strata::bench
