#include "node/limits/tenants/prefix_survey.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "node/common/errors.h"

namespace strata::node {

void PrefixSurvey::Run(Done done) {
  {
    const MutexLock lock(&mutex_);
    if (!stopped_) {
      if (waiting_.empty()) tasks_.Post([this] { Step(); });
      return waiting_.push_back(std::move(done));
    }
  }
  done(errors::Stopped());
}

std::vector<PrefixUsage> PrefixSurvey::last() const {
  const MutexLock lock(&mutex_);
  return last_;
}

void PrefixSurvey::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopped_ = true;
  }
  tasks_.Stop();
  Finish(errors::Stopped());
}

void PrefixSurvey::Step() {
  if (!live_) live_.emplace(store_, PrefixScanOptions());
  const StatusOr<bool> finished = kept_      ? kept_->Step()
                                  : history_ ? history_->Step()
                                             : live_->Step();
  if (!finished.ok()) return Finish(finished.status());
  if (*finished && kept_) return Finish(Merge());
  if (*finished && history_) kept_.emplace(store_);
  if (*finished && !history_) history_.emplace(store_);
  tasks_.Post([this] { Step(); });
}

PrefixSurvey::Result PrefixSurvey::Merge() const {
  CHECK(live_ && history_ && kept_);
  std::vector<PrefixSize> sizes = live_->result();
  const size_t max = PrefixScanOptions().max_prefixes;
  std::vector<std::string> more = history_->Largest(max);
  std::map<std::string, double> kept = kept_->Largest(max);
  for (const auto& [prefix, bytes] : kept) more.push_back(prefix);
  for (const std::string& prefix : more) {
    if (std::ranges::count(sizes, prefix, &PrefixSize::prefix) > 0) continue;
    ASSIGN_OR_RETURN(PrefixSize size, MeasurePrefix(*store_, prefix));
    sizes.push_back(std::move(size));
  }
  std::ranges::sort(sizes, {}, &PrefixSize::prefix);
  const auto whole = [](double number) {
    return static_cast<uint64_t>(std::llround(number));
  };
  std::vector<PrefixUsage> list;
  for (const PrefixSize& size : sizes) {
    const HistorySample::Size history = history_->SizeOf(size.prefix);
    list.push_back({.prefix = size.prefix,
                    .keys = whole(size.keys),
                    .rows = whole(size.keys + history.rows),
                    .live_bytes = whole(size.bytes),
                    .history_bytes = whole(history.bytes),
                    .estimated = size.estimated ||
                                 (history.rows > 0 && history_->estimated()),
                    .kept_bytes = whole(kept[size.prefix])});
  }
  return list;
}

void PrefixSurvey::Finish(const Result& result) {
  live_.reset();
  history_.reset();
  kept_.reset();
  std::vector<Done> waiting;
  {
    const MutexLock lock(&mutex_);
    if (result.ok()) last_ = *result;
    waiting.swap(waiting_);
  }
  for (const Done& done : waiting) done(result);
}

}  // namespace strata::node
