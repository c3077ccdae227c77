#ifndef STRATA_INCLUDE_STRATA_READ_VIEW_H_
#define STRATA_INCLUDE_STRATA_READ_VIEW_H_

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "strata/iterator.h"
#include "strata/record.h"
#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

// The store at one revision, for several reads that must agree with each other.
// LevelDB calls this a snapshot.
//
// In an embedded store, a view keeps its revision readable: Compact succeeds,
// but frees no space until the view, its copies and its iterators are
// destroyed. A cluster has no such hold, so on a Client a read returns either
// the data of the view's revision or, after a compaction past it, OutOfRange.
//
// Thread-safe and cheap to copy. It may outlive its Db, and does not delay
// Close: once the Db is closed or destroyed, reads return an error.
class ReadView {
 public:
  // Db::NewView calls this.
  explicit ReadView(std::shared_ptr<const ViewSource> source)
      : source_(std::move(source)) {}

  Revision revision() const;

  // Like the calls of Db. A revision in the request or the options must be 0 or
  // revision(); any other is InvalidArgument.
  StatusOr<std::optional<Record>> Get(std::string_view key) const;
  StatusOr<FoundRecords> GetMany(std::span<const std::string_view> keys) const;
  StatusOr<RangeResult> Range(const RangeRequest& request) const;
  Iterator NewIterator(const IteratorOptions& options = {}) const;
  // Returns the deadline of each key; nullopt if it has none or does not exist.
  // With an iterator, this lists the keys that expire. A Client needs one call
  // for up to 1,024 keys, and finds no deadlines on etcd.
  StatusOr<std::vector<std::optional<Timestamp>>> GetDeadlines(
      std::span<const std::string_view> keys) const;
  // The selected keys that a Db::NewPartialView leaves out, as Db::Gaps lists
  // them. Call it after the reads, because gaps grow. Other views have none.
  StatusOr<std::vector<HistoryGap>> Gaps(const GapOptions& options = {}) const;

  // For a Db that wraps another one.
  const std::shared_ptr<const ViewSource>& source() const { return source_; }

 private:
  Status CheckRevision(Revision requested) const;

  std::shared_ptr<const ViewSource> source_;  // shared with copies, iterators
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_READ_VIEW_H_
