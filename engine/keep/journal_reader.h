#ifndef STRATA_ENGINE_KEEP_JOURNAL_READER_H_
#define STRATA_ENGINE_KEEP_JOURNAL_READER_H_

#include <functional>
#include <memory>
#include <span>

#include "engine/keep/block_cache.h"
#include "engine/keep/blocks.h"

namespace strata::engine::keep {

// Reads the kept changes in revision order. It remembers its last block. Used
// by one thread; the arguments outlive it.
class JournalReader {
 public:
  JournalReader(const View* view, BlockCache* cache)
      : view_(*view), cache_(*cache) {}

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

  // Which entries a scan visits. It also visits those of which that is unknown.
  struct Filter {
    KeySpan keys = {};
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
  Status Load(std::string_view key, std::string_view value);
  View::Iterator* row();

  const View& view_;
  BlockCache& cache_;
  std::unique_ptr<View::Iterator> row_;  // created when it is first needed
  std::shared_ptr<const Block<JournalEntry>> block_;
  size_t work_ = 0;
};

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_JOURNAL_READER_H_
