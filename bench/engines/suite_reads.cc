#include "bench/engines/suite_reads.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include "base/random.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// The lookups of one thread.
class LookupRun {
 public:
  LookupRun(const SuiteData& data, const LookupOptions& options, uint64_t seed)
      : options_(options),
        numbers_(options.distinct_keys > 0 ? options.distinct_keys
                                           : options.calls) {
    Random random(seed);
    std::string key;
    for (uint32_t& number : numbers_) {
      number = random.Below(data.keys());
      data.MakeKey(number, &key);
      keys_.append(key).append(options.missing ? "." : "");
    }
  }

  Status Run(StoreReader* reader) {
    constexpr uint64_t kCallsPerClockRead = 256;
    const auto deadline = Clock::now() + std::chrono::milliseconds(1500);
    const size_t key_bytes = keys_.size() / numbers_.size();
    // Local, so that two threads write to no common cache line.
    ValueDigest digest;
    uint64_t done = 0;
    for (size_t at = 0; done < options_.calls; at += key_bytes) {
      if (at == keys_.size()) at = 0;
      const std::string_view key(keys_.data() + at, key_bytes);
      if (options_.rows > 0) {
        RETURN_IF_ERROR(
            reader->Digest(key, /*reverse=*/false, options_.rows, &digest));
      } else {
        const auto value = reader->Get(key);
        if (!value.ok()) return value.status();
        if (value->has_value()) digest.Add(**value);
      }
      if (++done % kCallsPerClockRead == 0 && Clock::now() > deadline) break;
    }
    digest_ = digest;
    done_ = done;
    return Status::Ok();
  }

  uint64_t done() const { return done_; }
  const ValueDigest& digest() const { return digest_; }

  ValueDigest Expected(const SuiteData& data, uint32_t version) const {
    const uint64_t rows = std::max<uint64_t>(options_.rows, 1);
    ValueDigest digest;
    for (uint64_t i = 0; i < done_ && !options_.missing; ++i) {
      const uint64_t first = numbers_[i % numbers_.size()];
      for (uint64_t n = first; n < std::min(first + rows, data.keys()); ++n) {
        digest.Add(data.ValueOf(n, version));
      }
    }
    return digest;
  }

 private:
  LookupOptions options_;
  std::vector<uint32_t> numbers_;
  std::string keys_;  // those of numbers_, concatenated
  ValueDigest digest_;
  uint64_t done_ = 0;
};

}  // namespace

Status WrongReadError() {
  return DataLossError("wrong result: a read differs from what was written");
}

StatusOr<uint64_t> SuiteReads::Verify(StoreReader* reader, uint64_t first,
                                      uint64_t count) const {
  RETURN_IF_ERROR(monitor_->CheckInterrupt());
  const uint64_t before = ReadProcessStat().rss_anon_bytes;
  const uint64_t interval = data_->keys() / 16 + 1;
  uint64_t peak = before;
  uint64_t number = first;
  bool right = true;
  std::string from, expected;
  const auto visit = [&](std::string_view key, std::string_view value) {
    right = right && number < data_->keys();
    if (!right) return;
    data_->MakeKey(number, &expected);
    right = key == expected && value == data_->ValueOf(number, *version_);
    if (++number % interval != 0) return;
    peak = std::max(peak, ReadProcessStat().rss_anon_bytes);
  };
  // Without a bound at either end of the store, to find keys that are extra.
  if (first > 0) data_->MakeKey(first, &from);
  const uint64_t limit = first + count == data_->keys() ? UINT64_MAX : count;
  RETURN_IF_ERROR(reader->Scan(from, /*reverse=*/false, limit, visit));
  if (!right || number != first + count) return WrongReadError();
  return peak - before;
}

StatusOr<MeanCost> SuiteReads::Lookups(const LookupOptions& options,
                                       StoreReader* reader,
                                       StoreReader* second) const {
  RETURN_IF_ERROR(monitor_->CheckInterrupt());
  std::vector<LookupRun> runs;
  runs.emplace_back(*data_, options, options.seed);
  if (second != nullptr) runs.emplace_back(*data_, options, ~options.seed);
  Status second_status;
  const CostMeter meter;
  {
    std::jthread thread;
    if (second != nullptr) {
      thread = std::jthread([&] { second_status = runs[1].Run(second); });
    }
    RETURN_IF_ERROR(runs[0].Run(reader));
  }
  RETURN_IF_ERROR(second_status);
  const MeanCost cost =
      meter.Per(runs[0].done() + (second != nullptr ? runs[1].done() : 0));
  for (const LookupRun& run : runs) {
    RETURN_IF_ERROR(
        Compare(run.digest(), run.Expected(*data_, version_.value_or(0))));
  }
  return cost;
}

StatusOr<MeanCost> SuiteReads::Scan(StoreReader* reader, bool reverse) const {
  RETURN_IF_ERROR(monitor_->CheckInterrupt());
  ValueDigest digest;
  const CostMeter meter;
  RETURN_IF_ERROR(
      reader->Digest(reverse ? "\xff" : "", reverse, UINT64_MAX, &digest));
  const MeanCost cost = meter.Per(data_->keys());
  RETURN_IF_ERROR(CheckDigest(digest, 0, data_->keys()));
  return cost;
}

Status SuiteReads::CheckDigest(const ValueDigest& digest, uint64_t position,
                               uint64_t count) const {
  ValueDigest written;
  for (uint64_t i = 0; i < count; ++i) {
    written.Add(data_->ValueAt(position + i, version_.value_or(0)));
  }
  return Compare(digest, written);
}

Status SuiteReads::Compare(const ValueDigest& read,
                           const ValueDigest& written) const {
  const bool same =
      read.bytes == written.bytes &&
      (!version_.has_value() || read.last_bytes == written.last_bytes);
  return same ? Status::Ok() : WrongReadError();
}

}  // namespace strata::bench
