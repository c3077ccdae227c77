#include "extras/archive/writer/chain_check.h"

#include <algorithm>
#include <string>

#include "base/format.h"
#include "extras/archive/format/base.h"
#include "extras/archive/format/holes.h"

namespace strata::archive {
namespace {

constexpr size_t kSegmentsPerStep = 5 * kListPage;

}  // namespace

// Other programs and users write these records, so one that cannot be read
// counts as absent. Otherwise they could stop the archiver.
void ChainCheck::ReadVerifications() {
  const StatusOr<Verified> verified = archive_->GetVerified();
  const StatusOr<VerifyFailure> failure = archive_->GetVerifyFailure();
  if (verified.status().code() != Code::kUnavailable) {
    verified_time_ = verified.ok() ? verified->time : 0;
  }
  if (failure.status().code() != Code::kUnavailable) {
    failure_ = failure.ok() ? *failure : VerifyFailure();
  }
}

Status ChainCheck::CheckChain(const BaseName& base, LogIndex end) {
  if (verify_failed() &&
      failure_.bases.find(base.ToString()) != std::string::npos) {
    return DataLossError(
        Format("a verification has failed: {}", failure_.problem));
  }
  RETURN_IF_ERROR(archive_->GetTimeline(base.timeline).status());
  RETURN_IF_ERROR(CheckBaseComplete(*archive_, base));
  const LogIndex from = std::max(reached_, base.position.index);
  reached_ = from;
  size_t listed = 0;
  LogIndex hole_end = end;
  // A long segment that closes a hole sorts after the short ones inside it.
  const auto follow = [&](const SegmentName& name) {
    if (name.first <= reached_ + 1 && name.bytes > 0) {
      reached_ = name.last.index;
      hole_end = end;
    } else if (name.bytes > 0) {
      hole_end = std::min(hole_end, name.first - 1);
    }
    return reached_ < end && ++listed < kSegmentsPerStep;
  };
  if (from < end) {
    RETURN_IF_ERROR(archive_->ForEachSegment(base.timeline, from, follow));
  }
  if (reached_ >= end) {
    reached_ = {};
  } else if (listed < kSegmentsPerStep || reached_ == from) {
    return ExplainHole(*archive_, base.timeline, {}, reached_ + 1, hole_end);
  }
  return Status::Ok();
}

Status ChainCheck::Step(const TimelineEnd& end) {
  ReadVerifications();
  if (end.base != base_) {
    base_ = end.base;
    reached_ = {};
    problem_ = {};
  }
  if (!end.restorable() || !problem_.ok()) return Status::Ok();
  Status found = CheckChain(*end.base, end.position().index);
  if (found.reason() == Reason::kColdObject) return found;
  // During a rotation, another member may have a key that this one lacks.
  if (IsLockedObject(found)) return Status::Ok();
  if (!IsBadObject(found)) return found;
  problem_ =
      DataLossError(Format("the latest changes may not be restorable until a "
                           "new base is uploaded: {}",
                           found.message()));
  return Status::Ok();
}

}  // namespace strata::archive
