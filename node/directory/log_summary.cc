#include "node/directory/log_summary.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>
#include <variant>

#include "base/format.h"
#include "node/directory/first_log.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/command.h"
#include "wal/format.h"
#include "wal/reader.h"

namespace strata::node {
namespace {

constexpr size_t kSummaryNumbers = 7;  // without `removed`

// An unknown kind of request counts as a write.
bool MayBeWrite(const Command& command) {
  const auto* request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&command);
  if (request != nullptr && (ChangesLimits(*request) || ChangesKept(*request)))
    return true;
  return request != nullptr && !request->has_v2() && !request->has_range() &&
         !request->has_compaction() && !request->has_alarm() &&
         !request->has_lease_checkpoint() && !request->has_authenticate() &&
         !request->has_cluster_version_set() &&
         !request->has_cluster_member_attr_set();
}

// Follows the records of a log, in which an entry replaces those from its index
// on.
class LogSummarizer {
 public:
  Status Add(const wal::Record& record) {
    if (record.type == wal::RecordType::kMetadata) {
      ASSIGN_OR_RETURN(const LogOwner owner, DecodeLogOwner(record.data));
      summary_.cluster = owner.cluster;
      summary_.member = owner.member;
    } else if (record.type == wal::RecordType::kEntry) {
      ASSIGN_OR_RETURN(const raft::Entry entry, raft::DecodeEntry(record.data));
      AddEntry(entry);
    } else if (record.type == wal::RecordType::kState) {
      ASSIGN_OR_RETURN(const raft::HardState state,
                       raft::DecodeHardState(record.data));
      Commit(state.commit);
    } else if (record.type == wal::RecordType::kSnapshot) {
      ASSIGN_OR_RETURN(const WalSnapshot snapshot,
                       wal::DecodeSnapshot(record.data));
      AddSnapshot({snapshot.term, snapshot.index});
    }
    return Status::Ok();
  }

  LogSummary Finish() {
    for (const Change& change : undecided_) {
      if (change.removed == MemberId()) summary_.write = change.point;
    }
    // Another leader may have replaced an uncommitted first mark with its own.
    std::optional<Lineage>& lineage = summary_.lineage;
    if (lineage && lineage->since > summary_.commit) lineage->id = 0;
    return std::move(summary_);
  }

 private:
  // A write, or the removal of a member.
  struct Change {
    LogSummary::Point point = {};
    MemberId removed = {};
  };

  void AddEntry(const raft::Entry& entry) {
    // The purged segments may have ended with a write.
    if (summary_.last.index == LogIndex() && entry.index > LogIndex(1)) {
      summary_.write = {entry.term, entry.index - 1};
    }
    while (!undecided_.empty() &&
           undecided_.back().point.index >= entry.index) {
      undecided_.pop_back();
    }
    summary_.last = {entry.term, entry.index};
    if (const auto mark = DecodeMark(entry.data))
      summary_.lineage = mark->lineage;
    const auto* change = DecodeOutline(entry, &outline_).ok()
                             ? std::get_if<raft::ConfChange>(&outline_.command)
                             : nullptr;
    if (change != nullptr &&
        change->type == raft::ConfChangeType::kRemoveNode) {
      undecided_.push_back({summary_.last, change->node});
    } else if (MayBeWrite(outline_.command)) {
      undecided_.push_back({summary_.last});
    }
    Commit(summary_.commit);
  }

  // One that is not of this log's own entries came from a leader, and replaces
  // them with unknown ones.
  void AddSnapshot(const LogSummary::Point& point) {
    if (point > summary_.last) {
      undecided_.clear();
      summary_.lineage.reset();
      summary_.last = summary_.write = point;
    }
    Commit(point.index);
  }

  void Commit(LogIndex index) {
    summary_.commit = std::max(summary_.commit, index);
    std::vector<MemberId>& removed = summary_.removed;
    for (; !undecided_.empty(); undecided_.pop_front()) {
      const Change& change = undecided_.front();
      if (change.point.index > summary_.commit) break;
      if (change.removed == MemberId()) {
        summary_.write = change.point;
        continue;
      }
      if (removed.size() == LogSummary::kMaxRemoved)
        removed.erase(removed.begin());
      removed.push_back(change.removed);
    }
  }

  LogSummary summary_;
  std::deque<Change> undecided_;  // after summary_.commit
  Outline outline_;
};

}  // namespace

std::optional<LogSummary> LogSummary::FromNumbers(
    const std::vector<uint64_t>& numbers) {
  if (numbers.size() < kSummaryNumbers) return std::nullopt;
  LogSummary summary{.cluster = ClusterId(numbers[0]),
                     .member = MemberId(numbers[1]),
                     .last = {Term(numbers[2]), LogIndex(numbers[3])},
                     .write = {Term(numbers[4]), LogIndex(numbers[5])},
                     .commit = LogIndex(numbers[6])};
  for (size_t i = kSummaryNumbers; i < numbers.size(); ++i) {
    summary.removed.emplace_back(numbers[i]);
  }
  return summary;
}

std::vector<uint64_t> LogSummary::ToNumbers() const {
  std::vector<uint64_t> numbers = {cluster.value(),    member.value(),
                                   last.term.value(),  last.index.value(),
                                   write.term.value(), write.index.value(),
                                   commit.value()};
  for (const MemberId id : removed) numbers.push_back(id.value());
  return numbers;
}

bool HasLaterCommits(const LogSummary& other, const LogSummary& own) {
  if (other.cluster != own.cluster || other.write == own.write) return false;
  // After an earlier recovery, the terms of the two sides are unrelated.
  if (std::ranges::count(other.removed, own.member) > 0) return true;
  if (std::ranges::count(own.removed, other.member) > 0) return false;
  // A log that would win an election against the other has all its commits.
  return other.last > own.last && other.write.index > own.commit;
}

std::string PointText(const LogSummary::Point& point) {
  return Format("entry {} of term {}", point.index, point.term);
}

StatusOr<LogSummary> ReadLogSummary(Env* env, const std::string& directory) {
  ASSIGN_OR_RETURN(const auto names, wal::ListSegments(env, directory));
  if (names.empty()) return DataLossError(Format("{} has no log", directory));
  wal::WalReader reader({env, directory, wal::NewestRun(names)});
  RETURN_IF_ERROR(reader.OpenAll());
  LogSummarizer summarizer;
  while (reader.Next() && summarizer.Add(reader.record()).ok()) {
  }
  if (!IsDamage(reader.status())) RETURN_IF_ERROR(reader.status());
  LogSummary summary = summarizer.Finish();
  if (summary.member != MemberId()) return summary;
  return DataLossError(Format("{} has no metadata record", directory));
}

}  // namespace strata::node
