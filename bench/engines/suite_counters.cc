#include "bench/engines/suite_counters.h"

#include <array>
#include <span>
#include <thread>

#include "base/format.h"
#include "base/random.h"

namespace strata::bench {

SuiteCounters::SuiteCounters(uint64_t numbers, uint64_t transactions,
                             uint64_t seed)
    : keys_(numbers), sums_(numbers), transfers_(transactions) {
  for (uint64_t i = 0; i < numbers; ++i) {
    keys_[i] = Format("account/{}", 10'000'000 + i);
  }
  Random random(seed);
  for (auto& [from, to] : transfers_) {
    if (numbers > 1) {
      from = random.Below(numbers);
      to = (from + 1 + random.Below(numbers - 1)) % numbers;
      --sums_[from];
    }
    ++sums_[to];
  }
}

Status SuiteCounters::Fill(Store* store) const {
  return store->LoadSorted(keys_.size(), [this](uint64_t i) {
    return Change{.key = keys_[i], .value = "0"};
  });
}

Status SuiteCounters::Run(Store* store, size_t threads,
                          const Monitor& monitor) const {
  std::vector<Status> results(threads);
  std::vector<std::jthread> running;
  running.reserve(threads);
  for (size_t i = 0; i < threads; ++i) {
    running.emplace_back(
        [&, i] { results[i] = RunShare(store, i, threads, monitor); });
  }
  running.clear();
  for (const Status& result : results) RETURN_IF_ERROR(result);
  return Status::Ok();
}

Status SuiteCounters::RunShare(Store* store, size_t first, size_t step,
                               const Monitor& monitor) const {
  for (size_t i = first; i < transfers_.size(); i += step) {
    RETURN_IF_ERROR(monitor.CheckInterrupt());
    const auto [from, to] = transfers_[i];
    const std::array<Addend, 2> both = {{{keys_[to], 1}, {keys_[from], -1}}};
    RETURN_IF_ERROR(store->Add(std::span(both).first(from == to ? 1 : 2)));
  }
  return Status::Ok();
}

Status SuiteCounters::Verify(StoreReader* reader) const {
  for (size_t i = 0; i < keys_.size(); ++i) {
    ASSIGN_OR_RETURN(const auto value, reader->Get(keys_[i]));
    if (value == std::to_string(sums_[i])) continue;
    return DataLossError(Format("{} is {} instead of {}", keys_[i],
                                value.value_or("missing"), sums_[i]));
  }
  return Status::Ok();
}

}  // namespace strata::bench
