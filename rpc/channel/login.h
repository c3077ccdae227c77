#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "rpc/channel/channel.h"

namespace strata::client {

// etcdctl's --user: without a password, "name:password" sets both. Returns
// whether a password is given, even an empty one.
bool SplitUser(ClientOptions* options);

// The token of a channel's user: fetched before the first call, and again when
// a member refuses it. Bound to the channel's loop.
class Login {
 public:
  // `done` receives the result of each login that Begin starts.
  Login(Channel* channel, const ClientOptions& options,
        std::function<void(const Status&)> done);

  // Whether calls can be sent: a token is available, or none is needed.
  bool ready() const { return state_ == State::kReady; }
  const std::string& token() const { return token_; }
  // The sequence number of the current token, from 1.
  uint64_t number() const { return number_; }

  // Fetches a token, unless a login is in flight.
  void Begin();
  // Token `number` was refused. Returns whether another one can be fetched.
  bool Drop(uint64_t number);

 private:
  enum class State { kNone, kAsking, kReady };

  void Took(const StatusOr<std::string>& answer);

  Channel* const channel_;
  const std::string user_;
  const std::string password_;
  const Duration timeout_;
  const std::function<void(const Status&)> done_;
  State state_;
  std::string token_;
  uint64_t number_ = 1;
};

}  // namespace strata::client
