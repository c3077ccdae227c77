#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/channel/channel.h"

namespace strata::client {

// The reconnection policy of watches and lease renewals: opens streams to a
// member that has a leader, and decides whether and when a failed one is
// replaced. Bound to the channel's loop.
class StreamOpener {
 public:
  // `reopen` is called when a backoff is over.
  StreamOpener(Channel* channel, std::function<void()> reopen);
  ~StreamOpener();

  // Later streams send this token (empty: none) instead of the channel's.
  void SetToken(std::string token);

  // `wait` limits the wait for a connection; 0: no limit. The callbacks are
  // those of StreamReader. REQUIRES: the channel is not shut down
  std::unique_ptr<Stream> Open(std::string_view method, Duration wait,
                               std::function<bool(std::string_view)> on_message,
                               std::function<void(const Status&)> on_end);
  // For a call that has the same identity as the streams.
  CallSettings identity() const {
    return {.as = settings_.as, .token = settings_.token};
  }
  // While this is true, the caller should not open a stream.
  bool backing_off() const { return timer_ != 0; }

  // A member has served a request: resets the backoff.
  void Succeeded();
  // Returns whether a new stream may overcome `error`, and if so starts a
  // backoff. Discards a token that was refused.
  bool Retry(const Status& error);

 private:
  bool IsRetryable(const Status& error);

  Channel* const channel_;
  const std::function<void()> reopen_;
  // A member that is cut off from the others would keep a stream silent.
  CallSettings settings_ = {.needs_leader = true};
  std::string sent_token_;  // by the latest stream, if SetToken was called
  int token_refusals_ = 0;  // since the last success
  Duration backoff_{};
  Loop::TimerId timer_ = 0;
};

}  // namespace strata::client
