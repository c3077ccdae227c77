// The exported functions for views, iterators, past changes and diffs.
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/format.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "library/c/keep.h"
#include "library/c/requests.h"
#include "library/c/results.h"
#include "library/c/store.h"
#include "library/c/times.h"
#include "library/c/transactions.h"
#include "strata/c_history.h"
#include "strata/c_many.h"

namespace strata::c {
namespace {

// A page ends with the record that reaches this size.
constexpr size_t kPageBytes = size_t{1} << 20;
// The limit of ChangesOptions::skip_prefixes.
constexpr size_t kSkipPrefixesMax = 64;

struct View : StoreUser {
  using Handle = strata_view;
  static constexpr std::string_view kType = "strata_view";

  View(StorePtr store, ReadView read_view)
      : StoreUser(std::move(store)), view(std::move(read_view)) {}

  const ReadView view;
};

struct KeyCursor : StoreUser {
  using Handle = strata_iterator;
  static constexpr std::string_view kType = "strata_iterator";

  enum class Move { kNone, kStart, kSeek, kSeekForPrev, kNext, kPrev };

  // `of_transaction` is the mutex of the iterator's transaction, or null.
  KeyCursor(StorePtr store, Iterator keys, bool skip_gaps,
            const std::shared_ptr<Mutex>& of_transaction)
      : StoreUser(std::move(store)),
        revision(keys.revision()),
        skips_gaps(skip_gaps),
        moves_late(of_transaction != nullptr),
        mutex(moves_late ? of_transaction : std::make_shared<Mutex>()),
        iterator(std::move(keys)) {}

  // Makes the move that is due before a read in this direction.
  void CatchUp(bool reverse) REQUIRES(*mutex) {
    switch (std::exchange(due, Move::kNone)) {
      case Move::kNone:
        return;
      case Move::kStart:
        return reverse ? iterator.SeekToLast() : iterator.SeekToFirst();
      case Move::kSeek:
        return iterator.Seek(target);
      case Move::kSeekForPrev:
        return iterator.SeekForPrev(target);
      case Move::kNext:
        return iterator.Next();
      case Move::kPrev:
        return iterator.Prev();
    }
  }

  const Revision revision;
  const bool skips_gaps;
  // In a transaction, a seek and the step past a page wait for the next read.
  // They thus see the writes in between, and read no key that is not returned.
  const bool moves_late;
  const std::shared_ptr<Mutex> mutex;
  Iterator iterator GUARDED_BY(*mutex);
  Move due GUARDED_BY(*mutex) = Move::kStart;
  std::string target GUARDED_BY(*mutex);  // of a seek that is due
};

struct ChangeCursor : StoreUser {
  using Handle = strata_changes;
  static constexpr std::string_view kType = "strata_changes";

  ChangeCursor(StorePtr store, ChangeIterator changes, bool skip_gaps)
      : StoreUser(std::move(store)),
        until(changes.until()),
        skips_gaps(skip_gaps),
        iterator(std::move(changes)) {}

  const Revision until;
  const bool skips_gaps;
  Mutex mutex;
  ChangeIterator iterator GUARDED_BY(mutex);
};

struct DiffCursor : StoreUser {
  using Handle = strata_diff;
  static constexpr std::string_view kType = "strata_diff";

  DiffCursor(StorePtr store, DiffIterator diff, bool skip_gaps)
      : StoreUser(std::move(store)),
        to(diff.to()),
        skips_gaps(skip_gaps),
        iterator(std::move(diff)) {}

