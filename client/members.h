#ifndef STRATA_CLIENT_MEMBERS_H_
#define STRATA_CLIENT_MEMBERS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/random.h"
#include "base/status.h"
#include "client/connection.h"
#include "rpc/net/endpoint.h"

namespace strata::client {

// An endpoint and the connection to it.
struct Member {
  explicit Member(rpc::Endpoint at) : endpoint(std::move(at)) {}

  const rpc::Endpoint endpoint;
  std::shared_ptr<Connection> connection = nullptr;  // null: it rests
  bool up = false;                                   // it takes calls
  Duration rest{};                                   // after the last failure
  Loop::TimerId rests = 0;
  Time rests_until{};
  Status failure = Status::Ok();  // the last one
  Time avoided_until{};           // it had no leader, or is a learner
};

// Who gets a call. Each endpoint has a connection, or several, and calls go
// round the endpoints that are up. Those that are made in one turn of the loop
// go over the same connection to each: they leave in one write, and their
// answers come in few reads. The next turn takes the next one. What fails
// rests, from 50 ms to 5 s, but shortly while a call waits. Bound to `loop`, as
// its destructor is.
class Members {
 public:
  // `up` is called when a member has come up.
  Members(Loop* loop, Connector* connector, const ClientOptions& options,
          uint64_t random_seed, std::function<void()> up);
  ~Members();

  // The endpoints, instead of those before. Calls under way go on.
  Status Set(const std::vector<std::string>& endpoints);
  std::vector<std::string> names() const;

  // The one that a call names, which need not be among them.
  StatusOr<std::shared_ptr<Member>> Named(const std::string& endpoint);

  // The next one, if possible another than `last`; null: none is up. They are
  // dialled then, and so is `only`, if the call is for it alone.
  std::shared_ptr<Member> Pick(const std::shared_ptr<Member>& only,
                               const std::shared_ptr<Member>& last);
  // Others go before it for a second.
  void Avoid(Member* member);

  // Why none is up, for people: "http://10.0.0.1:2379: connect: refused".
  std::string WhyNone(const std::shared_ptr<Member>& only) const;

 private:
  void Dial(const std::shared_ptr<Member>& member);
  void DialAfter(Duration rest, const std::shared_ptr<Member>& member);
  // A call waits for it.
  void Want(const std::shared_ptr<Member>& member);
  // The connections that a call has first.
  size_t NextRow();
  void WentDown(const std::shared_ptr<Member>& member, const Status& why);
  bool IsWanted(const Member* member) const;

  Loop* const loop_;
  Connector* const connector_;
  Logger* const logger_;
  const bool tls_;
  const size_t connections_;  // to each endpoint
  const std::function<void()> up_;
  Random random_;
  // In rows: one connection to each endpoint, then another to each, and so on.
  std::vector<std::shared_ptr<Member>> members_;
  std::vector<std::shared_ptr<Member>> named_;  // by calls alone

  size_t column_ = 0;    // the endpoint of the next call
  size_t row_ = 0;       // the connections of this turn of the loop
  size_t together_ = 0;  // calls in this turn
  // What is to come back later looks at it.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strata::client

#endif  // STRATA_CLIENT_MEMBERS_H_
