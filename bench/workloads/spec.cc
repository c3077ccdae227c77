#include "bench/workloads/spec.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <numeric>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

Status RequireRange(const std::string& name, uint64_t value, uint64_t low,
                    uint64_t high) {
  if (value >= low && value <= high) return Status::Ok();
  return InvalidArgumentError(
      Format("{} is {}; it must be from {} to {}", name, value, low, high));
}

WorkloadSpec Mix(std::string name, std::string about, Distribution distribution,
                 std::initializer_list<std::pair<Operation, double>> shares) {
  WorkloadSpec spec{.name = std::move(name),
                    .about = std::move(about),
                    .distribution = distribution};
  for (const auto& [operation, share] : shares) spec.share(operation) = share;
  return spec;
}

std::vector<WorkloadSpec> YcsbWorkloads() {
  using enum Operation;
  using enum Distribution;
  std::vector<WorkloadSpec> all = {
      Mix("ycsb-a", "50% reads, 50% updates", kZipfian,
          {{kRead, 0.5}, {kUpdate, 0.5}}),
      Mix("ycsb-b", "95% reads, 5% updates", kZipfian,
          {{kRead, 0.95}, {kUpdate, 0.05}}),
      Mix("ycsb-c", "only reads", kZipfian, {{kRead, 1}}),
      Mix("ycsb-d", "95% reads of the latest keys, 5% inserts", kLatest,
          {{kRead, 0.95}, {kInsert, 0.05}}),
      Mix("ycsb-e", "95% scans of up to 100 keys, 5% inserts", kZipfian,
          {{kScan, 0.95}, {kInsert, 0.05}}),
      Mix("ycsb-f", "50% reads, 50% read-modify-writes", kZipfian,
          {{kRead, 0.5}, {kReadModifyWrite, 0.5}})};
  const WorkloadSpec defaults = YcsbDefaults();
  for (WorkloadSpec& spec : all) {
    spec.insert_order = defaults.insert_order;
    spec.key_bytes = defaults.key_bytes;
    spec.value_bytes = defaults.value_bytes;
    spec.compressibility = defaults.compressibility;
  }
  return all;
}

void AddDbBenchWorkloads(std::vector<WorkloadSpec>* all) {
  using enum Operation;
  using enum Distribution;
  const auto add = [all](const char* name, const char* about, Operation only,
                         Distribution distribution) -> WorkloadSpec& {
    return all->emplace_back(Mix(name, about, distribution, {{only, 1}}));
  };
  const auto fill = [&](const char* name, const char* about,
                        Distribution distribution) -> WorkloadSpec& {
    WorkloadSpec& spec = add(name, about, kUpdate, distribution);
    spec.preload = false;
    spec.one_pass = true;
    return spec;
  };
  const auto scan = [&](const char* name, const char* about) -> WorkloadSpec& {
    WorkloadSpec& spec = add(name, about, kScan, kSequential);
    spec.scan_length = 1000;
    spec.fixed_scan_length = true;
    return spec;
  };
  fill("fillseq", "puts into an empty store, in order", kSequential);
  fill("fillrandom", "the same in random order", kShuffled);
  fill("fillbatch", "fillseq in batches of 100", kSequential).batch = 100;
  WorkloadSpec& synced = fill("fillsync", "1,000 synced puts", kShuffled);
  synced.keys = 1000;
  synced.sync = true;
  WorkloadSpec& large = fill("fill100k", "1,000 puts of 100 KB", kShuffled);
  large.keys = 1000;
  large.value_bytes = 100'000;
  add("overwrite", "puts of random existing keys", kUpdate, kUniform);
  add("readrandom", "gets of random keys", kRead, kUniform);
  add("readmissing", "gets of keys that do not exist", kReadMissing, kUniform);
  add("readhot", "gets from 1% of the keys", kRead, kHot);
  scan("readseq", "consecutive scans of 1,000 keys");
  scan("readreverse", "the same in descending order").reverse = true;
  add("seekrandom", "scans of one key", kScan, kUniform).scan_length = 1;
  add("readwhilewriting", "readrandom while another thread puts", kRead,
      kUniform)
      .background_writer = true;
  add("deleteseq", "deletes all keys, in order", kDelete, kSequential)
      .one_pass = true;
  add("deleterandom", "the same in random order", kDelete, kShuffled).one_pass =
      true;
}

// `compare` tells loads apart by these texts. Earlier versions called other
// distributions "zipfian" and "latest", so those names must not return.
std::string DescribeDistribution(const WorkloadSpec& spec) {
  const auto skew = [](double operations, const char* which, double keys) {
    return Format("{}% on the {}{}%", FormatNumber(100 * operations), which,
                  FormatNumber(100 * keys));
  };
  switch (spec.distribution) {
    case Distribution::kZipfian:
      return "scrambled zipfian";
    case Distribution::kLatest:
      return "skewed latest";
    case Distribution::kHotspot:
      return Format("hotspot, {}", skew(spec.hotspot_operations, "oldest ",
                                        spec.hotspot_keys));
    case Distribution::kExponential:
      return Format("exponential, {}", skew(spec.exponential_operations,
                                            "newest ", spec.exponential_keys));
    default:
      return std::string(
          kDistributionNames[static_cast<size_t>(spec.distribution)]);
  }
}

const char* ZipfianSuffix(LengthDistribution lengths) {
  return lengths == LengthDistribution::kZipfian ? " (zipfian)" : "";
}

std::string DescribeValues(const WorkloadSpec& spec) {
  if (spec.varying_fields == 0) return FormatBytes(spec.value_bytes);
  return Format("{} fields of {} to {}{}", spec.varying_fields,
                spec.min_field_bytes,
                FormatBytes(spec.value_bytes / spec.varying_fields),
                ZipfianSuffix(spec.field_lengths));
}

