#include "engine/btree/page/page.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {

PageSource PageSource::WithChecksums(ChecksumRule rule,
                                     PageNotes* notes) const {
  CHECK_LE(high_water_.value(), notes->pages());
  PageSource source = *this;
  source.checksum_rule_ = rule;
  source.notes_ = notes;
  source.known_ = notes;
  return source;
}

PageSource PageSource::CheckedAgain() const {
  PageSource source = *this;
  source.known_ = nullptr;
  return source;
}

Status PageSource::VerifyChecksum(PageId id) const {
  if (checksum_rule_ == ChecksumRule::kUnchecked) return Status::Ok();
  const uint64_t bytes = (uint64_t{header(id).overflow} + 1) * page_size_;
  const std::string_view run(at(id), bytes);
  if (!IsReadable(&run.back())) return Damaged(id, kUnreadable);
  const ChecksumState checksum = ReadChecksum(run);
  const bool missing = checksum == ChecksumState::kNone &&
                       checksum_rule_ == ChecksumRule::kEverywhere;
  const bool changed = checksum == ChecksumState::kNone && !missing &&
                       !notes_->MatchesFirstRead(id, crc32c::Value(run));
  if (checksum == ChecksumState::kWrong || missing || changed) {
    notes_->SetDamaged(id);
    return Damaged(
        id,
        missing
            ? "checksum is missing, although every page was written with one"
            : "checksum mismatch");
  }
  notes_->SetVerified(id, /*has_no_checksum=*/checksum == ChecksumState::kNone);
  return Status::Ok();
}

Status PageSource::Damaged(PageId id, std::string_view what) const {
  return DataLossError(Format("{} offset {}: page {}: {}", *path_,
                              id.value() * page_size_, id, what));
}

}  // namespace strata::engine::btree
