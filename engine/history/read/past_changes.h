#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/history/change_selection.h"
#include "engine/history/read/kept_listing.h"
#include "engine/requests.h"
#include "engine/stamp.h"
#include "engine/store/change_reader.h"
#include "engine/store/store.h"

// Db's History and Changes on a store, for the library and the server.
namespace strata::engine {

// One change of a key. Its bytes are valid only during the call that receives
// it.
struct PastChange {
  bool is_delete = false;
  // For a delete, only the key and mod_revision are set.
  KeyValue kv = {};
  std::optional<KeyValue> prev = std::nullopt;
  Stamp stamp = {};
  std::optional<Timestamp> deadline = std::nullopt;  // as in WatchedChange
  uint32_t sequence = 0;                             // likewise
  bool ends_revision = false;                        // likewise
};
// Returns false to refuse the change, which ends the read.
using TakeChange = std::function<bool(const PastChange&)>;

// Reads at most `max` changes of `key` at or before `at`, the newest first. If
// `at` is 0, it starts at the current revision. Returns the revision at which
// the next page begins, or 0 if there certainly is none.
//
// Fails with OutOfRange if `at` cannot be read. The revision just before the
// oldest version is an exception: it gives an empty page, so that a caller who
// reads in pages ends without an error.
StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take);

// Selects the changes of some keys, recent or kept, in either direction. Holds
// nothing of the store between two reads. Used by one thread at a time.
//
// A store can scan its changes only forward. So a read in reverse lists the
// keys and IDs of the changes in a window of revisions, and then reads those
// changes from the last to the first. Windows grow while they have few changes:
// for (0, 1000] they are (936, 1000], (680, 936] and (0, 680]. If a list
// outgrows its memory, it keeps its newest part, and the next window ends where
// that part begins.
class PastChanges {
 public:
  // Is called when the changes of one large revision do not fit into the list
  // in memory. Returns whether that list may grow to `bytes`. Without this
  // function, the list never grows beyond its initial limit.
  using MayHold = std::function<bool(size_t bytes)>;

  // REQUIRES: ChangePosition::Resolve has been called on `start`
  PastChanges(const KeyRange& range, ChangeSelection selection,
              ChangePosition start, MayHold may_hold = nullptr);

  // Examines a bounded number of changes, or the keys of one revision, and may
  // find none that are selected. Without `skip_gaps`, it fails with
  // Reason::kCompacted if the next revision is unknown for any key. A forward
  // read does so even if nothing is left to read.
  Status ReadSome(const Store& store, const TakeChange& take);
  ChangePosition position() const { return to_skip_ > 0 ? start_ : position_; }
  size_t memory_bytes() const { return listed_bytes_; }

 private:
  using Listed = KeptChanges::Listed;

  // Returns the revision after which the changes of all keys are known. With
  // `skip_gaps`, returns the one after which those of at least one key are.
  Revision Floor(const PastReader& past) const;
  // REQUIRES: `key` is in keys_
  bool AdmitsKey(std::string_view key) const {
    return !selection_.names_keys() || selection_.AdmitsKey(key.substr(stem_));
  }
  void MoveTo(Revision revision);
  // Gives a change to `take`, and moves the position past it. `change` is null
  // for a change that is not selected, which only moves the position. Returns
  // false if `take` refuses the change.
  bool Offer(ChangeId id, PastChange* change, const TakeChange& take);

  // These three find the changes after listed_until_, and then advance
  // listed_until_. ListKept reads compacted revisions, ScanRecent reads the
  // others, and ListWriter reads only those of the selected author or user.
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
  // A position without a `sequence` counts the changes of a revision that the
  // caller has. It comes from a page that etcd has served, or from a gRPC
  // client that sends `taken`. This many of those changes remain to be skipped.
  uint64_t to_skip_ = 0;
  ChangeReader recent_;
  // Whether the last scan found changes by the selected author or user, but
  // only outside `keys_`. ListWriter is then not used for a while: `recent_`
  // switches to the key index, which would be quicker, only after its own scans
  // have wasted work.
  bool strays_ = false;
  bool tried_index_ = false;
  std::optional<KeptChanges> kept_;

  // The unread changes of (listed_after_, listed_until_], oldest first.
  std::deque<Listed> listed_;
  size_t listed_bytes_ = 0;
  size_t list_bytes_max_ = 256 << 10;
  Revision listed_after_;
  Revision listed_until_;  // 0: there is no window
  // Whether `listed_` has outgrown its memory, and so has dropped the changes
  // that would be read last.
  bool truncated_ = false;
  int64_t window_ = 64;  // revisions
  int64_t found_in_window_ = 0;
  // The number of changes in all earlier windows.
  int64_t found_ = 0;
};

}  // namespace strata::engine
