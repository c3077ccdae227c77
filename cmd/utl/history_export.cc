#include "cmd/utl/history_export.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "cmd/text/point_in_time.h"
#include "cmd/text/strings.h"
#include "cmd/utl/lease_deadlines.h"
#include "cmd/utl/progress.h"
#include "cmd/utl/record_lines.h"
#include "db/gaps.h"
#include "engine/stamp.h"

namespace strata::utl {
namespace {

// The records with which the gaps end, in the order of their revisions. The
// store has them by key, so each pass over the keys collects the next ones that
// fit into memory.
class OldestRecords {
 public:
  using Entry = std::pair<Revision, std::string>;

  OldestRecords(const Db* db, const std::vector<HistoryGap>* gaps)
      : db_(*db), gaps_(*gaps) {}

  // Nullopt if the next one is later than `until`.
  StatusOr<std::optional<Entry>> Take(Revision until) {
    if (next_.empty() && more_) RETURN_IF_ERROR(Collect());
    if (next_.empty() || next_.begin()->first > until)
      return std::optional<Entry>();
    taken_ = std::move(next_.extract(next_.begin()).value());
    return std::optional(taken_);
  }

 private:
  static constexpr size_t kBytesMax = 64 << 20;
  static constexpr size_t kEntryOverhead = 96;

  Status Collect() {
    size_t bytes = 0;
    more_ = false;
    for (const HistoryGap& gap : gaps_) {
      Iterator keys = db_.NewIterator({.begin = gap.begin,
                                       .end = gap.end,
                                       .revision = gap.oldest_revision,
                                       .keys_only = true});
      for (const KeyValue& kv : keys) {
        Entry entry(kv.mod_revision, kv.key);
        if (entry <= taken_ || (more_ && entry > *next_.rbegin())) continue;
        next_.insert(std::move(entry));
        for (bytes += kEntryOverhead + kv.key.size();
             bytes > kBytesMax && next_.size() > 1; more_ = true)
          bytes -= kEntryOverhead +
                   next_.extract(std::prev(next_.end())).value().second.size();
      }
      RETURN_IF_ERROR(keys.status());
    }
    return Status::Ok();
  }

  const Db& db_;
  const std::vector<HistoryGap>& gaps_;
  std::set<Entry> next_;
  Entry taken_;
  bool more_ = true;
};

// A gap hides the later ones of its keys, such as that of a purge.
Status ListLastGaps(const Db& db, const HistoryGap& outer,
                    std::vector<HistoryGap>* gaps) {
  const auto known = [&](const api::KeyBounds& keys) {
    if (outer.oldest_revision > Revision(1))
      gaps->push_back({.begin = keys.begin,
                       .end = keys.end,
                       .oldest_revision = outer.oldest_revision,
                       .oldest_time = outer.oldest_time});
    return Status::Ok();
  };
  const auto unknown = [&](const HistoryGap& gap) {
    if (gap.oldest_revision <= outer.oldest_revision)
      return InternalError("a gap does not end: " + gap.ToString());
    return ListLastGaps(db, gap, gaps);
  };
  return api::ForEachPart(api::GapsAt(db, outer.oldest_revision, db.revision()),
                          {outer.begin, outer.end}, known, unknown);
}

// Merges three sequences by revision: the changes after each key's gap, the
// oldest records, and the ends of the gaps.
class HistoryExport {
 public:
  HistoryExport(const Context& screen, Db* db)
      : out_(*screen.out),
        db_(*db),
        progress_(screen, "exporting", "revisions", db->revision().value()) {}

  // Returns the summary.
  StatusOr<std::string> Run(const std::string& prefix) {
    const auto keys = api::KeyBounds::Of(IteratorOptions{.prefix = prefix});
    RETURN_IF_ERROR(ListLastGaps(
        db_,
        {.begin = keys.begin, .end = keys.end, .oldest_revision = Revision(1)},
        &gaps_));
    for (const HistoryGap& gap : gaps_) ends_.push_back(&gap);
    std::ranges::stable_sort(ends_, std::greater(),
                             &HistoryGap::oldest_revision);
    out_ << "{\"" << kHistoryMark << "\":1}\n";
    ChangeIterator changes = db_.Changes({.prefix = prefix, .skip_gaps = true});
    for (const WatchedChange& change : changes) {
      if (IsInGap(*change.kv)) continue;
      RETURN_IF_ERROR(PrintUpTo(change.kv->mod_revision - 1));
      RETURN_IF_ERROR(PrintChange(change));
    }
    RETURN_IF_ERROR(changes.status());
    RETURN_IF_ERROR(PrintUpTo(changes.until()));
    if (!(out_ << "{\"changes\":" << changes_ << "}\n").flush())
      return UnavailableError("cannot write the output");
    return text::Counted(changes_, "change") + " and " +
           text::Counted(gaps_.size(), "gap");
  }

