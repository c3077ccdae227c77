#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "base/loop.h"
#include "base/random.h"
#include "base/status.h"
#include "rpc/channel/connection.h"
#include "rpc/net/endpoint.h"

namespace strata::client {

// An endpoint and the connection to it.
struct Member {
  explicit Member(rpc::Endpoint at) : endpoint(std::move(at)) {}

  const rpc::Endpoint endpoint;
  std::shared_ptr<Connection> connection = nullptr;  // null: backing off
  bool up = false;                                   // it accepts calls
  Duration backoff{};                                // after the last failure
  Loop::TimerId redial_timer = 0;
  Time redial_at{};
  Status failure = Status::Ok();  // the last one
  Time avoided_until{};           // it had no leader, or is a learner
};

// Chooses the connection for each call. Each endpoint has one or more
// connections, and calls go round-robin to the endpoints that are up. Calls of
// the same loop iteration share a connection per endpoint, so that they need
// one write and few reads; the next iteration uses the next connection. A
// failed connection backs off from 50 ms to 5 s, but only briefly while a call
// is waiting. Bound to `loop`, including its destructor.
class Members {
 public:
  // `up` is called when a member has come up.
  Members(Loop* loop, Connector* connector, const ClientOptions& options,
          uint64_t random_seed, std::function<void()> up);
  ~Members();

  // Replaces the endpoints. Calls in flight continue.
  Status Set(const std::vector<std::string>& endpoints);
  std::vector<std::string> names() const;

  // Returns the member for a call's explicit endpoint, which need not be in the
  // list.
  StatusOr<std::shared_ptr<Member>> Named(const std::string& endpoint);

  // Returns the next member, avoiding `last` if possible, or `only` if that is
  // set. If none is up, dials them and returns null.
  std::shared_ptr<Member> Pick(const std::shared_ptr<Member>& only,
                               const std::shared_ptr<Member>& last);
  // Prefers other members for a second.
  void Avoid(Member* member);

  // Explains why no member is up: "http://10.0.0.1:2379: connect: refused".
  std::string WhyNone(const std::shared_ptr<Member>& only) const;

 private:
  void Dial(const std::shared_ptr<Member>& member);
  void DialAfter(Duration backoff, const std::shared_ptr<Member>& member);
  // Records that a call is waiting for `member`.
  void Want(const std::shared_ptr<Member>& member);
  // Returns the row of connections that a call tries first.
  size_t NextRow();
  void WentDown(const std::shared_ptr<Member>& member, const Status& why);
  bool IsWanted(const Member* member) const;

  Loop* const loop_;
  Connector* const connector_;
  Logger* const logger_;
  const bool tls_;
  const bool has_tls_files_;
  const size_t connections_;  // to each endpoint
  const std::function<void()> up_;
  Random random_;
  // In rows: one connection to each endpoint, then another to each, and so on.
  std::vector<std::shared_ptr<Member>> members_;
  std::vector<std::shared_ptr<Member>> named_;  // explicit endpoints of calls

  size_t column_ = 0;    // the endpoint of the next call
  size_t row_ = 0;       // the connections of this turn of the loop
  size_t together_ = 0;  // calls in this turn
  Lifetime lifetime_;
};

}  // namespace strata::client
