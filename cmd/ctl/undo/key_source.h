#ifndef STRATA_CMD_CTL_UNDO_KEY_SOURCE_H_
#define STRATA_CMD_CTL_UNDO_KEY_SOURCE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "proto/rpc.pb.h"
#include "strata/keep.h"
#include "strata/requests.h"

namespace strata::ctl::undo {

using KeyValue = mvccpb::KeyValue;
// By key, in nanoseconds since 1970. A key without a deadline is missing.
using Deadlines = std::map<std::string, int64_t>;

// Borrows from `kv`.
inline strata::KeyValue ViewOf(const KeyValue& kv) {
  return {kv.key(),
          Revision(kv.create_revision()),
          Revision(kv.mod_revision()),
          kv.version(),
          kv.value(),
          LeaseId(kv.lease())};
}

// The keys from `begin` up to, but not including, `end`.
struct Interval {
  std::string begin = {};
  std::string end = {};  // empty: unbounded

  static Interval OfPrefix(const std::string& prefix);
  // A request for its keys.
  etcdserverpb::RangeRequest Request(int64_t revision) const;
};

// Keys with their history: a cluster or an archive. Used by one thread.
class KeySource {
 public:
  virtual ~KeySource() = default;

  // OutOfRange if the revision is not available.
  virtual StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) = 0;
  // The last revision up to `until` that deleted `key`; NotFound if the
  // available history has none.
  virtual StatusOr<int64_t> LastDeletion(const std::string& key,
                                         int64_t until) = 0;
  virtual StatusOr<Deadlines> ReadDeadlines(
      const std::vector<std::string>& /*keys*/, int64_t /*revision*/) {
    return Deadlines();
  }
  // As Db::Gaps. Empty if the source has never kept history: Range then fails
  // for all keys or for none.
  virtual StatusOr<std::vector<HistoryGap>> Gaps(const Interval& /*keys*/,
                                                 int64_t /*revision*/) {
    return std::vector<HistoryGap>();
  }

  // Revision 0 is the current one.
  StatusOr<std::optional<KeyValue>> Get(const std::string& key,
                                        int64_t revision);
  // As Db::Get: it finds each version that the key's history lists.
  virtual StatusOr<std::optional<KeyValue>> GetListed(const std::string& key,
                                                      int64_t revision) {
    return Get(key, revision);
  }
};

// A source at one revision.
struct State {
  KeySource* source = nullptr;
  int64_t revision = 0;
};

// Reads an interval in key order, with one page in memory.
//
// A server counts all keys of a range, whatever the limit, so plain paging
// takes quadratic time. The cursor therefore requests only a window: the keys
// that share some leading bytes with its position. It narrows the window when
// that holds many pages, and widens it when it holds few keys.
class KeyCursor {
 public:
  KeyCursor(State state, Interval interval)
      : state_(state), rest_(std::move(interval)) {}

  // The current key, which is valid until the next Peek; null at the end.
  StatusOr<KeyValue*> Peek();
  void Advance() { ++position_; }

 private:
  Status Fetch();
  Interval Window() const;
  void AdaptToPage(const Interval& window);

  const State state_;
  Interval rest_;  // not yet requested
  bool exhausted_ = false;
  size_t shared_bytes_ = 0;  // of the window; 0: all of rest_
  int64_t window_keys_ = 0;  // read from the window so far
  int64_t page_keys_ = 8;    // grows while the pages are small
  etcdserverpb::RangeResponse page_;
  int position_ = 0;
};

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_KEY_SOURCE_H_
