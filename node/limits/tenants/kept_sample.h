#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/status.h"
#include "engine/store/store.h"

namespace strata::node {

// Estimates which folders and keys fill each rule of kept history. It visits
// every block, and decompresses about a thousand for each rule. Used by one
// thread at a time; `store` outlives it.
class KeptSample {
 public:
  explicit KeptSample(const engine::Store* store);
  ~KeptSample();

  // Does a bounded amount of work. Returns true when finished.
  StatusOr<bool> Step();
  // The bytes of the prefixes that take the largest parts of their rules'
  // budgets. Keys that follow a longer rule do not count.
  std::map<std::string, double> Largest(size_t max) const;

 private:
  struct Rule;

  const engine::Store* const store_;
  std::map<uint64_t, std::unique_ptr<Rule>> rules_;  // by their IDs
  std::string next_row_;
};

}  // namespace strata::node
