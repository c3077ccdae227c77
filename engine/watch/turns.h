#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <unordered_map>
#include <utility>

namespace strata::engine {

// Steps that wait to run: round-robin between clients, and in order for each.
// So a step waits for one step of each other client, however many those have
// queued. Not thread-safe.
class Turns {
 public:
  using Step = std::function<void()>;

  bool empty() const { return order_.empty(); }

  void Push(uint64_t client, Step step) {
    std::deque<Step>& steps = steps_[client];
    if (steps.empty()) order_.push_back(client);
    steps.push_back(std::move(step));
  }

  // REQUIRES: !empty()
  Step Pop() {
    const auto at = steps_.find(order_.front());
    order_.pop_front();
    Step step = std::move(at->second.front());
    at->second.pop_front();
    if (at->second.empty()) {
      steps_.erase(at);
    } else {
      order_.push_back(at->first);
    }
    return step;
  }

 private:
  std::unordered_map<uint64_t, std::deque<Step>> steps_;  // none is empty
  std::deque<uint64_t> order_;                            // their keys
};

}  // namespace strata::engine
