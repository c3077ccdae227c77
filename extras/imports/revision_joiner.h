#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/status.h"
#include "extras/imports/history_lines.h"

namespace strata::utl {

// Groups the lines of a history into revisions. Used by one thread.
//
// The rows of concurrent transactions alternate in an audit table. Each
// transaction takes the place of its last row, so the rows A1 B1 A2 C1 B2 give
// the revisions A, C and B. That preserves the order of each key's changes,
// because a database locks a changed row until its transaction has ended.
//
// Only recent transactions wait in memory. One that continues after it was
// taken is an error, and is never split.
class RevisionJoiner {
 public:
  // `reader` is the source of the lines, and must outlive this object.
  explicit RevisionJoiner(const HistoryReader* reader) : reader_(*reader) {}

  Status Add(HistoryLine line);
  // Returns the lines of the next revision, or none if it must still wait.
  // Pass `at_end` after the last Add. The times of a table's revisions do not
  // step back: such a revision gets the time of the one before it.
  std::vector<HistoryLine> Take(bool at_end);

  uint64_t raised_times() const { return raised_times_; }
  Duration largest_raise() const {
    return std::chrono::microseconds(largest_raise_micros_);
  }

 private:
  struct Group {
    std::vector<HistoryLine> lines = {};
    uint64_t bytes = 0;
    // The author of the group's first change that has a time or an author.
    std::optional<std::string> author = {};
    // A key of this group that a later group has changed too. This group's
    // transaction must have ended by then.
    std::optional<std::string> released_key = {};
  };
  using Groups = std::list<Group>;

  // Remembers names by their hashes, in a table with linear probing.
  class NameSet {
   public:
    void Add(const std::string& name);
    bool Contains(const std::string& name) const;

   private:
    // Returns the slot that has `hash`, or else the free one for it.
    size_t SlotOf(size_t hash) const;

    // The size is a power of two, and a free slot has 0.
    std::vector<size_t> slots_ = std::vector<size_t>(64);
    size_t added_ = 0;
  };

  bool HasId(const HistoryLine& line) const {
    return reader_.has_revisions() && !line.revision.empty();
  }
  // These return the group that `line` continues, or the end of groups_.
  StatusOr<Groups::iterator> FindById(const HistoryLine& line);
  StatusOr<Groups::iterator> FindByStamp(const HistoryLine& line);
  void RaiseTime(std::vector<HistoryLine>* lines);

  const HistoryReader& reader_;
  Groups groups_;  // in the order of their last lines
  uint64_t bytes_ = 0;
  std::unordered_map<std::string, Groups::iterator> by_id_;
  std::unordered_map<std::string, Group*> last_writers_;  // by key
  NameSet taken_ids_;

  // These group the rows that have no transaction ID, by their stamp, which is
  // a time together with an author. A stamp has ended once a later row has had
  // another time.
  int64_t stamp_micros_ = 0;
  std::vector<std::string> open_stamps_;
  NameSet ended_stamps_;

  int64_t taken_micros_ = 0;
  uint64_t raised_times_ = 0;
  int64_t largest_raise_micros_ = 0;
};

}  // namespace strata::utl
