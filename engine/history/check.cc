#include "engine/history/check.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/format.h"

namespace strata::engine::keep {

Status TableChecker::Add(std::string_view key, std::string_view value) {
  switch (key.empty() ? '\0' : key.front()) {
    case kPolicyRow:
      return DecodeRow<Policy>(key, value).status();
    case kProgressRow:
      RETURN_IF_ERROR(DecodeRow<Progress>(key, value).status());
      progress_row_ = value;
      return Status::Ok();
    case kLayoutRow:
      RETURN_IF_ERROR(DecodeRow<LayoutRow>(key, value).status());
      layout_row_ = value;
      return Status::Ok();
    case kSweepRow:
      return DecodeRow<Sweep>(key, value).status();
    case kJournalRow:
      return AddJournal(key, value);
    case kSummaryRow:
      return DecodeRow<TimeSpan>(key, value).status();
    case kMarkRow: {
      ASSIGN_OR_RETURN(const Mark mark, DecodeRow<Mark>(key, value));
      if (key != RowKeyOf(kMarkRow, mark.key)) return InvalidRow(key);
      counted_.other_bytes += std::ssize(key) + std::ssize(value);
      return Status::Ok();
    }
    case kBufferedRow:
    case kVersionsRow:
      return AddVersions(key, value);
    default:
      // A later release may have added this kind of row.
      return Status::Ok();
  }
}

Status TableChecker::AddVersions(std::string_view key, std::string_view value) {
  Block<Version> block;
  RETURN_IF_ERROR(block.Load(key, value));
  const std::vector<Version>& items = block.items();
  const auto conflict = [](const Version& a, const Version& b) {
    return !Precedes(a, b) || (a.kv.key == b.kv.key && b.end > a.begin);
  };
  ASSIGN_OR_RETURN(const auto row, DecodeRow<VersionsRow>(key, value));
  // Readers skip a block by the revision bounds and key hashes in its row, so
  // they would miss a version that contradicts those.
  const auto is_skipped = [&row](const Version& version) {
    return version.begin.main < row.born || version.end.main > row.died ||
           !row.MayHave(version.kv.key);
  };
  const uint64_t run = RunOf(key);
  if (std::ranges::any_of(items, is_skipped) ||
      VersionRowKey(run, items.front().kv.key, items.front().begin) <=
          last_versions_row_ ||
      VersionRowKey(run, items.back().kv.key, items.back().begin) != key ||
      std::ranges::adjacent_find(items, conflict) != items.end()) {
    return InvalidRow(key);
  }
  last_versions_row_ = key;
  counted_.AddBlock(run, row, block.usage().bytes);
  return Status::Ok();
}

Status TableChecker::AddJournal(std::string_view key, std::string_view value) {
  Block<JournalEntry> block;
  RETURN_IF_ERROR(block.Load(key, value));
  const std::vector<JournalEntry>& items = block.items();
  if (items.front().id <= counted_.journal_tail ||
      JournalRowKey(kJournalRow, items.back().id) != key ||
      std::ranges::adjacent_find(items, std::greater_equal<>(),
                                 &JournalEntry::id) != items.end()) {
    return InvalidRow(key);
  }
  counted_.journal_tail = items.back().id;
  counted_.other_bytes += block.usage().bytes;
  return Status::Ok();
}

bool TableChecker::BufferIsUnchecked() const {
  bool foreign = false;
  const auto stored = DecodeProgress(progress_row_, layout_row_, &foreign);
  return !layout_row_.empty() && stored.ok() && stored->unchecked;
}

Status TableChecker::Finish() const {
  const auto text = [](const Usage& usage) {
    return Format("{} versions in {} bytes", usage.versions, usage.bytes);
  };
  const Usage found = counted_.Total();
  bool foreign = false;
  ASSIGN_OR_RETURN(Progress stored,
                   DecodeProgress(progress_row_, layout_row_, &foreign));
  // If Strata 1.2 has written the progress, its sizes leave out the write
  // buffer, so the counted sizes of the buffer are added.
  if (foreign)
    std::ranges::copy(counted_.buffered, std::back_inserter(stored.usage));
  const Usage recorded = stored.Total();
  if (found.versions == recorded.versions && found.bytes == recorded.bytes)
    return Status::Ok();
  return DataLossError(
      Format("the table of kept history has {}, but should have {}",
             text(found), text(recorded)));
}

}  // namespace strata::engine::keep
