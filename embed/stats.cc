#include <algorithm>
#include <cstdint>

#include "embed/local_db.h"
#include "embed/store_reads.h"
#include "engine/store/lease_table.h"

namespace strata::embed {

StatusOr<Revision> LocalDb::CurrentRevision() const {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  return node_->store()->revision();
}

StatusOr<DbStats> LocalDb::GetStats() const {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  return StatsOf(*node_->store());
}

DbStats StatsOf(const engine::Store& store) {
  // Read first, so that it is not greater than the revision.
  const Revision oldest = std::max(store.compact_revision(), Revision(1));
  const engine::BackendSizes sizes = store.Sizes();
  return DbStats{.revision = store.revision(),
                 .oldest_revision = oldest,
                 .keys = static_cast<int64_t>(store.stats().keys),
                 .leases = static_cast<int64_t>(store.leases().size()),
                 .file_bytes = sizes.file_bytes,
                 .live_bytes = sizes.in_use_bytes - sizes.pending_bytes,
                 .unflushed_bytes = store.memtable_bytes()};
}

}  // namespace strata::embed
