#include "cmd/utl/records/history_export.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/utl/common/progress.h"
#include "engine/stamp.h"
#include "extras/imports/lease_deadlines.h"
#include "extras/imports/record_lines.h"
#include "extras/imports/rule_list.h"
#include "library/db/gaps.h"

namespace strata::utl {
namespace {

bool IsLoss(const HistoryGap& gap) {
  return gap.cause == HistoryGap::Cause::kLost;
}

// The records with which the gaps end, and whatever is left from before a loss,
// in the order of their revisions. The store has them by key, so each pass over
// the keys collects the next ones that fit into memory.
class OldestRecords {
 public:
  using Entry = std::pair<Revision, std::string>;

  OldestRecords(Db* db, const std::vector<HistoryGap>* gaps)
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
    bytes_ = 0;
    more_ = false;
    for (const HistoryGap& gap : gaps_) {
      Iterator keys = db_.NewIterator({.begin = gap.begin,
                                       .end = gap.end,
                                       .revision = gap.oldest_revision,
                                       .keys_only = true});
      for (const KeyValue& kv : keys) {
        Add({kv.mod_revision, std::string(kv.key)});
        if (IsLoss(gap)) RETURN_IF_ERROR(AddPast(kv.key, gap.oldest_revision));
      }
      RETURN_IF_ERROR(keys.status());
      if (IsLoss(gap)) RETURN_IF_ERROR(AddDeletedKeys(gap));
    }
    return Status::Ok();
  }

  void Add(Entry entry) {
    if (entry <= taken_ || (more_ && entry > *next_.rbegin())) return;
    const size_t bytes = kEntryOverhead + entry.second.size();
    if (next_.insert(std::move(entry)).second) bytes_ += bytes;
    for (; bytes_ > kBytesMax && next_.size() > 1; more_ = true)
      bytes_ -= kEntryOverhead +
                next_.extract(std::prev(next_.end())).value().second.size();
  }

  Status AddDeletedKeys(const HistoryGap& gap) {
    const Revision end = gap.oldest_revision;
    ChangeIterator changes = db_.Changes({.begin = gap.begin,
                                          .end = gap.end,
                                          .until = end,
                                          .keys_only = true,
                                          .skip_gaps = true});
    for (const WatchedChange& change : changes) {
      const KeyValue& kv = *change.kv;
      ASSIGN_OR_RETURN(const auto alive, db_.Get(kv.key, end));
      if (alive) continue;
      ASSIGN_OR_RETURN(const auto last, db_.History(kv.key, {1, end}));
      if (!last.empty() && last[0].kv->mod_revision == kv.mod_revision)
        RETURN_IF_ERROR(AddPast(kv.key, end));
    }
    return changes.status();
  }

  // Each known change of the key, and each revision at which a version gives
  // way to an unknown one.
  Status AddPast(std::string_view key, Revision until) {
    constexpr int64_t kPageChanges = 16;
    for (bool more = true; more;) {
      const auto page = db_.History(key, {kPageChanges, until});
      if (page.status().reason() == Reason::kCompacted) break;
      RETURN_IF_ERROR(page.status());
      for (const WatchedChange& change : *page) {
        const Revision at = change.kv->mod_revision;
        Add({at, std::string(key)});
        RETURN_IF_ERROR(change.is_delete ? AddUnknownAfter(key, at, until)
                                         : AddEarlyEnd(key, at, until));
        until = at - 1;
      }
      more = std::ssize(*page) == kPageChanges;
    }
    return Status::Ok();
  }

  // A lost put may have followed the delete at once.
  Status AddUnknownAfter(std::string_view key, Revision erased,
                         Revision until) {
    if (erased == until) return Status::Ok();
    Status next = db_.Get(key, erased + 1).status();
    if (next.reason() != Reason::kCompacted) return next;
    Add({erased + 1, std::string(key)});
    return Status::Ok();
  }

  Status AddEarlyEnd(std::string_view key, Revision known, Revision until) {
    Revision end = until + 1;
    for (Revision at = until; at > known; at = known + (end - known) / 2) {
      const auto found = db_.Get(key, at);
      if (found.status().reason() != Reason::kCompacted)
        RETURN_IF_ERROR(found.status());
      (found.ok() && found->has_value() ? known : end) = at;
    }
    if (end <= until) Add({end, std::string(key)});
    return Status::Ok();
  }

