#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"

namespace strata::discovery {

// A DNS SRV record (RFC 2782).
struct SrvRecord {
  std::string target = {};  // without the trailing dot
  uint16_t port = 0;
  uint16_t priority = 0;  // the lowest is preferred
  uint16_t weight = 0;    // share within a priority

  friend bool operator==(const SrvRecord&, const SrvRecord&) = default;
};

// A DNS resolver that uses the system's servers or the given ones. Calls block
// until a response or a timeout. Used by one thread.
class Dns {
 public:
  // `servers` is like "127.0.0.1:5353,[::1]:53"; empty means the system's.
  // InvalidArgument if it cannot be parsed.
  static StatusOr<std::unique_ptr<Dns>> New(const std::string& servers,
                                            Duration timeout);
  ~Dns();

  // Completes `name` with resolv.conf's search list. Sorted by priority, then
  // by name. Skips targets that are not host names. NotFound if there is no
  // record.
  StatusOr<std::vector<SrvRecord>> LookupSrv(const std::string& name);

  // Returns a host's addresses as text: "127.0.0.1", "::1". A numeric host
  // resolves to itself.
  StatusOr<std::vector<std::string>> LookupHost(const std::string& host);

 private:
  struct Channel;
  explicit Dns(std::unique_ptr<Channel> channel);

  const std::unique_ptr<Channel> channel_;
};

}  // namespace strata::discovery
