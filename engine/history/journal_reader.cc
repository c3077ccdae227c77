#include "engine/history/journal_reader.h"

#include <algorithm>

namespace strata::engine::keep {
namespace {

constexpr size_t kJournalLoadWork = 16;
constexpr size_t kEntriesPerWork = 4;
constexpr size_t kSkippedJournalWork = 2;
constexpr size_t kJournalScanWork = 512;

std::span<const JournalEntry> EntriesFrom(const Block<JournalEntry>& block,
                                          ChangeId from) {
  return {std::ranges::lower_bound(block.items(), from, {}, &JournalEntry::id),
          block.items().end()};
}

}  // namespace

Status JournalReader::Load() {
  ASSIGN_OR_RETURN(block_, row_.Load<JournalEntry>());
  work_ += kJournalLoadWork + block_->items().size() / kEntriesPerWork;
  return Status::Ok();
}

StatusOr<std::span<const JournalEntry>> JournalReader::From(ChangeId from) {
  if (block_ == nullptr || from < block_->items().front().id ||
      block_->items().back().id < from) {
    block_ = nullptr;
    RETURN_IF_ERROR(row_.Seek(JournalRowKey(kJournalRow, from)));
    if (row_.key().starts_with(kJournalRow)) RETURN_IF_ERROR(Load());
  }
  if (block_ == nullptr) return std::span<const JournalEntry>();
  return EntriesFrom(*block_, from);
}

StatusOr<const JournalEntry*> JournalReader::Find(ChangeId id) {
  ASSIGN_OR_RETURN(const auto entries, From(id));
  return !entries.empty() && entries[0].id == id ? entries.data() : nullptr;
}

StatusOr<Revision> JournalReader::SkipOthers(Revision after, Revision until,
                                             WriterHash writer) {
  const size_t work_max = work_ + kJournalScanWork;
  Revision skipped = until;
  RETURN_IF_ERROR(ForEachRow(
      view_, JournalRowKey(kSummaryRow, {after + 1, 0}),
      [&](auto key, auto value) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const auto row, DecodeRow<SummaryRow>(key, value));
        if (row.first <= until && ++work_ < work_max && !row.MayHave(writer))
          return true;
        skipped = std::clamp(row.first - 1, after, until);
        return false;
      }));
  return skipped;
}

StatusOr<Revision> JournalReader::Scan(Revision after, Revision until,
                                       const Filter& filter,
                                       const VisitKey& visit) {
  // A change without a time has no writer, and is in no summary. So the
  // summaries cannot be used if the filter accepts changes without a writer.
  const bool skips = !filter.writer.MayBe(WriterHash::Of("", ""));
  if (skips) {
    ASSIGN_OR_RETURN(after, SkipOthers(after, until, filter.writer));
    if (after == until) return until;
  }
  const ChangeId from = {after + 1, 0};
  const size_t work_max = ++work_ + kJournalScanWork;
  RETURN_IF_ERROR(row_.Seek(JournalRowKey(kJournalRow, from)));
  while (row_.key().starts_with(kJournalRow)) {
    ASSIGN_OR_RETURN(const auto* const row, row_.Header<JournalRow>());
    // This call has done its share of work, but must end with a whole revision.
    // This block's first revision may have begun in the previous block, so the
    // scan ends with that revision.
    if (work_ >= work_max) until = std::min(until, row->oldest);
    if (row->oldest > until) break;
    work_ += kSkippedJournalWork;
    if (!row->MayHave(filter.writer)) {
      // This block has no change by the wanted writer. SkipOthers skips such
      // blocks more quickly, so this call ends here, and the next one begins
      // with SkipOthers.
      if (skips && row->oldest > from.main) return row->oldest - 1;
    } else if (row->born <= filter.created) {
      RETURN_IF_ERROR(Load());
      const std::vector<JournalEntry>& entries = block_->items();
      block_->key_words().ForEachCandidate(filter.keys, [&](size_t i) {
        const JournalEntry& entry = entries[i];
        if (filter.writer.MayBe(entry.writer) && from <= entry.id &&
            entry.id.main <= until && entry.created <= filter.created &&
            filter.keys.Contains(entry.key))
          visit(entry.id, entry.key);
      });
      if (entries.back().id.main > until) break;
    }
    RETURN_IF_ERROR(row_.Next());
  }
  return until;
}

}  // namespace strata::engine::keep
