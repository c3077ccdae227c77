#include "engine/background/conversion.h"

#include <algorithm>
#include <chrono>

namespace strata::engine {
namespace {

constexpr uint64_t kConversionStepBytes = 1 << 20;
// A start has more urgent work.
constexpr Duration kConversionDelay = std::chrono::seconds(1);
constexpr Duration kShortestConversionPause = std::chrono::milliseconds(10);
constexpr Duration kBlockedConversionPause = std::chrono::seconds(5);
// Pages that a reader pins count for the quota, next to the rows' new form.
constexpr uint64_t kMostPinnedBytes = 16 << 20;

}  // namespace

RowConversion::RowConversion(Worker* worker, Backend* backend,
                             MemtableFlusher* flusher,
                             ShrinkScheduler* shrinker, Logger* logger)
    : worker_(worker),
      backend_(backend),
      rows_(dynamic_cast<Convertible*>(backend)),
      flusher_(flusher),
      shrinker_(shrinker),
      logger_(logger) {}

void RowConversion::Start() {
  if (rows_ == nullptr) return;
  worker_->Post(this, &RowConversion::Begin, kConversionDelay);
}

void RowConversion::Begin() {
  const uint64_t total = rows_->RevisionsToConvert();
  if (total == 0) return;
  logger_->Info("compressing the existing data in the background",
                {{"revisions", total}});
  shown_.emplace(logger_, "compressing the existing data",
                 LongStep::Unit::kRevisions, total,
                 [loop = worker_->loop()] { return loop->Now(); });
  Step();
}

void RowConversion::Step() {
  if (!flusher_->broken().ok()) return shown_.reset();
  if (ReadersPinMuch()) {
    return worker_->Post(this, &RowConversion::Step, kBlockedConversionPause);
  }
  const Time began = worker_->loop()->Now();
  Status status = rows_->ConvertStep(kConversionStepBytes);
  if (status.ok()) status = flusher_->ShowBackend();
  if (!status.ok()) return Fail(status);
  shrinker_->WatchReaders();
  if (const uint64_t left = rows_->RevisionsToConvert(); left > 0) {
    if (shown_) shown_->Set(shown_->total() - std::min(shown_->total(), left));
    const Duration took = worker_->loop()->Now() - began;
    return worker_->Post(this, &RowConversion::Step,
                         std::max(kShortestConversionPause, 3 * took));
  }
  shown_.reset();
  const BackendSizes sizes = backend_->Sizes();
  logger_->Info("compressed the existing data",
                {{"live-bytes", sizes.in_use_bytes - sizes.pending_bytes},
                 {"saved-bytes", sizes.saved_bytes}});
  shrinker_->MaybeBegin();
}

bool RowConversion::ReadersPinMuch() const {
  uint64_t pinned = 0;
  for (const OldView& view : backend_->OldViews()) pinned += view.pinned_bytes;
  return pinned > kMostPinnedBytes;
}

void RowConversion::Fail(const Status& status) {
  if (const Status failed = backend_->Sync(); !failed.ok()) {
    shown_.reset();
    flusher_->Survives(failed);
  } else if (status.code() == Code::kResourceExhausted) {
    worker_->Post(this, &RowConversion::Step, kBlockedConversionPause);
  } else {
    shown_.reset();
    // Damage that the step met before it changed anything.
    logger_->Warn("cannot compress the existing data", {{"error", status}});
  }
}

}  // namespace strata::engine
