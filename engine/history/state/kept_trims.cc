#include "engine/history/state/kept_trims.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/history/byte_sampler.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"

namespace strata::engine {

namespace {

using keep::ByteSampler;
using keep::kSampledBytes;
using keep::SampledByte;

// Narrows `cut` to the key or folder that has more than half of the rule's
// bytes, if there is one. The samples are sorted by key, so two samples that
// are half of all samples apart enclose half of the bytes. The journal's bytes
// count toward the total but have no samples, so they make every key's share
// smaller.
void FindHeavyKeys(std::span<const SampledByte> sorted,
                   const keep::Policy& policy, keep::Cut* cut) {
  for (size_t i = 0; i + kSampledBytes / 2 < sorted.size(); ++i) {
    const std::string& first = sorted[i].head;
    const std::string& last = sorted[i + kSampledBytes / 2].head;
    std::string shared(first.begin(), std::ranges::mismatch(first, last).in1);
    if (first != last) shared.resize(shared.rfind('/') + 1);
    if (shared.size() <= cut->prefix.size() ||
        (first != last && policy.RegionOf(shared).is_one_key()))
      continue;
    cut->prefix = std::move(shared);
    cut->is_one_key = first == last && first.size() < kKeepPrefixBytesMax;
  }
}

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
  // `floor` is the rule's oldest readable revision. While its time is close to
  // the cutoff, too little has aged out to be worth a log entry. A time in the
  // future gives no such hint, because it is unknown or came from a wrong
  // clock.
  if (floor.micros <= now / kNanosPerMicro &&
      floor.micros > (cutoff - TrimInterval(rule)).count() / kNanosPerMicro)
    return trim;
  ASSIGN_OR_RETURN(const Revision aged,
                   AgedRevision(keyspace, TimestampOf(cutoff.count()), now));
  if (aged > floor.revision)
    trim = {.rule = rule, .floor = {aged, cutoff.count() / kNanosPerMicro}};
  return trim;
}

StatusOr<std::optional<keep::Cut>> CutBySize(const KeptState& kept,
                                             const keep::Region& region,
                                             uint64_t max_bytes) {
  const keep::Usage usage = kept.progress().UsageOf(region.owner);
  // Versions that have aged out but are still stored count toward the size.
  // Removing them may be enough, so no readable version is discarded before
  // that.
  if (std::cmp_less_equal(usage.bytes, max_bytes) ||
      kept.progress().HasAged(region.owner))
    return std::optional<keep::Cut>();
  std::vector<SampledByte> samples;
  ByteSampler sampler(usage, &samples);
  for (const char kind : {keep::kBufferedRow, keep::kVersionsRow}) {
    RETURN_IF_ERROR(keep::ForEachRow(
        kept.view(), {&kind, 1}, std::bind_front(&ByteSampler::Add, &sampler)));
  }
  // One call discards at most half of the bytes, because the sizes are
  // estimates.
  const double share = std::min(0.5, 1 - 0.9 * static_cast<double>(max_bytes) /
                                             static_cast<double>(usage.bytes));
  const auto excess =
      static_cast<size_t>(share * static_cast<double>(samples.size()));
  keep::Cut cut = {{.rule = region.rule, .cut_short = true},
                   region.rule.prefix};
  // Only versions that are still readable, and that a user's compaction has
  // passed, can be discarded. Those that only a purge has compacted stay until
  // a user compacts too.
  const Revision base = kept.policy().Base(kept.compacted());
  std::erase_if(samples, [&](const SampledByte& sample) {
    return sample.end > base ||
           sample.end <= kept.policy().FloorOf(sample.head, kept.compacted());
  });
  std::ranges::sort(samples, {}, &SampledByte::head);
  if (std::cmp_less(
          std::ranges::count_if(kept.policy().regions, &keep::Region::is_cut),
          keep::kCutsMax))
    FindHeavyKeys(samples, kept.policy(), &cut);
  std::erase_if(samples, [&](const SampledByte& sample) {
    return cut.is_one_key ? sample.head != cut.prefix
                          : !sample.head.starts_with(cut.prefix);
  });
  std::ranges::sort(samples, {}, &SampledByte::end);
  cut.trim.floor = kept.WithTime(
      samples.empty() ? base
                      : samples[std::min(excess, samples.size() - 1)].end);
  return std::optional(std::move(cut));
}

}  // namespace strata::engine
