#include "server/state/history_age.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "engine/keyspace/stamps.h"
#include "engine/store/pinned_reader.h"

namespace strata::server {
namespace {

// With a short retention, an ordinary pause would look like a jump.
constexpr Duration kShortestClockJump = std::chrono::hours(1);

}  // namespace

std::optional<Timestamp> TimeOfRevision(const engine::Store& store,
                                        Revision revision) {
  const auto reader = store.Pin();
  engine::StampReader stamps(*reader->keyspace());
  const StatusOr<engine::Stamp> stamp = stamps.At(revision);
  return stamp.ok() ? stamp->time() : std::nullopt;
}

Revision HistoryAge::OldestToKeep(int64_t wall_now) {
  const Timestamp now(Duration(std::max<int64_t>(wall_now, 0)));
  const StatusOr<engine::TimeBounds> bounds =
      engine::BoundsAt(*store_->Pin()->keyspace(), now - age_, wall_now);
  if (!bounds.ok()) return {};  // the store has reported the damage
  const Revision keep = bounds->earliest;

  // Time that has passed between two calls is no jump. Before the first call, a
  // jump cannot be told from a store that was closed.
  const Duration jump = std::max(age_, kShortestClockJump);
  const auto before =
      std::exchange(offset_, now.time_since_epoch() - loop_->Now());
  if (keep <= std::max(store_->retained_revision(), Revision(1)) ||
      (before && *offset_ - *before <= jump)) {
    return keep;
  }
  const Duration gap = TimeOfRevision(*store_, keep + 1).value_or(now) -
                       TimeOfRevision(*store_, keep).value_or(now);
  if (gap > jump) {
    logger_->Warn(
        "the clock has jumped ahead, or the store was unused, for longer than "
        "the retention, so all earlier history is about to be compacted; if "
        "the clock is wrong, correct it and restore a backup",
        {{"gap", DurationText(std::chrono::floor<std::chrono::seconds>(gap))},
         {"revision", keep.value()}});
  }
  return keep;
}

}  // namespace strata::server
