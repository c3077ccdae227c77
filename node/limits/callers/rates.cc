#include "node/limits/callers/rates.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace strata::node {

void CallerRates::Bucket::SetRate(uint64_t per_second) {
  const auto given = static_cast<double>(per_second);
  if (given != rate) tokens = rate = given;
}

void CallerRates::SetLimits(const CallerLimits& limits, Time now) {
  Fill(now);
  requests_.SetRate(limits.requests_per_second);
  written_.SetRate(limits.written_bytes_per_second);
  read_.SetRate(limits.read_bytes_per_second);
  read_without_lists_.SetRate(limits.read_bytes_per_second);
  report_only_ = limits.report_only;
}

void CallerRates::Fill(Time now) {
  if (now <= filled_at_) return;  // another thread has read the clock later
  const std::chrono::duration<double> passed =
      now - std::exchange(filled_at_, now);
  for (Bucket* const bucket :
       {&requests_, &written_, &read_, &read_without_lists_}) {
    bucket->tokens =
        std::min(bucket->rate, bucket->tokens + passed.count() * bucket->rate);
  }
}

CallerRates::Shortfall CallerRates::Spend(Lane lane, uint64_t bytes,
                                          uint64_t lists, Time now) {
  Fill(now);
  Shortfall longest;
  const auto need = [&longest](std::string_view name, const Bucket& bucket,
                               double tokens) {
    if (bucket.rate == 0 || bucket.tokens >= tokens) return;
    const auto wait = std::chrono::ceil<Duration>(std::chrono::duration<double>(
        std::min(1.0, (tokens - bucket.tokens) / bucket.rate)));
    if (wait >= longest.wait) longest = {name, wait};
  };
  const auto size = static_cast<double>(bytes);
  need("requests_per_second", requests_, 1);
  if (lane == Lane::kWrite) {
    need("written_bytes_per_second", written_, std::min(size, written_.rate));
  }
  if (lane == Lane::kList) {
    need("read_bytes_per_second", read_,
         static_cast<double>(lists) * usual_list_bytes_);
  } else {
    need("read_bytes_per_second", read_without_lists_, 0);
  }
  if (!longest.rate.empty()) return longest;
  requests_.Take(1);
  if (lane == Lane::kWrite) written_.Take(size);
  return {};
}

void CallerRates::SpendResponse(Lane lane, uint64_t bytes, Time now) {
  Fill(now);
  // Nothing holds this caller back, so its debt would grow without end.
  if (report_only_ && read_.tokens < 0) return;
  const auto size = static_cast<double>(bytes);
  read_.Take(size);
  if (lane != Lane::kList) return read_without_lists_.Take(size);
  usual_list_bytes_ += (size - usual_list_bytes_) / 4;
}

bool CallerRates::HasDebt(Time now) {
  Fill(now);
  return written_.tokens < 0 || read_.tokens < 0;
}

}  // namespace strata::node
