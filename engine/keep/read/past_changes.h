#ifndef STRATA_ENGINE_KEEP_READ_PAST_CHANGES_H_
#define STRATA_ENGINE_KEEP_READ_PAST_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/change_selection.h"
#include "engine/keep/read/kept_listing.h"
#include "engine/requests.h"
#include "engine/stamp.h"
#include "engine/store/change_reader.h"
#include "engine/store/store.h"

// Db's History and Changes on a store, for the library and the server.
namespace strata::engine {

// Valid during the call that receives it.
struct PastChange {
  bool is_delete = false;
  KeyValue kv = {};  // of a delete: the key and mod_revision
  std::optional<KeyValue> prev = std::nullopt;
  Stamp stamp = {};
  std::optional<Timestamp> deadline = std::nullopt;  // as in WatchedChange
  uint32_t sequence = 0;                             // likewise
  bool ends_revision = false;                        // likewise
};
// Returns false to refuse the change, which ends the read.
using TakeChange = std::function<bool(const PastChange&)>;

// Reads at most `max` changes of `key` at or before `at` (0: now), the newest
// first. Returns the revision at which the rest begins, or 0 if there certainly
// is none. OutOfRange if `at` cannot be read, unless it is just before
// the oldest version.
StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take);

// Selects the changes of some keys, recent or kept, in either direction. Holds
// nothing of the store between two reads. Used by one thread at a time.
//
// A store finds changes only forwards. So a read in reverse lists the names of
// those in a window of revisions, and then reads them from the last. For
// (0, 1000] and few changes, the windows are (936, 1000], (680, 936] and (0,
// 680]. If a list outgrows its memory, it keeps its newest part, and the next
// window begins where that ends.
class PastChanges {
 public:
  // Whether the list of one large revision may grow to this size. Null: no.
  using MayHold = std::function<bool(size_t bytes)>;

  // REQUIRES: `start` is resolved
  PastChanges(const KeyRange& range, ChangeSelection selection,
              ChangePosition start, MayHold may_hold = nullptr);

  // Examines a bounded number of changes, or the names of one revision. It may
  // find none. Without `skip_gaps`, Reason::kCompacted if the next revision of
  // some key is unknown; forwards, even if nothing is left to read.
  Status ReadSome(const Store& store, const TakeChange& take);
  ChangePosition position() const { return to_skip_ > 0 ? start_ : position_; }
  size_t memory_bytes() const { return listed_bytes_; }

 private:
  using Listed = KeptChanges::Listed;

  // The revision after which all keys are known, or with `skip_gaps` any.
  Revision Floor(const PastReader& past) const;
  // REQUIRES: `key` is in keys_
  bool AdmitsKey(std::string_view key) const {
    return !selection_.names_keys() || selection_.AdmitsKey(key.substr(stem_));
  }
  void MoveTo(Revision revision);
  // Passes a change; null if it is not selected. False if `take` refuses it.
  bool Offer(ChangeId id, PastChange* change, const TakeChange& take);

  // These find the changes after listed_until_, and raise that.
  Status ListKept(PastReader* past);
  Status ScanRecent(const Store& store, const PinnedReader& pinned,
                    const TakeChange& take);
  Status ListWriter(const Store& store, const PinnedReader& pinned);
  void List(ChangeId id, std::string_view key);
  void Unlist(bool newest);

  Status ReadListed(PastReader* past, Revision floor, const TakeChange& take);
  StatusOr<bool> OfferListed(PastReader* past, const Listed& listed,
                             const TakeChange& take);

  const KeyBounds keys_;
  const size_t stem_ = StemSize(keys_.begin, keys_.end);
  const ChangeSelection selection_;
  MayHold may_hold_;
  const ChangePosition start_;
  ChangePosition position_;
  uint64_t to_skip_ = 0;  // to reach a start_ that has no sequence
  ChangeReader recent_;
  // Its last scan found only other keys of the selected writer. Skipping then
  // pauses, because it takes wasted scans to make recent_ try the index.
  bool strays_ = false;
  bool tried_index_ = false;
  std::optional<KeptChanges> kept_;

  // The unread changes of (listed_after_, listed_until_], oldest first.
  std::deque<Listed> listed_;
  size_t listed_bytes_ = 0;
  size_t list_bytes_max_ = 256 << 10;
  Revision listed_after_;
  Revision listed_until_;   // 0: there is no window
  bool truncated_ = false;  // those to be read last did not fit
  int64_t window_ = 64;     // revisions
  int64_t found_in_window_ = 0;
  int64_t found_ = 0;  // in the earlier ones
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_READ_PAST_CHANGES_H_
