#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/lifetime.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/connection.h"
#include "rpc/channel/login.h"
#include "rpc/channel/members.h"

namespace strata::client {

// The channel's routing and retry logic, without a thread or a socket: when a
// call is sent, to which member, and whether it is retried. Bound to `loop`,
// including its destructor. Callbacks run there, never synchronously. The
// simulator runs it on a simulated network.
class Balancer : public Channel {
 public:
  static StatusOr<std::unique_ptr<Balancer>> New(const ClientOptions& options,
                                                 Loop* loop,
                                                 Connector* connector,
                                                 uint64_t random_seed);
  ~Balancer() override;

  void Shutdown() override;

  void Call(std::string_view method, std::string request,
            const CallSettings& settings, Done done) override;
  std::unique_ptr<Stream> Open(std::string_view method,
                               const CallSettings& settings,
                               std::shared_ptr<StreamReader> reader) override;
  std::vector<std::string> endpoints() const override {
    return members_.names();
  }
  Status SetEndpoints(const std::vector<std::string>& endpoints) override {
    return members_.Set(endpoints);
  }
  bool DropToken() override { return login_.Drop(login_.number()); }
  Loop* loop() override { return loop_; }

 private:
  class Task;
  class SingleCall;
  class Opening;
  class BalancedStream;
  friend class BalancedStream;

  Balancer(const ClientOptions& options, Loop* loop, Connector* connector,
           uint64_t random_seed);

  void Add(std::unique_ptr<Task> task, Duration delay = Duration::zero());
  // Sends the task to a member, or queues it until there is a token and a
  // member.
  void Place(Task* task);
  void PlaceAfter(Duration delay, Task* task);
  void PlaceWaiting();
  void LoggedIn(const Status& status);
  // Fails a task whose deadline has passed.
  void Expire(uint64_t id);
  // Removes and returns the task; null if it is unknown.
  std::unique_ptr<Task> Remove(uint64_t id);
  void Ended(uint64_t id, CallEnd end);
  // Whether a new token or another member may overcome a member's refusal, and
  // when to try. The refused request was not applied.
  std::optional<Duration> Redirect(Task* task, const Status& refusal);
  // Returns the delay before a retry, or nullopt if the call is not retried.
  std::optional<Duration> RepeatAfter(SingleCall* call, const CallEnd& end);
  // Queues a call again that a rate limit has refused, unless it has waited for
  // ClientOptions::rate_limit_wait.
  bool WaitOutRate(SingleCall* call, const Status& refusal);
  Status ExpiredError(const Task& task) const;

  Loop* const loop_;
  const Duration call_timeout_;
  const Duration rate_limit_wait_;
  Members members_;
  Login login_;
  uint64_t last_id_ = 0;
  std::unordered_map<uint64_t, std::unique_ptr<Task>> tasks_;
  std::vector<uint64_t> waiting_;
  Lifetime lifetime_;
};

}  // namespace strata::client