std::string DescribeScanLength(const WorkloadSpec& spec) {
  if (spec.scan_length == 1) return "1 key";
  std::string most = Format("{} keys", spec.scan_length);
  if (spec.fixed_scan_length) return most;
  return Format(
      "{} to {}{}",
      spec.min_scan_length == 1 ? "up" : std::to_string(spec.min_scan_length),
      most, ZipfianSuffix(spec.scan_lengths));
}

}  // namespace

WorkloadSpec YcsbDefaults() {
  WorkloadSpec spec =
      Mix("", "", Distribution::kUniform,
          {{Operation::kRead, 0.95}, {Operation::kUpdate, 0.05}});
  spec.insert_order = InsertOrder::kHashed;
  spec.key_bytes = 23;      // "user", and a hash of 19 digits
  spec.value_bytes = 1000;  // ten fields of 100
  spec.compressibility = 0;
  spec.scan_length = 1000;
  return spec;
}

Status ValidateWorkload(const WorkloadSpec& spec) {
  constexpr uint64_t kMaxValueBytes = 16 << 20;
  constexpr uint64_t kMaxWriteBytes = 256 << 20;
  constexpr uint64_t kMaxBytesInFlight = uint64_t{4} << 30;
  RETURN_IF_ERROR(RequireRange("keys", spec.keys, 1, kMaxKeys));
  // A key has room for its number. LMDB's keys have at most 511 bytes.
  const uint64_t numbers =
      spec.insert_order == InsertOrder::kHashed ? spec.keys : spec.capacity();
  RETURN_IF_ERROR(RequireRange("key-size", spec.key_bytes,
                               std::to_string(numbers - 1).size(), 500));
  RETURN_IF_ERROR(RequireRange("value-size", spec.value_bytes, kMinValueBytes,
                               kMaxValueBytes));
  RETURN_IF_ERROR(RequireRange(
      "batch", spec.batch, 1,
      std::min<uint64_t>(10'000, kMaxWriteBytes / spec.value_bytes)));
  RETURN_IF_ERROR(RequireRange("scan-length", spec.scan_length,
                               spec.min_scan_length, 1'000'000));
  RETURN_IF_ERROR(
      RequireRange("concurrency", spec.concurrency, 1, kMaxConcurrency));
  if (spec.concurrency * spec.batch * spec.value_bytes > kMaxBytesInFlight) {
    return InvalidArgumentError(
        Format("concurrency times batch times value-size exceeds {} of memory; "
               "lower one of them",
               FormatBytes(kMaxBytesInFlight)));
  }
  const double sum =
      std::accumulate(spec.shares.begin(), spec.shares.end(), 0.0);
  if (std::abs(sum - 1) <= 0.011) return Status::Ok();  // 33% three times
  return InvalidArgumentError(
      Format("the operations add up to {}%; they must add up to 100%, as in "
             "\"read: 95%\" and \"update: 5%\"",
             FormatNumber(sum * 100)));
}

std::string DescribeData(const WorkloadSpec& spec) {
  std::string text = spec.insert_order == InsertOrder::kAppended ? ""
                     : spec.insert_order == InsertOrder::kHashed
                         ? "hashed inserts; "
                         : "ordered inserts; ";
  return Format("{}{} keys of {}, values of {}, {}% compressible", text,
                FormatNumber(static_cast<double>(spec.keys)),
                FormatBytes(spec.key_bytes), DescribeValues(spec),
                FormatNumber(spec.compressibility * 100));
}

std::string DescribeWorkload(const WorkloadSpec& spec) {
  std::string text;
  for (size_t i = 0; i < spec.shares.size(); ++i) {
    if (spec.shares[i] == 0) continue;
    // A fill writes each key once, so it updates none.
    const bool fills = i == static_cast<size_t>(Operation::kUpdate) &&
                       spec.one_pass && !spec.preload;
    text += Format("{}{}% ", text.empty() ? "" : ", ",
                   FormatNumber(spec.shares[i] * 100));
    text += fills ? "put" : kOperationNames[i];
  }
  text += "; ";
  text += DescribeDistribution(spec);
  text.append("; ").append(DescribeData(spec));
  if (!spec.preload) text += "; starts empty";
  if (spec.share(Operation::kScan) > 0) {
    text += Format("{} scans of {}", spec.reverse ? "; descending" : ";",
                   DescribeScanLength(spec));
  }
  if (spec.batch > 1) text += Format("; batches of {}", spec.batch);
  if (spec.sync) text += "; every write is synced";
  if (spec.background_writer) text += "; one more thread writes";
  text += Format("; {} in flight", spec.concurrency);
  if (spec.rate > 0) {
    text += Format("; {} ops/s instead of a closed loop",
                   FormatNumber(static_cast<double>(spec.rate)));
  }
  if (spec.time_limit > Duration::zero()) {
    text += Format("; at most {} of operations", DurationText(spec.time_limit));
  }
  if (spec.operations > 0) {
    text += Format("; {} operations",
                   FormatNumber(static_cast<double>(spec.operations)));
  } else if (spec.one_pass) {
    text += "; each key once";
  }
  return text;
}

std::vector<WorkloadSpec> BuiltInWorkloads() {
  std::vector<WorkloadSpec> all = YcsbWorkloads();
  AddDbBenchWorkloads(&all);
  for (const auto& [name, about, operation] :
       {std::tuple{"put", "overwrite with values of 256 bytes",
                   Operation::kUpdate},
        {"get", "readrandom with values of 256 bytes", Operation::kRead}}) {
    all.push_back(Mix(name, about, Distribution::kUniform, {{operation, 1}}));
    all.back().value_bytes = 256;
  }
  return all;
}

}  // namespace strata::bench
