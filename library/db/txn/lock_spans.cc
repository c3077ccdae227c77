#include "library/db/txn/lock_spans.h"

#include <algorithm>
#include <string_view>

#include "library/db/session_lease.h"

namespace strata::api {

void LockSpans::Cut(const std::string& key, Kind next) {
  if (open_.keys.begin < key) {
    spans_.push_back(open_);
    spans_.back().keys.LowerEnd(key);
    open_.keys.begin = key;
  }
  open_.kind = next;
}

void LockSpans::Add(const KeyValue& kv) {
  if (IsLock(kv)) {
    // In a prefixed Db, the key may lack the lock's name.
    const size_t slash = kv.key.rfind('/');
    const std::string prefix(
        slash == std::string_view::npos ? kv.key : kv.key.substr(0, slash + 1));
    std::string end = PrefixEnd(prefix);
    if (lock_end_.empty()) {
      Cut(std::max(prefix, after_data_), Kind::kOneLock);
    } else if (end != lock_end_) {
      open_.kind = Kind::kManyLocks;
    }
    lock_end_ = std::move(end);
    return;
  }
  if (!lock_end_.empty()) {
    Cut(std::min(lock_end_, std::string(kv.key)), Kind::kPlainData);
    lock_end_.clear();
  }
  if (kv.lease != LeaseId()) open_.kind = Kind::kLeasedData;
  after_data_ = KeyAfter(kv.key);
}

std::vector<LockSpans::Span> LockSpans::Finish() && {
  if (!lock_end_.empty()) Cut(lock_end_, Kind::kPlainData);
  if (!open_.keys.empty()) spans_.push_back(std::move(open_));
  return std::move(spans_);
}

}  // namespace strata::api
