#include "node/limits/tenants/kept_sample.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/history/byte_sampler.h"
#include "engine/history/state/kept_state.h"
#include "node/limits/tenants/prefix_scan.h"

namespace strata::node {

namespace keep = engine::keep;

struct KeptSample::Rule {
  Rule(KeepRule kept, const keep::Usage& usage)
      : rule(std::move(kept)),
        bytes(static_cast<double>(usage.bytes)),
        sampler(usage, &samples) {}

  // The number of samples in each key, folder, and the rule's prefix.
  std::map<std::string_view, double> Count() const {
    std::map<std::string_view, double> counts;
    for (const keep::SampledByte& sample : samples) {
      const std::string_view key = sample.head;
      if (!key.starts_with(rule.prefix)) continue;  // a sweep will move it
      std::string_view part = rule.prefix;
      ++counts[part];
      for (size_t depth = 0; depth < kMaxPrefixDepth && part != key; ++depth) {
        part = NextFolder(key, part);
        if (part.empty()) part = key;
        ++counts[part];
      }
    }
    return counts;
  }

  const KeepRule rule;
  const double bytes;
  std::vector<keep::SampledByte> samples;
  keep::ByteSampler sampler;
};

KeptSample::KeptSample(const engine::Store* store)
    : store_(store), next_row_(1, keep::kBufferedRow) {
  const auto reader = store->Pin();
  const engine::KeptState kept(*reader->keyspace());
  for (const keep::Region& region : kept.policy().regions) {
    const keep::Usage usage = kept.progress().UsageOf(region.owner);
    if (!region.removed && region.owner != 0 && usage.bytes > 0)
      rules_[region.owner] = std::make_unique<Rule>(region.rule, usage);
  }
}

KeptSample::~KeptSample() = default;

StatusOr<bool> KeptSample::Step() {
  constexpr size_t kStepBytes = 256 << 10;
  if (rules_.empty()) return true;
  const auto reader = store_->Pin();
  const std::string from = next_row_;
  size_t bytes = 0;
  const auto add = [&](auto key, auto value) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const auto row,
                     keep::DecodeRow<keep::BlockRow>(key, value));
    // A rule may have grown manyfold since its size was read.
    if (const auto at = rules_.find(row.owner);
        at != rules_.end() &&
        std::ssize(at->second->samples) < 2 * keep::kSampledBytes)
      RETURN_IF_ERROR(at->second->sampler.Add(key, value).status());
    next_row_.assign(key).push_back('\0');
    bytes += key.size() + value.size();
    return bytes < kStepBytes;
  };
  RETURN_IF_ERROR(keep::ForEachRow(
      engine::KeptState(*reader->keyspace()).view(), from, add));
  if (bytes >= kStepBytes) return false;
  next_row_.assign(1, keep::kVersionsRow);
  return from[0] == keep::kVersionsRow;
}

std::map<std::string, double> KeptSample::Largest(size_t max) const {
  constexpr double kShareMin = 0.02;  // smaller ones are mostly noise
  std::vector<std::tuple<double, std::string_view, double>> ranked;
  for (const auto& [id, each] : rules_) {
    for (const auto& [prefix, count] : each->Count()) {
      const double share = count / static_cast<double>(each->samples.size());
      if (share < kShareMin) continue;
      const double bytes = share * each->bytes;
      ranked.emplace_back(
          -bytes / static_cast<double>(keep::BudgetOf(each->rule)), prefix,
          bytes);
    }
  }
  std::ranges::sort(ranked);
  ranked.resize(std::min(ranked.size(), max));
  std::map<std::string, double> largest;
  for (const auto& [rank, prefix, bytes] : ranked)
    largest.emplace(prefix, bytes);
  return largest;
}

}  // namespace strata::node