  Db& db_;
  const std::vector<HistoryGap>& gaps_;
  std::set<Entry> next_;
  size_t bytes_ = 0;
  Entry taken_;
  bool more_ = true;
};

// A gap hides the later ones of its keys, such as that of a purge.
Status ListLastGaps(const Db& db, const HistoryGap& outer,
                    std::vector<HistoryGap>* gaps) {
  const auto known = [&](const KeyBounds& keys) {
    if (outer.oldest_revision > Revision(1))
      gaps->push_back({.begin = keys.begin,
                       .end = keys.end,
                       .cause = outer.cause,
                       .oldest_revision = outer.oldest_revision,
                       .oldest_time = outer.oldest_time});
    return Status::Ok();
  };
  const auto unknown = [&](const HistoryGap& gap) {
    if (gap.oldest_revision <= outer.oldest_revision)
      return InternalError(Format("a gap does not end: {}", gap.ToString()));
    return ListLastGaps(db, gap, gaps);
  };
  return api::ForEachPart(api::GapsAt(db, outer.oldest_revision, db.revision()),
                          {outer.begin, outer.end}, known, unknown);
}

// Returns the rules that keys with `prefix` may follow.
StatusOr<std::vector<KeepRule>> RulesOfPrefix(const Db& db,
                                              const std::string& prefix) {
  ASSIGN_OR_RETURN(const std::vector<KeptPrefix> all, db.ListKeepRules());
  std::vector<KeepRule> rules;
  for (const KeptPrefix& kept : all) {
    if (kept.rule.prefix.starts_with(prefix) ||
        prefix.starts_with(kept.rule.prefix))
      rules.push_back(kept.rule);
  }
  return rules;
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
    const auto keys = KeyBounds::OfPrefix(prefix);
    RETURN_IF_ERROR(ListLastGaps(
        db_,
        {.begin = keys.begin, .end = keys.end, .oldest_revision = Revision(1)},
        &gaps_));
    for (const HistoryGap& gap : gaps_) ends_.push_back(&gap);
    std::ranges::stable_sort(ends_, std::greater(),
                             &HistoryGap::oldest_revision);
    ASSIGN_OR_RETURN(const auto rules, RulesOfPrefix(db_, prefix));
    ASSIGN_OR_RETURN(const Revision purged, db_.PurgedRevision());
    out_ << "{\"" << kHistoryMark << "\":1,\"rules\":" << RuleListJson(rules)
         << ",\"purged_revision\":" << purged.value() << "}\n";
    // Most revisions of a prefix are parts. That is what the user has asked
    // for, unless a purge or a gap within the prefix may be the cause.
    ASSIGN_OR_RETURN(const DbStats stats, db_.GetStats());
    has_prefix_ = !prefix.empty();
    const Revision doubt =
        has_prefix_ && gaps_.empty() ? purged : stats.oldest_revision;
    ChangeIterator changes = db_.Changes(
        {.prefix = prefix, .prev_kv = doubt > Revision(1), .skip_gaps = true});
    for (const WatchedChange& change : changes) {
      const Revision revision = change.kv->mod_revision;
      if (revision != listed_.revision) RETURN_IF_ERROR(EndListed());
      const HistoryGap* const gap = GapOf(*change.kv);
      listed_.revision = revision;
      listed_.time = change.time ? change.time : listed_.time;
      listed_.is_whole =
          ++listed_.changes == change.sequence && change.ends_revision;
      listed_.matters |= revision <= doubt && (gap == nullptr || IsLoss(*gap));
      if (gap != nullptr) continue;
      RETURN_IF_ERROR(PrintUpTo(revision - 1));
      RETURN_IF_ERROR(PrintChange(change));
    }
    RETURN_IF_ERROR(changes.status());
    RETURN_IF_ERROR(EndListed());
    RETURN_IF_ERROR(PrintUpTo(changes.until()));
    if (!(out_ << "{\"changes\":" << changes_ << "}\n").flush())
      return UnavailableError("cannot write the output");
    const std::string gaps = text::Counted(gaps_.size(), "gap");
    return text::Counted(changes_, "change") +
           (rules.empty() ? Format(" and {}", gaps)
                          : Format(", {} and {}", gaps,
                                   text::Counted(rules.size(), "rule")));
  }

