#ifndef STRATA_ENGINE_KEEP_JOURNAL_READER_H_
#define STRATA_ENGINE_KEEP_JOURNAL_READER_H_

#include <functional>
#include <memory>
#include <span>
#include <utility>

#include "engine/keep/blocks.h"
#include "engine/keep/row_cursor.h"

namespace strata::engine::keep {

// Reads the kept changes in revision order. It remembers its last block. Used
// by one thread; the arguments outlive it.
class JournalReader {
 public:
  JournalReader(const View* view, RowCursor row)
      : view_(*view), row_(std::move(row)) {}

  // The rest of the first block that has entries from `from` on; empty at the
  // end. Valid until the next call.
  StatusOr<std::span<const JournalEntry>> From(ChangeId from);
  // Null if there is none.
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

  // Calls visit(revision, micros) for the revisions from `first` to `last` that
  // it has, in order, and perhaps repeatedly.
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
      if (row->times.empty()) {  // Strata 1.2 has written it
        RETURN_IF_ERROR(Load());
        for (const JournalEntry& entry : block_->items())
          select(entry.id.main, entry.micros);
      }
      if (reached >= last) break;
      RETURN_IF_ERROR(row_.Next());
    }
    return Status::Ok();
  }

  // Which entries a scan visits. It also visits those of which that is unknown.
  struct Filter {
    KeyBounds keys = {};
    WriterHash writer = {};
    Revision created = kNever;  // deletes of the keys created up to here
  };
  // Scans some whole revisions in (after, until], and returns the last of them.
  // `visit` must not use this reader.
  using VisitKey = std::function<void(ChangeId id, std::string_view key)>;
  StatusOr<Revision> Scan(Revision after, Revision until, const Filter& filter,
                          const VisitKey& visit);

  // As VersionReader::work.
  size_t work() const { return work_; }

 private:
  // Returns the last revision before those that `writer` may have made.
  StatusOr<Revision> SkipOthers(Revision after, Revision until,
                                WriterHash writer);
  Status Load();  // the current row

  const View& view_;
  RowCursor row_;
  std::shared_ptr<const Block<JournalEntry>> block_;
  size_t work_ = 0;
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_JOURNAL_READER_H_
