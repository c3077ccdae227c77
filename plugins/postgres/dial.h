#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "plugins/postgres/libpq_api.h"
#include "plugins/postgres/system.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::postgres {

using Handle = std::unique_ptr<PGconn, decltype(&PQfinish)>;

// libpq's parameters for one server. An empty one has libpq's default.
struct Address {
  bool operator==(const Address&) const = default;
  bool IsSameHost(const Address& other) const {
    return host == other.host && port == other.port;
  }
  std::string ToString() const;

  std::string host = {};
  std::string hostaddr = {};
  std::string port = {};
  size_t position = 0;  // in the connection string's list of hosts
};

struct DialOrder {
  std::optional<Address> known = {};  // is tried before the list
  size_t first_host = 0;              // modulo the length of the list
};

// Searches for a server that accepts writes. An address is tried when the one
// before it has failed, or has been tried for a moment; the first to succeed
// wins. libpq runs only on the caller's thread, so no login outlives a call: a
// program that exits frees OpenSSL's state. Used by one thread at a time.
class Dialer {
 public:
  struct Winner {
    Handle handle{nullptr, PQfinish};
    Address address = {};
  };

  explicit Dialer(std::string conninfo) : conninfo_(std::move(conninfo)) {}

  // An address fails when it has been silent for `timeout`, or for the
  // connection string's connect_timeout. The error names every address.
  StatusOr<Winner> Dial(const DialOrder& order, Duration timeout,
                        const Event& stop);

 private:
  class Search;

  const std::string conninfo_;
  // By host. A lookup that outlasts a call serves the next one.
  std::map<std::string, std::shared_ptr<const NameLookup>> lookups_;
};

}  // namespace strata::postgres
