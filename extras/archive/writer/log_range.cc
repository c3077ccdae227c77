#include "extras/archive/writer/log_range.h"

#include <algorithm>
#include <utility>

#include "wal/format.h"
#include "wal/reader.h"

namespace strata::archive {
namespace {

// Follows a log's records until it knows that its entries are committed.
class RangeCollector {
 public:
  explicit RangeCollector(const LogRange& range) : range_(range) {}

  bool done() const { return done_; }

  Status Add(const wal::Record& record) {
    if (record.type == wal::RecordType::kEntry) {
      ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(record.data));
      AddEntry(std::move(entry));
    } else if (record.type == wal::RecordType::kState) {
      ASSIGN_OR_RETURN(const raft::HardState state,
                       raft::DecodeHardState(record.data));
      commit_ = std::max(commit_, state.commit);
      done_ = commit_ >= (IsFull() ? entries_.back().index : range_.through);
    } else if (record.type == wal::RecordType::kSnapshot) {
      ASSIGN_OR_RETURN(const WalSnapshot snapshot,
                       wal::DecodeSnapshot(record.data));
      AddSnapshot(snapshot);
    }
    return Status::Ok();
  }

  std::vector<raft::Entry> Finish() {
    DropAfter(commit_);
    return std::move(entries_);
  }

 private:
  bool IsFull() const {
    return !entries_.empty() && bytes_ >= range_.max_bytes;
  }

  uint64_t CountedBytes(const raft::Entry& entry) const {
    if (entry.index < range_.counted_from) return 0;
    return sizeof entry + entry.data.size();
  }

  void DropAfter(LogIndex index) {
    while (!entries_.empty() && entries_.back().index > index) {
      bytes_ -= CountedBytes(entries_.back());
      entries_.pop_back();
    }
  }

  void AddEntry(raft::Entry entry) {
    DropAfter(entry.index - 1);
    // A log that has a committed entry has only committed ones before it.
    if (entry.index == range_.through && entry.term == range_.through_term) {
      commit_ = entry.index;
      done_ = true;
    }
    if (entry.index < range_.from || entry.index > range_.through) return;
    if (IsFull()) return;
    if (!entries_.empty() && entry.index != entries_.back().index + 1) return;
    bytes_ += CountedBytes(entry);
    entries_.push_back(std::move(entry));
  }

  // A snapshot that matches none of the entries may have come from the leader,
  // and then replaces those that were not yet committed.
  void AddSnapshot(const WalSnapshot& snapshot) {
    if (snapshot.index <= commit_) return;
    const auto same =
        std::ranges::find(entries_, snapshot.index, &raft::Entry::index);
    if (same != entries_.end() && same->term == snapshot.term) {
      commit_ = snapshot.index;
      return;
    }
    DropAfter(commit_);
    done_ = bytes_ > 0;
    if (!done_) entries_.clear();
  }

  const LogRange range_;
  std::vector<raft::Entry> entries_;
  uint64_t bytes_ = 0;
  LogIndex commit_;
  bool done_ = false;
};

}  // namespace

StatusOr<std::vector<raft::Entry>> ReadLogRange(Env* env,
                                                const std::string& directory,
                                                const LogRange& range) {
  ASSIGN_OR_RETURN(std::vector<wal::SegmentName> names,
                   wal::ListSegments(env, directory));
  names = wal::NewestRun(names);
  if (names.empty()) return std::vector<raft::Entry>();
  if (names.front().first_index <= range.from) {
    ASSIGN_OR_RETURN(names, wal::SelectSegments(names, directory, range.from));
  }
  wal::WalReader reader({env, directory, std::move(names)});
  RETURN_IF_ERROR(reader.OpenAll());
  RangeCollector collector(range);
  while (!collector.done() && reader.Next()) {
    const Status added = collector.Add(reader.record());
    if (!added.ok()) return added.WithContext(reader.path());
  }
  // The end of the last segment may be in the middle of a write.
  if (!collector.done() && !reader.in_last_segment()) {
    RETURN_IF_ERROR(reader.status());
  }
  return collector.Finish();
}

}  // namespace strata::archive