  const Revision to;
  const bool skips_gaps;
  Mutex mutex;
  DiffIterator iterator GUARDED_BY(mutex);
};

using ViewPtr = std::shared_ptr<View>;
using KeyCursorPtr = std::shared_ptr<KeyCursor>;
using ChangeCursorPtr = std::shared_ptr<ChangeCursor>;
using DiffCursorPtr = std::shared_ptr<DiffCursor>;

// `source` is a Db, a ReadView or a Transaction.
template <typename Source>
StatusOr<strata_iterator*> NewKeyCursor(
    StorePtr store, Source& source, const strata_scan* scan,
    const std::shared_ptr<Mutex>& of_transaction = nullptr) {
  ASSIGN_OR_RETURN(
      const IteratorOptions options,
      ToIteratorOptions(scan, STRATA_KEYS_ONLY | STRATA_SKIP_GAPS));
  Iterator iterator = source.NewIterator(options);
  RETURN_IF_ERROR(iterator.status());
  // Only a store's iterator takes skip_gaps, so the errors of others must not
  // advise the user to set that option.
  return NewHandle<KeyCursor>(std::move(store), std::move(iterator),
                              options.skip_gaps || !std::is_same_v<Source, Db>,
                              of_transaction);
}

size_t SizeOf(const KeyValue& kv) { return kv.key.size() + kv.value.size(); }

// These add the current record to the page, and return its size.
size_t AddTo(Result* page, const KeyValue& kv, size_t limit) {
  page->AddCopy(kv, limit);
  return SizeOf(kv);
}
size_t AddTo(Result* page, const WatchedChange& change, size_t /*limit*/) {
  page->Add(change);
  return SizeOf(*change.kv) + (change.prev ? SizeOf(**change.prev) : 0);
}
size_t AddTo(Result* page, const KeyDiff& diff, size_t /*limit*/) {
  page->Add(diff);
  return (diff.before ? SizeOf(**diff.before) : 0) +
         (diff.after ? SizeOf(**diff.after) : 0);
}

// If a read has failed because part of the history is unknown, adds the advice
// to set skip_gaps, unless the read has already used that option.
Status SuggestSkipGaps(const Status& error, bool skips_gaps) {
  if (skips_gaps || error.reason() != Reason::kCompacted ||
      error.hint().empty())
    return error;
  return error.WithHint(Format(
      "{}; to read the part that is known, set skip_gaps", error.hint()));
}

// An error that follows some records is left for the next page. With
// `stays_at_last`, the iterator is left at the last record of a full page.
template <typename It>
ResultOr ReadPage(It* iterator, void (It::*advance)(), Revision revision,
                  size_t limit, bool skips_gaps, bool stays_at_last = false) {
  if (limit == 0) return InvalidArgumentError("limit must be at least 1");
  RETURN_IF_ERROR(SuggestSkipGaps(iterator->status(), skips_gaps));
  const auto page = std::make_shared<Result>();
  page->set_revision(revision);
  size_t bytes = 0;
  try {
    for (bool full = false; iterator->Valid() && !full;) {
      bytes += sizeof(strata_record) + AddTo(page.get(), **iterator, limit);
      full = page->size() >= limit || bytes >= kPageBytes;
      if (!full || !stays_at_last) (iterator->*advance)();
    }
    return Publish(page);
  } catch (const std::bad_alloc&) {
    // The page is lost, so continuing would skip its records.
    *iterator = It(OutOfMemoryError(Code{STRATA_NO_MEMORY}));
    return iterator->status();
  }
}

const strata_error* ReadKeys(strata_iterator* handle, size_t limit,
                             bool reverse, const strata_result** result) {
  return With<KeyCursor>(handle, result, [&](const KeyCursorPtr& cursor) {
    using enum KeyCursor::Move;
    const MutexLock lock(cursor->mutex.get());
    if (limit > 0) {  // otherwise the call is refused
      cursor->CatchUp(reverse);
      if (cursor->moves_late) cursor->due = reverse ? kPrev : kNext;
    }
    return ReadPage(
        &cursor->iterator, reverse ? &Iterator::Prev : &Iterator::Next,
        cursor->revision, limit, cursor->skips_gaps, cursor->moves_late);
  });
}

const strata_error* SeekKey(strata_iterator* handle, strata_bytes key,
                            KeyCursor::Move seek) {
  return With<KeyCursor>(handle, [&](const KeyCursorPtr& cursor) -> Status {
    ASSIGN_OR_RETURN(const std::string_view target, ToView(key, "key"));
    const MutexLock lock(cursor->mutex.get());
    cursor->target = target;
    cursor->due = seek;
    if (!cursor->moves_late) cursor->CatchUp(/*reverse=*/false);
    return cursor->iterator.status();
  });
}

// `create` gets the Db, and returns its view.
template <typename CreateView>
const strata_error* NewViewHandle(strata_db* db, strata_view** view,
                                  const CreateView& create) {
  return With<Store>(db, view,
                     [&](const StorePtr& store) -> StatusOr<strata_view*> {
                       ASSIGN_OR_RETURN(ReadView created, create(*store->db()));
                       return NewHandle<View>(store, std::move(created));
                     });
}

bool ScanHas(const strata_scan* scan, unsigned flag) {
  return scan != nullptr && (scan->flags & flag) != 0;
}

StatusOr<ChangesOptions> ToChangesOptions(const strata_scan* scan,
                                          const strata_selection& selection) {
  constexpr unsigned kAllowed = STRATA_PREVIOUS | STRATA_DESCENDING |
                                STRATA_NO_PUTS | STRATA_KEYS_ONLY |
                                STRATA_SKIP_GAPS;
  ASSIGN_OR_RETURN(const IteratorOptions keys,
                   ToIteratorOptions(scan, kAllowed));
  RETURN_IF_ERROR(CheckReserved(selection.reserved));
  ChangesOptions options = {.prefix = keys.prefix,
                            .begin = keys.begin,
                            .end = keys.end,
                            .after = Revision(selection.after),
                            .until = keys.revision,
                            .prev_kv = ScanHas(scan, STRATA_PREVIOUS),
                            .reverse = ScanHas(scan, STRATA_DESCENDING),
                            .limit = selection.limit,
                            .deleted = ScanHas(scan, STRATA_NO_PUTS),
                            .keys_only = keys.keys_only,
                            .skip_gaps = keys.skip_gaps};
  ASSIGN_OR_RETURN(const std::string_view by, ToView(selection.by, "by"));
  ASSIGN_OR_RETURN(const std::string_view user, ToView(selection.user, "user"));
  if (selection.by.data != nullptr) options.by = by;
  if (selection.user.data != nullptr) options.user = user;
  if (selection.page_token != nullptr)
    options.page_token = selection.page_token;
  if (selection.component != nullptr) {
    ASSIGN_OR_RETURN(options.component,
                     ToView(*selection.component, "component"));
  }
  ASSIGN_OR_RETURN(
      options.skip_prefixes,
      ToStrings(selection.skip_prefixes, selection.skip_prefix_count,
                kSkipPrefixesMax, "skip_prefixes"));
  return options;
}

// An early call would seem to say that nothing follows, or is missing.
template <typename It>
Status CheckEnded(const It& iterator) {
  if (!iterator.Valid()) return iterator.status();
  return FailedPreconditionError(
      "read to the end before you ask for the page token or the gaps");
}

template <typename Cursor>
GapsOr GapsOfCursor(const std::shared_ptr<Cursor>& cursor) {
  const MutexLock lock(&cursor->mutex);
  RETURN_IF_ERROR(CheckEnded(cursor->iterator));
  return PublishGaps(cursor->iterator.gaps());
}

}  // namespace

extern "C" {

const strata_error* strata_view_new(strata_db* db, int64_t revision,
                                    strata_view** view) {
  return NewViewHandle(db, view, [&](const Db& store) {
    return store.NewView(Revision(revision));
  });
}

const strata_error* strata_view_new_at(strata_db* db, int64_t time_us,
                                       strata_view** view) {
  return NewViewHandle(db, view, [&](const Db& store) {
    return store.NewViewAt(ToTimestamp(time_us));
  });
}

const strata_error* strata_view_new_partial(strata_db* db, int64_t revision,
                                            strata_view** view) {
  return NewViewHandle(db, view, [&](const Db& store) {
    return store.NewPartialView(Revision(revision));
  });
}

const strata_error* strata_view_new_partial_at(strata_db* db, int64_t time_us,
                                               strata_view** view) {
  return NewViewHandle(db, view, [&](const Db& store) {
    return store.NewPartialViewAt(ToTimestamp(time_us));
  });
}

const strata_error* strata_view_new_local(strata_db* db, strata_view** view) {
  return NewViewHandle(db, view,
                       [](const Db& store) { return store.NewLocalView(); });
}

const strata_error* strata_view_revision(strata_view* view, int64_t* revision) {
  return With<View>(view, revision, [](const ViewPtr& found) {
    return StatusOr<int64_t>(found->view.revision().value());
  });
}

const strata_error* strata_view_get(strata_view* view, strata_bytes key,
                                    const strata_result** result) {
  return With<View>(view, result, [&](const ViewPtr& found) -> ResultOr {
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    return PublishRecord(found->view.Get(name));
  });
}

const strata_error* strata_view_get_many(strata_view* view,
                                         const strata_bytes* keys, size_t count,
                                         const strata_result** result) {
  return With<View>(view, result, [&](const ViewPtr& found) -> ResultOr {
    ASSIGN_OR_RETURN(const auto names, ToKeyViews(keys, count));
    return PublishRecords(found->view.GetMany(names));
  });
}

const strata_error* strata_view_get_deadlines(strata_view* view,
                                              const strata_bytes* keys,
                                              size_t count, int64_t* times_us) {
  return With<View>(view, [&](const ViewPtr& found) -> Status {
    if (count > 0 && times_us == nullptr) return NullError("times_us");
    ASSIGN_OR_RETURN(const auto names, ToKeyViews(keys, count));
    ASSIGN_OR_RETURN(const auto deadlines, found->view.GetDeadlines(names));
    std::ranges::transform(deadlines, times_us, ToMicroseconds);
    return Status::Ok();
  });
}

const strata_error* strata_view_read(strata_view* view, strata_bytes key,
                                     strata_visit visit, void* context) {
  return With<View>(view, [&](const ViewPtr& found) -> Status {
    if (visit == nullptr) return NullError("visit");
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    return VisitRecord(found->view.Get(name), visit, context);
  });
}

const strata_error* strata_view_range(strata_view* view, const strata_op* op,
                                      const strata_result** result) {
  return With<View>(view, result, [&](const ViewPtr& found) -> ResultOr {
    if (op == nullptr) return NullError("op");
    if (op->type != STRATA_RANGE) {
      return InvalidArgumentError("a view can run only a STRATA_RANGE");
    }
    RequestBuilder builder;
    ASSIGN_OR_RETURN(const Op range, builder.ToOp(*op));
    return PublishResponse(found->view.Range(std::get<RangeRequest>(range)));
  });
}

const strata_error* strata_iterator_new(strata_db* db, const strata_scan* scan,
                                        strata_iterator** iterator) {
  return With<Store>(db, iterator, [&](const StorePtr& store) {
    return NewKeyCursor(store, *store->db(), scan);
  });
}

const strata_error* strata_view_iterator(strata_view* view,
                                         const strata_scan* scan,
                                         strata_iterator** iterator) {
  return With<View>(view, iterator, [&](const ViewPtr& found) {
    return NewKeyCursor(found->store(), found->view, scan);
  });
}

const strata_error* strata_transaction_iterator(strata_transaction* txn,
                                                const strata_scan* scan,
                                                strata_iterator** iterator) {
  using Open = std::shared_ptr<OpenTransaction>;
  return With<OpenTransaction>(txn, iterator, [&](const Open& open) {
    const MutexLock lock(open->mutex.get());
    return NewKeyCursor(open->store(), *open->txn, scan, open->mutex);
  });
}

const strata_error* strata_iterator_revision(strata_iterator* iterator,
                                             int64_t* revision) {
  return With<KeyCursor>(iterator, revision, [](const KeyCursorPtr& cursor) {
    return StatusOr<int64_t>(cursor->revision.value());
  });
}

const strata_error* strata_iterator_seek(strata_iterator* iterator,
                                         strata_bytes key) {
  return SeekKey(iterator, key, KeyCursor::Move::kSeek);
}

const strata_error* strata_iterator_seek_for_prev(strata_iterator* iterator,
                                                  strata_bytes key) {
  return SeekKey(iterator, key, KeyCursor::Move::kSeekForPrev);
}

const strata_error* strata_iterator_rewind(strata_iterator* iterator) {
  return With<KeyCursor>(iterator, [](const KeyCursorPtr& cursor) {
    const MutexLock lock(cursor->mutex.get());
    cursor->due = KeyCursor::Move::kStart;
    return Status::Ok();
  });
}

const strata_error* strata_iterator_next(strata_iterator* iterator,
                                         size_t limit,
                                         const strata_result** result) {
  return ReadKeys(iterator, limit, /*reverse=*/false, result);
}

const strata_error* strata_iterator_prev(strata_iterator* iterator,
                                         size_t limit,
                                         const strata_result** result) {
  return ReadKeys(iterator, limit, /*reverse=*/true, result);
}

const strata_error* strata_history(strata_db* db, strata_bytes key,
                                   int64_t revision, int64_t limit,
                                   const strata_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> ResultOr {
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    const HistoryOptions options{.limit = limit,
                                 .revision = Revision(revision)};
    ASSIGN_OR_RETURN(const std::vector<WatchedChange> changes,
                     store->db()->History(name, options));
    const auto history = std::make_shared<Result>();
    for (const WatchedChange& change : changes) history->Add(change);
    return Publish(history);
  });
}

const strata_error* strata_revision_at(strata_db* db, int64_t time_us,
                                       int64_t* revision) {
  return With<Store>(
      db, revision, [&](const StorePtr& store) -> StatusOr<int64_t> {
        ASSIGN_OR_RETURN(const Revision found,
                         store->db()->RevisionAt(ToTimestamp(time_us)));
        return found.value();
      });
}

const strata_error* strata_changes_new(strata_db* db, const strata_scan* scan,
                                       int64_t after,
                                       strata_changes** changes) {
  strata_selection selection = {};
  selection.after = after;
  return strata_changes_select(db, scan, &selection, changes);
}

const strata_error* strata_changes_select(strata_db* db,
                                          const strata_scan* scan,
                                          const strata_selection* selection,
                                          strata_changes** changes) {
  return With<Store>(
      db, changes, [&](const StorePtr& store) -> StatusOr<strata_changes*> {
        ASSIGN_OR_RETURN(
            const ChangesOptions options,
            ToChangesOptions(
                scan, selection != nullptr ? *selection : strata_selection()));
        ChangeIterator iterator = store->db()->Changes(options);
        RETURN_IF_ERROR(SuggestSkipGaps(iterator.status(), options.skip_gaps));
        return NewHandle<ChangeCursor>(store, std::move(iterator),
                                       options.skip_gaps);
      });
}

const strata_error* strata_changes_page_token(strata_changes* changes,
                                              const char** token) {
  return With<ChangeCursor>(
      changes, token,
      [](const ChangeCursorPtr& cursor) -> StatusOr<const char*> {
        const MutexLock lock(&cursor->mutex);
        RETURN_IF_ERROR(CheckEnded(cursor->iterator));
        return cursor->iterator.next_page_token().c_str();
      });
}

const strata_error* strata_changes_until(strata_changes* changes,
                                         int64_t* revision) {
  return With<ChangeCursor>(changes, revision,
                            [](const ChangeCursorPtr& cursor) {
                              return StatusOr<int64_t>(cursor->until.value());
                            });
}

const strata_error* strata_changes_next(strata_changes* changes, size_t limit,
                                        const strata_result** result) {
  return With<ChangeCursor>(
      changes, result, [&](const ChangeCursorPtr& cursor) {
        const MutexLock lock(&cursor->mutex);
        return ReadPage(&cursor->iterator, &ChangeIterator::Next, cursor->until,
                        limit, cursor->skips_gaps);
      });
}

const strata_error* strata_diff_new(strata_db* db, const strata_scan* scan,
                                    int64_t from, strata_diff** diff) {
  return With<Store>(
      db, diff, [&](const StorePtr& store) -> StatusOr<strata_diff*> {
        ASSIGN_OR_RETURN(
            const IteratorOptions keys,
            ToIteratorOptions(scan, STRATA_REWRITTEN | STRATA_SKIP_GAPS));
        DiffIterator iterator =
            store->db()->Diff({.prefix = keys.prefix,
                               .begin = keys.begin,
                               .end = keys.end,
                               .from = Revision(from),
                               .to = keys.revision,
                               .rewritten = ScanHas(scan, STRATA_REWRITTEN),
                               .skip_gaps = keys.skip_gaps});
        RETURN_IF_ERROR(SuggestSkipGaps(iterator.status(), keys.skip_gaps));
        return NewHandle<DiffCursor>(store, std::move(iterator),
                                     keys.skip_gaps);
      });
}

const strata_error* strata_diff_to(strata_diff* diff, int64_t* revision) {
  return With<DiffCursor>(diff, revision, [](const DiffCursorPtr& cursor) {
    return StatusOr<int64_t>(cursor->to.value());
  });
}

const strata_error* strata_diff_next(strata_diff* diff, size_t limit,
                                     const strata_result** result) {
  return With<DiffCursor>(diff, result, [&](const DiffCursorPtr& cursor) {
    const MutexLock lock(&cursor->mutex);
    return ReadPage(&cursor->iterator, &DiffIterator::Next, cursor->to, limit,
                    cursor->skips_gaps);
  });
}

const strata_error* strata_changes_gaps(strata_changes* changes,
                                        const strata_gap_list** list) {
  return With<ChangeCursor>(changes, list, GapsOfCursor<ChangeCursor>);
}

const strata_error* strata_diff_gaps(strata_diff* diff,
                                     const strata_gap_list** list) {
  return With<DiffCursor>(diff, list, GapsOfCursor<DiffCursor>);
}

const strata_error* strata_iterator_gaps(strata_iterator* iterator,
                                         const strata_gap_list** list) {
  return With<KeyCursor>(iterator, list, [](const KeyCursorPtr& cursor) {
    const MutexLock lock(cursor->mutex.get());
    return PublishGaps(cursor->iterator.Gaps());
  });
}

const strata_error* strata_view_gaps(strata_view* view, const strata_scan* scan,
                                     const strata_gap_list** list) {
  return With<View>(view, list, [&](const ViewPtr& found) -> GapsOr {
    ASSIGN_OR_RETURN(const GapOptions options, ToGapOptions(scan));
    return PublishGaps(found->view.Gaps(options));
  });
}

}  // extern "C"
}  // namespace strata::c
