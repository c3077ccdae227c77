#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"

namespace strata::rpc {

// Counts calls by the version that clients send in the metadata
// "client-api-version". Thread-safe; takes no lock for a version seen before.
class ClientRequests {
 public:
  struct Count {
    std::string version;
    uint64_t unary = 0;
    uint64_t streams = 0;
  };

  ClientRequests() { seen_[0].version = "unknown"; }

  // `version` is empty if the client sent none. Returns InvalidArgument, with
  // etcd's text, if it is not UTF-8. At most kVersions are tracked; further
  // ones count as "unknown".
  Status Add(bool is_stream, std::string_view version);
  std::vector<Count> Read() const;

 private:
  static constexpr size_t kVersions = 64;
  static constexpr size_t kMaxVersionBytes = 128;

  struct Seen {
    std::string version;
    std::atomic<uint64_t> unary{0};
    std::atomic<uint64_t> streams{0};
  };

  // Returns an index into seen_, or kVersions if `version` is not there.
  size_t Find(std::string_view version) const;
  size_t AddVersion(std::string_view version);

  std::array<Seen, kVersions> seen_;
  std::atomic<size_t> size_{1};  // versions below this index never change
  Mutex mutex_;                  // held to add a version
};

}  // namespace strata::rpc
