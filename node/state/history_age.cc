#include "node/state/history_age.h"

#include <algorithm>
#include <chrono>

#include "base/text.h"
#include "engine/history/state/kept_state.h"
#include "engine/index/time_table.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"
#include "engine/store/pinned_reader.h"

namespace strata::node {
namespace {

// With a short retention, an ordinary pause would be reported.
constexpr Duration kShortestDowntime = std::chrono::hours(1);

// The longest time without a write that begins at or after the compacted
// revision `from`, and before the time `until`.
Duration LongestCompactedGap(const engine::Keyspace& keyspace, Revision from,
                             Timestamp until) {
  const auto state = keyspace.CurrentState();
  const StatusOr<Revision> sealed = engine::SealedRevision(*state->view);
  if (!sealed.ok() || *sealed == Revision()) return {};
  const auto outline = engine::ReadClockOutline(*state->view);
  if (!outline.ok()) return {};  // a read by time reports the damage
  Duration longest{};
  for (auto span = outline->begin(); span != outline->end(); ++span) {
    const Timestamp began(std::chrono::microseconds(span->last_time));
    if (span->last < from || began >= until) continue;
    const Timestamp ended =
        span + 1 == outline->end()
            ? until
            : Timestamp(std::chrono::microseconds(span[1].first_time));
    longest = std::max<Duration>(longest, ended - began);
  }
  return longest;
}

}  // namespace

std::optional<Timestamp> TimeOfRevision(const engine::Store& store,
                                        Revision revision) {
  const auto reader = store.Pin();
  engine::StampReader stamps(*reader->keyspace());
  const StatusOr<engine::Stamp> stamp = stamps.At(revision);
  return stamp.ok() ? stamp->time() : std::nullopt;
}

void DowntimeWatch::Observe(int64_t wall_now) {
  now_ = engine::TimestampOf(std::max<int64_t>(wall_now, 0));
  if (!started_) started_ = now_;
  if (reported_) started_ = Timestamp();  // before every pause
}

std::optional<Duration> DowntimeWatch::GapAfter(const engine::Store& store,
                                                Revision oldest_kept,
                                                Duration age) {
  const Duration longest = std::max(age, kShortestDowntime);
  const Timestamp started = started_.value_or(Timestamp());
  const auto reader = store.Pin();
  const engine::KeptState kept(*reader->keyspace());
  const auto time_of = [&](Revision revision) {
    const int64_t micros = kept.WithTime(revision).micros;
    if (micros == engine::keep::kUnknownTime) return now_;
    return engine::Stamp{.micros = micros}.time().value_or(now_);
  };
  const Timestamp before = time_of(oldest_kept);
  if (started - before <= longest) return std::nullopt;
  const Timestamp after = time_of(oldest_kept + 1);
  // If either revision is compacted, its time comes from kept history, which
  // lists only the changes of kept keys. A long interval there may just mean
  // that other keys were written, so the record of the clock's pauses is used
  // instead.
  const bool is_exact = TimeOfRevision(store, oldest_kept) &&
                        (oldest_kept == store.revision() ||
                         TimeOfRevision(store, oldest_kept + 1));
  const Duration gap =
      is_exact ? after - before
               : LongestCompactedGap(*reader->keyspace(), oldest_kept, after);
  if (gap <= longest) return std::nullopt;
  reported_ = true;
  return std::chrono::floor<std::chrono::seconds>(gap);
}

Revision HistoryAge::OldestToKeep(int64_t wall_now) {
  const Timestamp now = engine::TimestampOf(std::max<int64_t>(wall_now, 0));
  const StatusOr<Revision> aged = engine::AgedRevision(
      *store_->Pin()->keyspace(),
      std::chrono::floor<Timestamp::duration>(now - age_), wall_now);
  if (!aged.ok()) return {};  // the store has reported the damage
  const Revision keep = *aged;

  downtime_.Observe(wall_now);
  if (keep <= std::max(store_->retained_revision(), Revision(1))) return keep;
  if (const auto gap = downtime_.GapAfter(*store_, keep, age_)) {
    logger_->Warn(
        "by the clock, the store was stopped for longer than "
        "the retention, so all earlier history is about to be compacted, "
        "except what rules keep; if the clock is wrong, correct it and restore "
        "a backup",
        {{"gap", DurationText(*gap)}, {"revision", keep.value()}});
  }
  return keep;
}

}  // namespace strata::node
