#ifndef STRATA_PLUGINS_POSTGRES_DIAL_H_
#define STRATA_PLUGINS_POSTGRES_DIAL_H_

#include <postgresql/libpq-fe.h>

#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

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

// One search for a server that accepts writes. A host is tried when the one
// before it has failed, or has been silent for a moment; the first to succeed
// wins. libpq's non-blocking connect still blocks on DNS, so each host has a
// thread, which shares this object.
class Dial {
 public:
  struct Winner {
    Handle handle{nullptr, PQfinish};
    Address address = {};
  };

  // `timeout` is that of a call, from which the limit for a host is derived.
  static StatusOr<std::shared_ptr<Dial>> Start(const std::string& conninfo,
                                               const DialOrder& order,
                                               Duration timeout);

  const Event& done() const { return done_; }
  // The hosts, for a message.
  const std::string& hosts() const { return hosts_; }
  // The error names every host. Call once. REQUIRES: done() is set
  StatusOr<Winner> Take();

 private:
  struct Candidate {
    Address address;
    Deadline start;
    Event start_early;
    bool is_listed = true;
    std::string error;  // guarded by mutex_
  };
  using Settings = std::vector<std::pair<std::string, std::string>>;

  void Try(size_t number);

  // Constant once the threads run.
  Settings settings_;
  std::string hosts_;
  std::vector<std::unique_ptr<Candidate>> candidates_;
  Event done_;

  std::mutex mutex_;
  size_t failures_ = 0;  // guarded by mutex_
  Winner winner_;        // guarded by mutex_
};

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_DIAL_H_
