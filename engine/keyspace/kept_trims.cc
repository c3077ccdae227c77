#include "engine/keyspace/kept_trims.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/keep/blocks.h"
#include "engine/keyspace/stamps.h"
#include "engine/stamp.h"

namespace strata::engine {

namespace {

// Estimates what the versions take that some changes have ended. It weighs each
// of the first, and then ever fewer, so a million take 400 reads.
class EndedBytes {
 public:
  explicit EndedBytes(const View& view) : versions_(view) {}

  // Returns the total. Damage is left to the sweep, which reads the same
  // blocks.
  double Add(const keep::JournalEntry& change) {
    if (++changes_ - weighed_ <= weighed_ / 32) return bytes_;
    const int64_t stands_for = changes_ - std::exchange(weighed_, changes_);
    if (versions_.Seek(change.key, EndOf(change.id.main - 1)).ok() &&
        versions_.get() != nullptr && versions_.get()->end == change.id)
      bytes_ += versions_.stored_bytes() * static_cast<double>(stands_for);
    return bytes_;
  }

 private:
  keep::VersionCursor versions_;
  int64_t changes_ = 0;
  int64_t weighed_ = 0;
  double bytes_ = 0;
};

}  // namespace

Duration TrimInterval(const KeepRule& rule) {
  return std::min<Duration>(rule.age / 32, std::chrono::hours(24));
}

StatusOr<std::optional<keep::Trim>> TrimByAge(const Keyspace& keyspace,
                                              const KeepRule& rule,
                                              const keep::Floor& floor,
                                              int64_t now) {
  constexpr int64_t kNanosPerMicro = 1000;
  std::optional<keep::Trim> trim;
  if (now <= rule.age.count()) return trim;
  const Duration cutoff = Duration(now) - rule.age;
  // A floor in the future has the time of a wrong clock, or none.
  if (floor.micros <= now / kNanosPerMicro &&
      floor.micros > (cutoff - TrimInterval(rule)).count() / kNanosPerMicro)
    return trim;
  ASSIGN_OR_RETURN(const TimeBounds bounds,
                   BoundsAt(keyspace, TimestampOf(cutoff.count()), now));
  if (bounds.earliest > floor.revision)
    trim = {.rule = rule,
            .floor = {bounds.earliest, cutoff.count() / kNanosPerMicro}};
  return trim;
}

// Versions differ in size, so a trim ends when it has its share of either them
// or their bytes. The next one takes what is still too much.
StatusOr<std::optional<keep::Trim>> TrimBySize(const KeptState& kept,
                                               const keep::Region& region,
                                               uint64_t max_bytes) {
  std::optional<keep::Trim> trim;
  const keep::Usage usage = kept.progress().UsageOf(region.owner);
  if (std::cmp_less_equal(usage.bytes, max_bytes)) return trim;
  const double share = std::min(0.5, 1 - 0.9 * static_cast<double>(max_bytes) /
                                             static_cast<double>(usage.bytes));
  auto changes =
      static_cast<int64_t>(share * static_cast<double>(usage.versions));
  const double excess = share * static_cast<double>(usage.bytes);
  EndedBytes ended(kept.view());
  keep::Floor floor = kept.WithTime(kept.intact());
  RETURN_IF_ERROR(keep::ForEachJournalEntry(
      kept.view(), region.floor.revision, [&](const keep::JournalEntry& entry) {
        if (kept.policy().RegionOf(entry.key).owner != region.owner ||
            (changes-- > 0 && ended.Add(entry) < excess))
          return true;
        floor = {entry.id.main,
                 entry.micros > 0 ? entry.micros : keep::kUnknownTime};
        return false;
      }));
  if (floor.revision > region.floor.revision)
    trim = {.rule = region.rule, .floor = floor, .cut_short = true};
  return trim;
}

}  // namespace strata::engine
