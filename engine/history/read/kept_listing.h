#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "engine/history/policy.h"
#include "engine/history/writer_hash.h"
#include "engine/key_value.h"

// These classes find what has changed in a span of keys during a span of kept
// revisions. There are two ways: scan the journal, which has the changes of all
// keys, or walk through the versions of the span's keys. Which one is cheaper
// is not known in advance, so each may spend as much work as the other has
// wasted.
//
// Both classes hold nothing of the store between calls, bound the work of each
// call, and are used by one thread at a time.
namespace strata::engine {

class PastReader;  // engine/history/read/past_reader.h

// Lists the changes in revision order.
class KeptChanges {
 public:
  struct Listed {
    ChangeId id;
    std::string key;
  };

  KeptChanges(KeyBounds keys, Revision after, keep::WriterHash writer,
              bool deletes)
      : keys_(std::move(keys)),
        writer_(writer),
        deletes_(deletes),
        until_(after) {}

  // Visits the changes of the next revisions, and advances until(). One call
  // may make no progress. It may also visit purged changes and those of other
  // writers, which the caller must filter out.
  // REQUIRES: until() < `limit`
  using Visit = std::function<void(ChangeId id, std::string_view key)>;
  Status ListMore(PastReader* past, Revision limit, const Visit& visit);
  Revision until() const { return until_; }

 private:
  // A walk of the keys. It is given up when its work or memory runs out.
  struct Walk {
    KeyBounds rest;
    Revision limit;
    size_t work_left;
    // The keys that have been taken from `rest`, but whose changes are still to
    // be read.
    std::set<std::string> next = {};
    std::deque<Listed> found = {};
    size_t bytes = 0;
  };
  Status WalkSome(PastReader* past, const Visit& visit);

  const KeyBounds keys_;
  const keep::WriterHash writer_;
  // The caller wants only deletes, so puts may be left out.
  const bool deletes_;
  std::optional<Walk> walk_;
  Revision until_;
  // The work that the scan of the journal has spent on changes that were not
  // selected. A walk through the keys' versions may spend as much.
  size_t wasted_ = 0;
  // How much work the last walk through the keys' versions was allowed. The
  // next walk begins only when it can be allowed twice as much.
  size_t tried_ = 0;
};

// Lists the keys that may differ between two revisions, in key order.
class KeptDiffKeys {
 public:
  KeptDiffKeys(KeyBounds keys, Revision after, Revision until)
      : rest_(std::move(keys)), after_(after), until_(until), scanned_(after) {}

  // As in ChangedKeys.
  Status Search(PastReader* past);
  bool ready() const { return !listed_.empty(); }
  std::string Take() {
    return std::move(listed_.extract(listed_.begin()).value());
  }
  bool done() const { return !ready() && rest_.empty(); }
  const std::string& position() const {
    return ready() ? *listed_.begin() : rest_.begin;
  }
  size_t memory_bytes() const { return changed_bytes_; }

 private:
  KeyBounds rest_;  // not listed yet
  const Revision after_;
  const Revision until_;
  std::set<std::string> listed_;

  // The state of the scan of the journal, which is given up if it finds too
  // many keys.
  Revision scanned_;
  std::set<std::string> changed_;
  size_t changed_bytes_ = 0;
  // The work that the scan of the journal may still spend, before Search walks
  // through the keys instead. If the revisions are few, the scan goes first.
  int64_t credit_ = until_ - after_ <= 1000 ? 1 : 0;
};

}  // namespace strata::engine
