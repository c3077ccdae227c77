#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/strings.h"
#include "strata/requests.h"

namespace strata {

// The keys of etcd's recipe for a lock or an election, which the library, the
// server and stratactl all follow. Each contender puts its own key, attached to
// its lease. The oldest key holds the lock, or leads. Every other contender
// waits for the deletion of the key created just before its own.
//
// Ranges and requests borrow from this object.
class LockQueue {
 public:
  explicit LockQueue(std::string_view name)
      : prefix_(std::string(name) + "/"), end_(PathPrefixEnd(prefix_)) {}

  const std::string& prefix() const { return prefix_; }
  // The keys of all contenders.
  KeyRange range() const { return {prefix_, end_}; }
  // "name/694d81...": the lease ID in hexadecimal.
  std::string KeyOf(LeaseId lease) const {
    return prefix_ + HexId(static_cast<uint64_t>(lease.value()));
  }

  // Reads the holder's key.
  RangeRequest Oldest() const {
    return {.range = range(),
            .limit = 1,
            .sort_order = SortOrder::kAscend,
            .sort_target = SortTarget::kCreate};
  }
  // Reads the newest key that was created before revision `created`.
  RangeRequest Predecessor(Revision created) const {
    return {.range = range(),
            .limit = 1,
            .sort_order = SortOrder::kDescend,
            .sort_target = SortTarget::kCreate,
            .max_create_revision = created - 1};
  }

 private:
  const std::string prefix_;
  const std::string end_;
};

// The same request, without the values.
inline RangeRequest KeysOnly(RangeRequest request) {
  request.keys_only = true;
  return request;
}

}  // namespace strata
