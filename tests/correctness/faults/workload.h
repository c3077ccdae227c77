#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace strata::faults {

// Empty for a key that does not exist, and for a delete.
using Value = std::optional<std::string>;

// Draws writes, and knows what a read may return afterwards. A name is whatever
// a program can read: a key, a key at a past revision, or a position in a log.
// A value; used by one thread.
class Workload {
 public:
  struct Write {
    std::string key;
    Value value;
  };

  explicit Workload(uint64_t seed) : random_(seed) {}

  // A put of a value that no other put has, or a delete of an existing key.
  Write NextWrite();
  std::string NextValue();
  // Later values contain pieces of `log`.
  void CopyFrom(std::string log) { copied_ = std::move(log); }
  // Later values have this many more bytes, which fills segments quickly.
  void set_padding(uint64_t bytes) { padding_ = bytes; }
  Random* random() { return &random_; }

  // Call it before a write. From then on, a read may return `value` too.
  void Attempt(const std::string& name, Value value);
  // All attempts so far are durable, so a read must return the last one.
  void Acknowledge();
  // A read has shown which attempt has survived.
  void Settle(const std::string& name, const Value& value) {
    allowed_[name] = {value};
  }
  // The name is no longer read.
  void Forget(const std::string& name) { allowed_.erase(name); }

  // For each name, the acknowledged value and then the later attempts.
  const std::map<std::string, std::vector<Value>>& allowed() const {
    return allowed_;
  }
  bool Allows(const std::string& name, const Value& value) const;

 private:
  Random random_;
  std::string copied_;
  uint64_t padding_ = 0;
  uint64_t values_ = 0;
  std::map<std::string, std::vector<Value>> allowed_;
};

}  // namespace strata::faults
