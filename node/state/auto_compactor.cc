#include "node/state/auto_compactor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "engine/errors.h"

namespace strata::node {
namespace {

constexpr Duration kRevisionStep = std::chrono::minutes(5);
constexpr Duration kLongestInterval = std::chrono::hours(1);
constexpr int kNotesInInterval = 10;

}  // namespace

AutoCompactor::AutoCompactor(const AutoCompaction& keep, Loop* loop,
                             Store store, Logger* logger)
    : keep_(keep),
      loop_(loop),
      store_(std::move(store)),
      logger_(logger),
      tasks_(loop) {}

void AutoCompactor::Start() {
  if (!keep_.enabled()) return;
  started_ = next_compaction_ = loop_->Now();
  notes_.push_back(store_.revision());
  Schedule();
}

Duration AutoCompactor::Step() const {
  if (keep_.revisions > 0) return kRevisionStep;
  return std::min(keep_.period, kLongestInterval) / kNotesInInterval;
}

void AutoCompactor::Schedule() {
  tasks_.After(Step(), [this] { Look(); });
}

void AutoCompactor::Look() {
  if (keep_.revisions > 0) {
    const Revision revision = store_.before != nullptr
                                  ? store_.before(keep_.revisions)
                                  : store_.revision() - keep_.revisions;
    if (revision > Revision(0) && revision != last_) Compact(revision);
  } else {
    LookAtNotes();
  }
  Schedule();
}

void AutoCompactor::LookAtNotes() {
  const Time now = loop_->Now();
  if (now >= next_compaction_ && store_.leads()) {
    const Revision noted =
        now - started_ >= keep_.period ? notes_.front() : Revision();
    const Revision oldest = std::max(noted, store_.aged());
    if (oldest > last_) Compact(oldest);
  }
  notes_.push_back(store_.revision());
  const auto most = static_cast<size_t>(keep_.period / Step()) + 1;
  if (notes_.size() > most) notes_.pop_front();
}

void AutoCompactor::Compact(Revision revision) {
  if (!store_.leads()) return;
  const std::string what = keep_.revisions > 0 ? "auto revision compaction"
                                               : "auto periodic compaction";
  logger_->Info(Format("starting {}", what), {{"revision", revision.value()}});
  store_.compact(revision, [this, revision, what](const Status& status) {
    // The next leader repeats a compaction that an election has interrupted.
    if (!status.ok() &&
        (!store_.leads() || status.reason() == Reason::kStopped)) {
      return;
    }
    if (!status.ok() && status.reason() != Reason::kCompacted) {
      logger_->Warn(Format("failed {}; trying again", what),
                    {{"revision", revision.value()}, {"error", status}});
      return;
    }
    next_compaction_ = loop_->Now() + std::min(keep_.period, kLongestInterval);
    last_ = revision;
    logger_->Info(Format("completed {}", what),
                  {{"revision", revision.value()}});
  });
}

}  // namespace strata::node
