#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/index/key_record.h"
#include "engine/read/changes.h"
#include "engine/requests.h"
#include "engine/store/store.h"

namespace strata::engine {

struct Keyspace;  // engine/read/keyspace.h

// Whether `revision` deleted a key that `matches`. A compaction past it does
// not refuse the read, but may have removed the delete.
StatusOr<bool> DeletesAny(const Store& store, Revision revision,
                          const std::function<bool(std::string_view)>& matches);

// Reads the changes of some keys in revision order, in steps of bounded work.
//
// There are two ways: scan all changes, or list those of the keys in the index
// and sort them. Which is cheaper is not known in advance, so they race. The
// listing gets as much work as the scan has wasted on other keys, and once it
// is complete it replaces the scan. The total is within a constant factor of
// the cheaper way.
//
// Used by one thread at a time. Between two reads it holds nothing of the
// store, and at most about 2 MiB.
class ChangeReader {
 public:
  // Copies `ranges`, which may overlap.
  explicit ChangeReader(std::span<const KeyRange> ranges);

  // Like Store::ReadChanges, but may leave out the changes of other keys. A
  // revision with more than limits::kMaxTxnOps changes in the result is whole,
  // if the request has a max_of_revision.
  // `store` may be a later state of the last call's. Destroy the result soon:
  // it may delay a compaction.
  StatusOr<ChangeList> Read(const Store& store, const ChangeRequest& request);
  // False if the last result came from a scan of all keys.
  bool narrowed() const { return narrowed_; }

 private:
  struct Range {
    bool EndsAfter(std::string_view key) const {
      return end.empty() || key < end;
    }

    std::string begin;
    std::string end;  // empty: no bound
  };
  // The changes of the keys in the revisions [from, end).
  struct Listing {
    Revision from;
    Revision end;
    // Sorted once the listing is complete. May have some from `end` on.
    std::vector<KeyState> changes = {};
    // Where to continue. It is complete after the last range.
    size_t range = 0;
    std::string resume = {};
  };

  bool listed() const { return listing_ && listing_->range == ranges_.size(); }
  // Nothing if the scan must take this step.
  std::optional<ChangeList> ReadByIndex(const Store& store,
                                        const ChangeRequest& request);
  // One hold of the keyspace's lock.
  Status ListSome(const Keyspace& keyspace);
  Status ListChangesOf(const KeyRecord& record);
  StatusOr<ChangeList> ReadListed(std::shared_ptr<PinnedReader> reader,
                                  const ChangeRequest& request) const;
  bool Contains(std::string_view key) const;
  // The work that the scan has wasted, or 0 if it has found enough.
  int64_t Wasted(const ChangeList& scanned) const;

  std::vector<Range> ranges_;  // sorted and disjoint
  std::optional<Listing> listing_;
  bool started_ = false;
  int64_t credit_ = 0;  // the work that the listing may do, in index records
  bool narrowed_ = false;
  Revision last_from_;
  bool dense_ = false;  // the last scan is not known to have wasted work
};

}  // namespace strata::engine
