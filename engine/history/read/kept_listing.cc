#include "engine/history/read/kept_listing.h"

#include <algorithm>

#include "engine/history/read/past_reader.h"

namespace strata::engine {
namespace {

// Reading the value of one listed change takes about this much work. A scan of
// the journal that takes no more than that to find a change counts as having
// wasted nothing.
constexpr size_t kKeptChangeWork = 128;
constexpr size_t kWriterScanBias = 8;
// These bound a call's time and memory.
constexpr size_t kWalkWorkMax = 1 << 20;
constexpr size_t kListedBytesMax = 4 << 20;
constexpr size_t kListedKeyOverhead = 64;

}  // namespace

Status KeptChanges::ListMore(PastReader* past, Revision limit,
                             const Visit& visit) {
  // Once the scan of the journal has wasted enough work, a walk through the
  // keys' versions may try with as much. A walk that runs out of work starts
  // over later with twice as much, which keeps the total within a constant
  // factor of the cheaper method's cost.
  if (wasted_ > 2 * tried_ + kKeptChangeWork && tried_ < kWalkWorkMax) {
    tried_ = wasted_;
    walk_ = Walk{keys_, limit, tried_};
  }
  if (walk_) return WalkSome(past, visit);
  const size_t before = past->work();
  size_t found = 0;
  const auto select = [&](ChangeId id, std::string_view key) {
    ++found;
    visit(id, key);
  };
  ASSIGN_OR_RETURN(
      until_, past->ScanChanges(
                  until_, limit,
                  {keys_, writer_, keep::kNever - (deletes_ ? 1 : 0)}, select));
  const size_t work = past->work() - before;
  // A walk through the keys' versions must read the values of all writers,
  // which the journal can skip. So if one writer is selected, the scan's wasted
  // work counts for less.
  wasted_ += (work - std::min(work, found * kKeptChangeWork)) /
             (writer_ == keep::WriterHash() ? 1 : kWriterScanBias);
  return Status::Ok();
}

Status KeptChanges::WalkSome(PastReader* past, const Visit& visit) {
  Walk& walk = *walk_;
  const size_t end = past->work() + walk.work_left;
  const auto affordable = [&] {
    return past->work() <= end && walk.bytes <= kListedBytesMax;
  };
  while (affordable() && !(walk.next.empty() && walk.rest.empty())) {
    walk.work_left = end - past->work();
    if (past->SliceIsOver()) return Status::Ok();
    if (walk.next.empty()) {
      ASSIGN_OR_RETURN(walk.next,
                       past->NextKeys(&walk.rest, until_, walk.limit));
      continue;
    }
    const std::string& key = *walk.next.begin();
    RETURN_IF_ERROR(past->ForEachChange(
        key, EndOf(walk.limit), [&](ChangeId id, const PastChange& /*change*/) {
          if (id.main <= until_) return false;
          walk.found.push_back({id, key});
          walk.bytes += kListedKeyOverhead + key.size();
          return affordable();
        }));
    walk.next.erase(walk.next.begin());
  }
  if (affordable()) {
    std::ranges::sort(walk.found, {}, &Listed::id);
    for (const Listed& change : walk.found) visit(change.id, change.key);
    until_ = walk.limit;
  }
  walk_.reset();
  return Status::Ok();
}

Status KeptDiffKeys::Search(PastReader* past) {
  RETURN_IF_ERROR(past->CheckFloors(rest_, after_));
  RETURN_IF_ERROR(past->CheckFloors(rest_, until_));
  const size_t before = past->work();
  // The keys are listed from their versions if the scan of the journal has used
  // up its share of work or its memory, or if changes were lost, which the
  // journal then lacks.
  if (credit_ <= 0 || changed_bytes_ > kListedBytesMax ||
      past->FindLoss(rest_, after_, until_) != nullptr) {
    // A key that differs exists at one of the two revisions. If the index has
    // the later one, the versions in between need not be read.
    const Revision high = until_ >= past->kept().intact() ? after_ : until_;
    ASSIGN_OR_RETURN(listed_, past->NextKeys(&rest_, after_, high));
    // Comparing the listed keys will take about twice the work of listing them,
    // so the scan of the journal may now spend three times that work.
    credit_ += 3 * static_cast<int64_t>(past->work() - before);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(
      scanned_,
      past->ScanChanges(scanned_, until_, {rest_},
                        [this](ChangeId /*id*/, std::string_view key) {
                          if (changed_.emplace(key).second)
                            changed_bytes_ += kListedKeyOverhead + key.size();
                        }));
  credit_ -= static_cast<int64_t>(past->work() - before);
  if (scanned_ < until_) return Status::Ok();
  // The journal does not show a purged key. If the range has such keys, the
  // first is added, so that its comparison fails, and the caller does not take
  // the diff for complete.
  ASSIGN_OR_RETURN(const auto gaps, past->Gaps(rest_, after_, 1));
  if (!gaps.empty()) changed_.insert(gaps.front().begin);
  changed_.erase(changed_.begin(), changed_.lower_bound(rest_.begin));
  listed_.swap(changed_);
  rest_.end = rest_.begin;
  return Status::Ok();
}

}  // namespace strata::engine
