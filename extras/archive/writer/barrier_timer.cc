#include "extras/archive/writer/barrier_timer.h"

#include <chrono>

namespace strata::archive {
namespace {

constexpr Duration kBarrierPeriod = std::chrono::milliseconds(250);
// A barrier that is lost in an election must not delay the next ones.
constexpr int kMaxBarriers = 32;

}  // namespace

BarrierTimer::BarrierTimer(Source* source, CommitClock* clock, Loop* loop)
    : source_(source), clock_(clock), loop_(loop) {
  ConfirmIfAlone();  // before the first write
  loop_->Post([this] { Tick(); });
}

void BarrierTimer::Stop() {
  if (timer_) loop_->Cancel(*timer_);
}

bool BarrierTimer::ConfirmIfAlone() {
  const Time now = loop_->Now();
  const LogIndex applied = source_->applied();
  if (!source_->IsLeader() || !source_->IsOnlyMember()) return false;
  clock_->Confirm(now, applied, /*alone=*/true);
  return true;
}

void BarrierTimer::Tick() {
  const bool alone = ConfirmIfAlone();
  if (!alone && in_flight_ < kMaxBarriers) {
    ++in_flight_;
    source_->CatchUp([this, began = loop_->Now()](const Status& status) {
      if (status.ok()) {
        clock_->Confirm(began, source_->applied(), /*alone=*/false);
      }
      --in_flight_;
    });
  }
  timer_ = loop_->After((alone ? 4 : 1) * kBarrierPeriod, [this] { Tick(); });
}

}  // namespace strata::archive
