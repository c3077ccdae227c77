#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/btree/free_runs.h"
#include "engine/btree/page/page.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// The pages below the high water mark that the newest tree does not use: those
// free to be written, and those that an older state may still show (pending).
// The list records which transaction took each page and which freed it, so
// a view pins what it can see and nothing else:
//
//   page taken by 5, freed by 9:  in the states 5, 6, 7, 8
//   visible states 3, 8, 9        waits for 8, not for 3
//
// A commit costs O(log n) for each page taken or freed, however many pages are
// free or pending. Used by one thread, by one transaction at a time.
class Freelist {
 public:
  explicit Freelist(FreelistType type) : free_(FreeRuns::New(type)) {}

  // Adds free pages found at open or by a later search. False on a duplicate.
  bool Load(const std::vector<PageRun>& runs) { return free_->Give(runs); }

  // Allocates pages for the current transaction `tx`; undone by Rollback().
  std::optional<PageId> Allocate(TxId tx, uint64_t count);
  // Records that `tx` uses the run at `first`, which was never in the list.
  void Taken(TxId tx, PageId first);
  // The pages were used until transaction `tx`, the current one.
  void Free(TxId tx, PageRun run);
  // Makes pending pages writable if no state in `visible` uses them. `visible`
  // is sorted and includes the newest state. False if a page was freed twice: a
  // damaged tree shows it in two places.
  [[nodiscard]] bool Release(const std::vector<TxId>& visible);

  void Commit() { taken_.clear(); }
  void Rollback(TxId tx);

  // If on, either type of list allocates the lowest pages that fit, so that the
  // file's end empties.
  void PreferLow(bool on) { prefer_low_ = on; }
  // Removes the free pages below `high_water`, down to the last used or pending
  // page, and returns their number. Undone by Rollback().
  uint64_t CutTail(PageId high_water);

  uint64_t free_count() const { return free_->count(); }
  uint64_t pending_count() const { return pending_count_; }
  // The transaction that took the page at the beginning of a run; 0: one before
  // the file was opened.
  TxId TakenBy(PageId first) const;
  // The number of pending pages whose newest visible state is `state`.
  uint64_t WaitingFor(TxId state) const;
  // Whether a page that `tx` or an earlier transaction freed is still pending.
  bool HasPendingUpTo(TxId tx) const;
  // The writable pages, sorted.
  std::vector<PageRun> free_runs() const { return free_->runs(); }
  // All ids, free and pending, sorted: after a crash all are free. False if an
  // id occurs twice.
  [[nodiscard]] bool All(std::vector<PageRun>* runs) const;

  // Encode() builds the page, without its checksum, that stores a list from
  // All(). `pages` is PagesFor() of at least the list's number of ids.
  static uint64_t PagesFor(uint64_t ids, uint32_t page_size);
  static std::string Encode(const std::vector<PageRun>& runs, PageId id,
                            uint64_t pages, uint32_t page_size);
  // The ids on the list's page, as runs; DataLoss if they cannot be free.
  static StatusOr<std::vector<PageRun>> Decode(const PageSource& source,
                                               PageId id);

 private:
  struct Pending {
    PageRun run;
    TxId taken;  // 0: before the file was opened
    TxId freed;
  };

  std::unique_ptr<FreeRuns> free_;
  std::vector<Pending> freed_;  // since the last Release()
  // By the newest visible state that shows them.
  std::map<TxId, std::vector<Pending>> waiting_;
  uint64_t pending_count_ = 0;  // pages in freed_ and waiting_
  std::vector<PageRun> taken_;  // by the current transaction
  // Indexed by a run's first page: the transaction that took it, counting
  // first_tx_ as 1. 0 means an earlier transaction.
  std::vector<uint32_t> taken_at_;
  TxId first_tx_;
  bool prefer_low_ = false;
};

}  // namespace strata::engine::btree
