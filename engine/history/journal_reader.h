#pragma once

#include <functional>
#include <memory>
#include <span>
#include <utility>

#include "engine/history/blocks.h"
#include "engine/history/row_cursor.h"

namespace strata::engine::keep {

// Reads the kept changes in revision order. It remembers its last block. Used
// by one thread; the arguments outlive it.
class JournalReader {
 public:
  JournalReader(const View* view, RowCursor row)
      : view_(*view), row_(std::move(row)) {}

  // Returns the entries at or after `from`, up to the end of their block. The
  // result is empty at the journal's end, and is valid until the next call.
  StatusOr<std::span<const JournalEntry>> From(ChangeId from);
  // Returns null if the journal does not list this change.
  StatusOr<const JournalEntry*> Find(ChangeId id);

  // Visits the entries after a revision, while `visit` returns true.
  template <typename Visit>
  Status ForEach(Revision after, const Visit& visit) {
    for (ChangeId from = {after + 1, 0};;) {
      ASSIGN_OR_RETURN(const auto entries, From(from));
      if (entries.empty() || !std::ranges::all_of(entries, visit))
        return Status::Ok();
      from = {entries.back().id.main, entries.back().id.sub + 1};
    }
  }

  // Calls visit(revision, micros) for each revision from `first` to `last` that
  // the journal has, in order. A revision may be visited more than once.
  template <typename Visit>
  Status ForEachTime(Revision first, Revision last, const Visit& visit) {
    Revision reached;
    const auto select = [&](Revision revision, int64_t micros) {
      if (first <= revision && revision <= last) visit(revision, micros);
      reached = revision;
    };
    RETURN_IF_ERROR(row_.Seek(JournalRowKey(kJournalRow, {first, 0})));
    while (row_.key().starts_with(kJournalRow)) {
      ASSIGN_OR_RETURN(const auto* const row, row_.Header<JournalRow>());
      if (!row->ForEachTime(select)) return InvalidRow(row_.key());
      // A row that Strata 1.2 wrote has its times only inside the compressed
      // frame.
      if (row->times.empty()) {
        RETURN_IF_ERROR(Load());
        for (const JournalEntry& entry : block_->items())
          select(entry.id.main, entry.micros);
      }
      if (reached >= last) break;
      RETURN_IF_ERROR(row_.Next());
    }
    return Status::Ok();
  }

  // Selects the entries that a scan visits. An entry that lacks the information
  // to decide, such as its writer, is visited too.
  struct Filter {
    KeyBounds keys = {};
    WriterHash writer = {};
    // Unless this is kNever, the scan visits only deletes, and only those of
    // keys that were created at or before this revision.
    Revision created = kNever;
  };
  // Scans whole revisions from `after` + 1 on, for a bounded amount of work,
  // and at most up to `until`. Returns the last revision that it has scanned.
  // `visit` must not use this reader.
  using VisitKey = std::function<void(ChangeId id, std::string_view key)>;
  StatusOr<Revision> Scan(Revision after, Revision until, const Filter& filter,
                          const VisitKey& visit);

  // As VersionReader::work.
  size_t work() const { return work_; }

 private:
  // Skips the blocks whose summaries show no change by `writer`, and returns
  // the last revision that it has skipped.
  StatusOr<Revision> SkipOthers(Revision after, Revision until,
                                WriterHash writer);
  // Loads the block of the cursor's row.
  Status Load();

  const View& view_;
  RowCursor row_;
  std::shared_ptr<const Block<JournalEntry>> block_;
  size_t work_ = 0;
};

}  // namespace strata::engine::keep