 private:
  // The revision whose changes are being listed.
  struct Listed {
    Revision revision = {};
    std::optional<Timestamp> time = std::nullopt;
    uint32_t changes = 0;
    bool is_whole = false;
    bool matters = false;  // it is compacted, and a copy could revert it
  };

  // Say a revision has moved money from a to b, and b was purged. Without this
  // line, the copy would revert a alone.
  Status EndListed() {
    const Listed listed = std::exchange(listed_, {});
    if (!listed.matters || listed.is_whole) return Status::Ok();
    if (has_prefix_) {
      ASSIGN_OR_RETURN(const bool is_whole, IsWholeInStore(listed.revision));
      if (is_whole) return Status::Ok();
    }
    RETURN_IF_ERROR(PrintUpTo(listed.revision - 1));
    BeginLine(listed.revision, listed.time);
    out_ << line_ << ",\"partial\":true}\n";
    return Status::Ok();
  }

  // Returns whether the store still has all changes of `revision`, under any
  // prefix. A revision that has changed an item and its index has then lost
  // nothing, although the exported prefix selects only one of the two changes.
  StatusOr<bool> IsWholeInStore(Revision revision) {
    ChangeIterator changes = db_.Changes({.after = revision - 1,
                                          .until = revision,
                                          .prev_kv = true,
                                          .keys_only = true,
                                          .skip_gaps = true});
    uint32_t count = 0;
    bool is_whole = false;
    for (const WatchedChange& change : changes)
      is_whole = ++count == change.sequence && change.ends_revision;
    RETURN_IF_ERROR(changes.status());
    return is_whole;
  }

  const HistoryGap* GapOf(const KeyValue& kv) const {
    const auto next = std::ranges::partition_point(
        gaps_, [&](const HistoryGap& gap) { return gap.begin <= kv.key; });
    if (next == gaps_.begin()) return nullptr;
    const HistoryGap& gap = next[-1];
    const bool covers = (gap.end.empty() || kv.key < gap.end) &&
                        kv.mod_revision <= gap.oldest_revision;
    return covers ? &gap : nullptr;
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
        if (found[0].kv->mod_revision == oldest->first) {
          RETURN_IF_ERROR(PrintChange(found[0]));
        } else {
          PrintLost(oldest->second, oldest->first);
        }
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

  // No change shows its time, so this finds the first at which the store may
  // have had the revision.
  void PrintLost(std::string_view key, Revision revision) {
    using std::chrono::microseconds;
    Timestamp time = time_;
    for (int64_t step = int64_t{1} << 50; step > 0; step /= 2) {
      const auto then = db_.RevisionAt(time + microseconds(step - 1));
      if (then.ok() && *then < revision) time += microseconds(step);
    }
    BeginLine(revision,
              time_ == Timestamp() ? std::nullopt : std::optional(time));
    AppendBytesMember("lost_key", key, &line_);
    out_ << line_ << "}\n";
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

  // A version whose lease has ended expires now, so that no undo in the copy
  // brings it back permanently.
  StatusOr<std::optional<Timestamp>> DeadlineOf(const WatchedChange& put) {
    if (put.kv->lease == LeaseId()) return put.deadline;
    StatusOr<Timestamp> end = leases_.Of(put.kv->lease);
    if (end.status().code() == Code::kNotFound) {
      ASSIGN_OR_RETURN(const auto current, db_.Get(put.kv->key));
      if (current && (*current)->mod_revision == put.kv->mod_revision)
        return put.deadline;
      end = now_;
    }
    RETURN_IF_ERROR(end.status());
    return std::optional(std::min(*end, put.deadline.value_or(*end)));
  }

  std::ostream& out_;
  Db& db_;
  Progress progress_;
  const Timestamp now_ = engine::TimestampOf(text::SystemNanos());
  LeaseDeadlines leases_{&db_, now_};
  bool has_prefix_ = false;
  Listed listed_;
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
