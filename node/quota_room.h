#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/store/store.h"
#include "node/state/quota.h"

namespace strata::node {

// A member's quota, and how much of it is left. A small value type, tied to one
// store; any thread.
class QuotaRoom {
 public:
  // `quota_backend_bytes` is the option of that name. `store` outlives this
  // object.
  QuotaRoom(int64_t quota_backend_bytes, const engine::Store* store)
      : bytes_(quota_backend_bytes != 0 ? quota_backend_bytes
                                        : kDefaultQuotaBytes),
        store_(store) {}

  // Negative: there is no limit.
  int64_t bytes() const { return bytes_; }

  // The quota counts live data, including unflushed data, not the file's size.
  // `memtable_bytes` is the store's current memtable_bytes(). Compressed rows
  // count with their uncompressed size, and kept history has its own budget.
  static uint64_t Used(const engine::Store& store, uint64_t memtable_bytes) {
    const engine::BackendSizes sizes = store.Sizes();
    return sizes.in_use_bytes - sizes.pending_bytes + sizes.saved_bytes -
           sizes.kept_bytes + memtable_bytes;
  }

  // The figure of the metrics, the alerts and the console too.
  static uint64_t Used(const engine::Store& store) {
    return Used(store, store.memtable_bytes());
  }

  // How many bytes may be added.
  uint64_t Left(uint64_t memtable_bytes) const {
    if (bytes_ < 0) return UINT64_MAX;
    const uint64_t live = Used(*store_, memtable_bytes);
    return static_cast<uint64_t>(bytes_) - std::min<uint64_t>(bytes_, live);
  }

 private:
  const int64_t bytes_;
  const engine::Store* const store_;
};

}  // namespace strata::node
