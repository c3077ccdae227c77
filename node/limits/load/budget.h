#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/status.h"

// The memory that clients make a member hold (--grpc-memory-bytes): one Budget
// for all transports, a ConnectionBudget for each connection, and a CallBudget
// for each call. All are thread-safe.
namespace strata::node {

// The refusal for a request that would fit if other calls held less.
Status OutOfMemoryError();

// The more a connection holds, the more it must leave free for others. So large
// requests are refused first, and small ones are served even while many
// connections hold all they can. With a limit of L, a connection that holds
//
//   up to 16 KiB  is never refused
//   up to 64 KiB  may fill the budget to 5/4 L
//   n bytes       must leave 8n free, or L/4 if that is less (for requests and
//                 stream messages, L/8)
class Budget {
 public:
  // 0: no limit.
  explicit Budget(uint64_t limit_bytes)
      : limit_(limit_bytes == 0 || limit_bytes > kNoLimit ? kNoLimit
                                                          : limit_bytes) {}

  uint64_t limit() const { return limit_; }
  uint64_t used() const { return used_.load(std::memory_order_relaxed); }

 private:
  friend class ConnectionBudget;
  friend class CallBudget;

  static constexpr uint64_t kNoLimit = uint64_t{1} << 60;

  // How far a connection that holds `held` bytes may fill the budget.
  uint64_t CeilingFor(uint64_t held) const;
  // How far it may be filled for a request that has already been executed.
  uint64_t overdraft_ceiling() const { return limit_ + limit_ / 2; }
  // Takes nothing, and returns false, if the total would exceed `ceiling`.
  bool Take(uint64_t bytes, uint64_t ceiling);
  void Return(uint64_t bytes) {
    used_.fetch_sub(bytes, std::memory_order_relaxed);
  }

  const uint64_t limit_;
  std::atomic<uint64_t> used_ = 0;
};

// What one connection holds. Its responses are counted apart from its requests
// and stream messages, so that a large response does not make its own small
// calls fail.
class ConnectionBudget {
 public:
  // The budget is shared because a call may outlive its server.
  explicit ConnectionBudget(std::shared_ptr<Budget> budget)
      : budget_(std::move(budget)) {}

  // Charges for a request or a stream's message. Returns false, and charges
  // nothing, if it does not fit or the connection holds half of the budget.
  bool Take(uint64_t bytes);
  // The same for the outcome of a request that has been executed. It may exceed
  // the limit by half.
  bool Overdraw(uint64_t bytes);
  void Return(uint64_t bytes);

  const Budget& budget() const { return *budget_; }

 private:
  friend class CallBudget;

  const std::shared_ptr<Budget> budget_;
  std::atomic<uint64_t> messages_ = 0;
  std::atomic<uint64_t> responses_ = 0;
};

// The memory that a transport needs to send a response.
struct ResponseCost {
  uint64_t per_byte = 1;  // of the serialized message
  uint64_t per_key = 0;   // for each of its key-values
};

// One call's reservation for its response, held until the object is destroyed.
// One thread at a time may change the reservation.
class CallBudget {
 public:
  // A response up to this size is covered by the fixed charge for a call.
  static constexpr uint64_t kFreeBytes = 4 << 10;

  // `account` may be null: there is no budget.
  explicit CallBudget(std::shared_ptr<ConnectionBudget> account,
                      ResponseCost cost = {})
      : account_(std::move(account)), cost_(cost) {}
  ~CallBudget() { Settle(0); }
  CallBudget(const CallBudget&) = delete;
  CallBudget& operator=(const CallBudget&) = delete;

  // The client has disconnected, or no longer waits for the response.
  void Cancel() { cancelled_.store(true, std::memory_order_relaxed); }
  bool cancelled() const { return cancelled_.load(std::memory_order_relaxed); }
  // Identifies the connection.
  const ConnectionBudget* account() const { return account_.get(); }

  uint64_t CostOf(uint64_t response_bytes, uint64_t keys) const {
    return response_bytes * cost_.per_byte + keys * cost_.per_key;
  }
  // Whether the connection's other responses hold less than its share, a
  // quarter of the budget. If not, a large response must wait for them.
  bool WithinShare() const;

  // From now on the call cannot be refused without losing the response of a
  // write, so its reservation may overdraw the budget.
  void MarkApplied() { applied_ = true; }
  // ResourceExhausted if `bytes` would not fit even into an unused budget.
  Status CheckSize(uint64_t bytes) const;
  // Raises the reservation to `bytes`, or fails with ResourceExhausted.
  Status Reserve(uint64_t bytes);
  // Sets the reservation to the size of a response that exists already.
  void Settle(uint64_t bytes);

 private:
  const std::shared_ptr<ConnectionBudget> account_;
  const ResponseCost cost_;
  std::atomic<bool> cancelled_ = false;
  bool applied_ = false;
  uint64_t reserved_ = 0;
};

// Decides when to close a connection whose client has stopped reading. Not
// thread-safe.
class StallGuard {
 public:
  // How often a connection with unsent output calls MustClose.
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // The timeout while more than a quarter of the budget is used.
  static constexpr Duration kPressedTimeout = std::chrono::seconds(5);
  // A client must read this much within a timeout to count as reading.
  static constexpr uint64_t kProgressBytes = 64 << 10;

  void Sent(uint64_t bytes);
  // No output is waiting.
  void Reset() { *this = StallGuard(); }
  // `timeout` applies while the budget is not low. `budget` may be null.
  bool MustClose(Time now, Duration timeout, const Budget* budget);

 private:
  Time since_ = Time::max();  // the first check since the last progress
  uint64_t sent_ = 0;
};

}  // namespace strata::node