 private:
  bool IsInGap(const KeyValue& kv) const {
    const auto next = std::ranges::partition_point(
        gaps_, [&](const HistoryGap& gap) { return gap.begin <= kv.key; });
    if (next == gaps_.begin()) return false;
    const HistoryGap& gap = next[-1];
    return (gap.end.empty() || kv.key < gap.end) &&
           kv.mod_revision <= gap.oldest_revision;
  }

  Status PrintUpTo(Revision until) {
    while (!ends_.empty()) {
      const HistoryGap& gap = *ends_.back();
      ASSIGN_OR_RETURN(const auto oldest,
                       oldest_.Take(std::min(until, gap.oldest_revision)));
      if (oldest) {
        ASSIGN_OR_RETURN(const auto found,
                         db_.History(oldest->second,
                                     {.limit = 1, .revision = oldest->first}));
        if (found.empty()) return InternalError("a key has no history");
        RETURN_IF_ERROR(PrintChange(found[0]));
        continue;
      }
      if (gap.oldest_revision > until) break;
      BeginLine(gap.oldest_revision, gap.oldest_time);
      AppendBytesMember("gap_begin", gap.begin, &line_);
      AppendBytesMember("gap_end", gap.end, &line_);
      out_ << line_ << "}\n";
      ends_.pop_back();
    }
    return Status::Ok();
  }

  void BeginLine(Revision revision, std::optional<Timestamp> time) {
    progress_.Add(revision - std::exchange(revision_, revision));
    line_.assign("{\"revision\":").append(std::to_string(revision.value()));
    if (!time) return;
    AppendTimeMember("time", *time, &line_);
    if (*time < std::exchange(time_, *time))
      line_ += ",\"clock_went_back\":true";
  }

  Status PrintChange(const WatchedChange& change) {
    const KeyValue& kv = *change.kv;
    BeginLine(kv.mod_revision, change.time);
    if (!change.by.empty()) AppendBytesMember("author", change.by, &line_);
    if (!change.user.empty()) AppendBytesMember("user", change.user, &line_);
    AppendBytesMember("key", kv.key, &line_);
    if (change.is_delete) {
      line_ += ",\"deleted\":true";
    } else {
      AppendBytesMember("value", kv.value, &line_);
      ASSIGN_OR_RETURN(const auto deadline, DeadlineOf(change));
      if (deadline) AppendTimeMember("deadline", *deadline, &line_);
    }
    ++changes_;
    return out_ << line_.append("}\n")
               ? Status::Ok()
               : UnavailableError("cannot write the output");
  }

  // The end of a past lease is among the changes.
  StatusOr<std::optional<Timestamp>> DeadlineOf(const WatchedChange& put) {
    if (put.kv->lease == LeaseId()) return put.deadline;
    const StatusOr<Timestamp> end = leases_.Of(put.kv->lease);
    if (end.status().code() == Code::kNotFound) return put.deadline;
    RETURN_IF_ERROR(end.status());
    return std::optional(std::min(*end, put.deadline.value_or(*end)));
  }

  std::ostream& out_;
  Db& db_;
  Progress progress_;
  LeaseDeadlines leases_{&db_, engine::TimestampOf(text::SystemNanos())};
  std::vector<HistoryGap> gaps_;         // by key
  std::vector<const HistoryGap*> ends_;  // not printed yet; the next is last
  OldestRecords oldest_{&db_, &gaps_};
  std::string line_;
  Revision revision_;
  Timestamp time_;
  uint64_t changes_ = 0;
};

}  // namespace

Status ExportHistory(const Context& context, Db* db,
                     const std::string& prefix) {
  Context screen = context;
  if (context.out_is_terminal) screen.err_is_terminal = false;
  ASSIGN_OR_RETURN(const std::string summary,
                   HistoryExport(screen, db).Run(prefix));
  *context.err << "exported " << summary << " up to revision "
               << db->revision().value() << "\n";
  return Status::Ok();
}

}  // namespace strata::utl
