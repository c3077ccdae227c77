#pragma once

#include <string>
#include <utility>
#include <vector>

#include "engine/key_bounds.h"

namespace strata::api {

// Divides a range into spans that have only data, and spans that have only
// locks. Those include the rest of the lock's prefix, where new waiters appear.
class LockSpans {
 public:
  enum class Kind {
    kPlainData,   // perhaps none
    kLeasedData,  // some of it has a lease
    kOneLock,     // with its waiters
    kManyLocks,
  };
  struct Span {
    KeyBounds keys;
    Kind kind = Kind::kPlainData;
  };

  explicit LockSpans(KeyBounds range) : open_{std::move(range)} {}

  // Call it for each key of the range, in ascending order.
  void Add(const KeyValue& kv);
  std::vector<Span> Finish() &&;

 private:
  // Ends the open span, and begins the next one.
  void Cut(const std::string& key, Kind next);

  std::vector<Span> spans_;
  Span open_;
  std::string after_data_;  // the key after the last one that is no lock
  std::string lock_end_;    // of the last lock's prefix; empty in data
};

}  // namespace strata::api
