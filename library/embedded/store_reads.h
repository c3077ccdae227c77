#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/store/store.h"
#include "library/db/changes.h"
#include "library/embedded/call_gate.h"
#include "strata/db.h"
#include "strata/sources.h"

// The reads of a store that are too long for store_db.h, or that views and
// archives use too. The caller holds a Call, which keeps the Db from closing.
namespace strata::embed {

StatusOr<std::optional<Record>> ReadRecord(const engine::Store& store,
                                           std::string_view key,
                                           Revision revision);
StatusOr<std::optional<Record>> ReadRecord(const engine::PinnedReader& reader,
                                           std::string_view key,
                                           Revision revision);
// Unlike those, it does not look into kept history.
StatusOr<std::optional<Record>> ReadUncompactedRecord(
    const engine::Store& store, std::string_view key, Revision revision);
StatusOr<std::vector<WatchedChange>> ReadHistory(const engine::Store& store,
                                                 std::string_view key,
                                                 const HistoryOptions& options);
StatusOr<Revision> ReadRevisionAt(
    const engine::Store& store, Timestamp time,
    std::optional<int64_t> wall_now = std::nullopt);

// `store` must exist until `calls` is closed or the source is destroyed. Only
// with `fenced` does a purge fail the read; see library/db/keep.h.
StatusOr<std::unique_ptr<api::SelectedChanges>> NewStoredChanges(
    std::shared_ptr<CallGate> calls, const engine::Store* store,
    const ChangesOptions& options, bool fenced = false);

StatusOr<std::optional<RecordWithDeadline>> ReadWithDeadline(
    const engine::Store& store, std::string_view key, Revision revision);

StatusOr<std::vector<HistoryGap>> ReadGaps(const engine::Store& store,
                                           const GapOptions& options);

DbStats StatsOf(const engine::Store& store);

}  // namespace strata::embed
