#include "node/repair/tables.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/btree/zstd/catalog.h"
#include "engine/history/table.h"
#include "engine/index/time_table.h"
#include "engine/meta.h"
#include "engine/store/deadline_rows.h"

namespace strata::node::repair {
namespace {

namespace keep = engine::keep;

// Whether a row of kept history from a damaged page can be used. Each such row
// has a checksum of its own, so one flipped bit need not cost the whole page.
// That checksum does not cover the row's key, but for most kinds of row the key
// is later compared with the contents. The key of a journal block's summary
// cannot be verified, so summaries are rejected here and rebuilt.
bool IsIntactKeptRow(const btree::Item& row) {
  if (row.flags != 0 || row.key.empty() ||
      row.key.size() > engine::kMaxBackendKeyBytes)
    return false;
  switch (row.key.front()) {
    case keep::kPolicyRow:
    case keep::kProgressRow:
    case keep::kLayoutRow:
      return row.key.size() == 1 &&
             keep::DecodeRow<uint64_t>(row.key, row.value).ok();
    case keep::kSweepRow: {
      const auto sweep = keep::DecodeRow<keep::Sweep>(row.key, row.value);
      return sweep.ok() && row.key == keep::SweepRowKey(sweep->id);
    }
    case keep::kJournalRow:
    case keep::kBufferedRow:
    case keep::kMarkRow:
    case keep::kVersionsRow:
      return keep::DecodeRow<uint64_t>(row.key, row.value).ok();
    default:
      return false;
  }
}

bool IsIntactSummary(const btree::Item& row) {
  return row.key.starts_with(keep::kSummaryRow) &&
         keep::DecodeRow<engine::TimeSpan>(row.key, row.value).ok();
}

// Copies the intact rows of kept history from damaged leaves. It also records
// in closed_kept_gaps that no row is missing between two intact neighbors. So a
// flipped bit in a journal row does not suggest that the marks of purged keys
// on the same page may be lost.
Status CopyIntactKeptRows(const DamagedFile::Walked& walked, Attempt* attempt) {
  std::vector<Gap>& closed = attempt->closed_kept_gaps;
  for (const btree::PageId id : walked.damaged_leaves) {
    const auto leaf = attempt->file.ReadUncheckedLeaf(id);
    std::string_view previous;  // the key of the last row, if it was intact
    for (int i = 0; leaf && i < leaf->count(); ++i) {
      btree::Item row;
      const bool in_gap = leaf->Get(i, &row) && IsInGap(walked.gaps, row.key);
      const bool is_copied = in_gap && IsIntactKeptRow(row);
      if (is_copied)
        RETURN_IF_ERROR(
            attempt->draft.Put(engine::Table::kKept, row.key, row.value));
      const bool is_intact = is_copied || (in_gap && IsIntactSummary(row));
      const std::string_view low =
          std::exchange(previous, is_intact ? row.key : std::string_view());
      if (is_intact && !low.empty() && low < row.key &&
          (closed.empty() || closed.back().high <= low))
        closed.push_back({std::string(low), std::string(row.key)});
    }
  }
  return Status::Ok();
}

Status CopyTable(engine::Table table, Attempt* attempt) {
  const FileState& state = attempt->state;
  // If the state is outdated, the replay still brings etcd's tables up to date,
  // provided that the log has all later entries. But Strata's side tables, such
  // as times and deadlines, describe the key table's rows. They stay outdated,
  // because the replay skips the writes whose rows were found on other pages.
  const bool outdated =
      attempt->is_outdated &&
      (IsSideTable(table) || !attempt->log.Continues(state.applied));
  const auto copy = [&](const btree::Item& row) {
    return row.flags == 0 ? attempt->draft.Put(table, row.key, row.value)
                          : Status::Ok();
  };
  ASSIGN_OR_RETURN(const auto walked,
                   attempt->file.Walk(state.BucketOf(engine::TableName(table)),
                                      "copying", copy));
  if (!outdated && walked.gaps.empty() && state.GapsOf(table).empty())
    return Status::Ok();
  attempt->findings.LoseRowsOf(table);
  // Rows of kept history from free pages are not copied here, because
  // ReconcileKeptHistory decides which of them are needed.
  if (table == engine::Table::kKept) return CopyIntactKeptRows(walked, attempt);
  // If free pages have several versions of a row, the longest is written last
  // and wins. It has the most data, because these rows are blocks that grow
  // until a compaction makes a part of them unnecessary.
  for (const auto& [key, value] : FindRows(table, *attempt))
    RETURN_IF_ERROR(attempt->draft.Put(table, key, value));
  return Status::Ok();
}

// Rebuilds the expiry queue and the summary row of the deadline table from its
// blocks. It drops the deadlines of puts after the revision `last`, because
// they would expire whichever puts get those revisions next.
//
// The summary's count must not fall to 0, even if no block is left. Readers
// would then ignore the deadlines of the versions in kept history. If the
// summary may be lost too, any store with kept history may have such versions.
Status RebuildDeadlines(Revision last, Attempt* attempt) {
  Draft* const draft = &attempt->draft;
  engine::DeadlineSummary summary = {.revision = last};
  const bool keeps = attempt->state.buckets.contains(
                         engine::TableName(engine::Table::kKept)) ||
                     attempt->found.leaves.contains(engine::Table::kKept);
  uint64_t old_count =
      keeps && attempt->findings.LostRowsOf(engine::Table::kDeadlines) ? 1 : 0;
  const auto rebuild = [&](std::string_view key,
                           std::string_view value) -> StatusOr<bool> {
    draft->batch()->Erase(engine::Table::kDeadlines, key);
    if (key == engine::DeadlineSummary::kKey) {
      const auto old = engine::DeadlineSummary::Decode(value);
      if (old.ok()) old_count = old->count;
    }
    engine::ChangeId name;
    auto block = engine::DecodeDeadlineBlock(value);
    if (!engine::ParseDeadlineBlockKey(key, &name) || !block.ok()) return true;
    std::erase_if(*block,
                  [last](const auto& one) { return one.put.main > last; });
    if (block->empty()) return true;
    if (name.main > last) name = block->back().put;
    summary.count += block->size();
    const auto first = std::ranges::min(*block, {}, &engine::PutDeadline::time);
    draft->batch()->Put(engine::Table::kDeadlines,
                        engine::DeadlineQueueKey({first.time, name}), "");
    RETURN_IF_ERROR(draft->Put(engine::Table::kDeadlines,
                               engine::DeadlineBlockKey(name),
                               engine::EncodeDeadlineBlock(*block)));
    return true;
  };
  RETURN_IF_ERROR(draft->Scan(engine::Table::kDeadlines, "", rebuild));
  summary.count = std::max(summary.count, old_count);
  if (summary.count == 0) return Status::Ok();
  return draft->Put(engine::Table::kDeadlines, engine::DeadlineSummary::kKey,
                    summary.Encode());
}

}  // namespace

FoundRows FindRows(engine::Table table, const Attempt& attempt) {
  FoundRows rows;
  const auto leaves = attempt.found.leaves.find(table);
  if (leaves == attempt.found.leaves.end()) return rows;
  for (const btree::PageId id : leaves->second) {
    const StatusOr<btree::Page> leaf = attempt.file.Read({id});
    for (int i = 0; leaf.ok() && i < leaf->count(); ++i) {
      const btree::Item row = ItemAt(*leaf, i);
      const bool wanted =
          IsInGap(attempt.state.GapsOf(table), row.key) ||
          (attempt.is_outdated && table != engine::Table::kLease);
      if (wanted && RecognizeRow(row) == table)
        rows.emplace_back(row.key, row.value);
    }
  }
  std::ranges::sort(rows, {}, [](const auto& row) {
    return std::pair(row.first, row.second.size());
  });
  return rows;
}

Status CopyTables(Attempt* attempt) {
  for (int i = 0; i < engine::kTableCount; ++i) {
    const auto table = static_cast<engine::Table>(i);
    if (table != engine::Table::kKey)
      RETURN_IF_ERROR(CopyTable(table, attempt));
  }
  for (const auto& [name, bucket] : attempt->state.buckets) {
    if (!TableNamed(name) && !btree::IsCatalogBucket(name))
      attempt->findings.LoseUnknownBucket(name);
  }
  return Status::Ok();
}

Status ReconcileTables(Revision last, Attempt* attempt) {
  Draft& draft = attempt->draft;
  Findings& findings = attempt->findings;
  // These rows describe the old file and its index files. The new store
  // computes them again.
  for (const std::string_view derived :
       {engine::meta::kIndexFile, engine::meta::kRowCounts,
        engine::meta::kCompactionProgress}) {
    draft.batch()->Erase(engine::Table::kMeta, derived);
  }
  if (attempt->state.whole() && !attempt->is_outdated &&
      !findings.lost_history())
    return Status::Ok();
  // Erasing the record of the finished compaction makes the store repeat it,
  // which removes the obsolete rows that were copied from free pages.
  draft.batch()->Erase(engine::Table::kMeta, engine::meta::kFinishedCompact);
  RETURN_IF_ERROR(RebuildDeadlines(last, attempt));
  ASSIGN_OR_RETURN(const auto view, draft.Commit());
  RETURN_IF_ERROR(engine::ResealTimes(*view, last, draft.batch()));

  if (findings.LostRowsOf(engine::Table::kTimes))
    findings.Warn("some revisions may have lost their time and user");
  if (findings.LostRowsOf(engine::Table::kDeadlines))
    findings.Warn(
        "keys with a TTL, if there were any, may have lost it, and then do not "
        "expire");
  if (findings.LostRowsOf(engine::Table::kLease))
    findings.Warn(
        "leases may be lost, if there were any; their keys are listed as "
        "uncertain, and do not expire. A lease that had ended may be back");
  if (findings.LostRowsOf(engine::Table::kLimits))
    findings.Warn(
        "limits of prefixes may be lost or outdated, if there were any");
  return Status::Ok();
}

StatusOr<ChangeRanges> FindLostDeadlines(Revision last, Attempt* attempt) {
  ChangeRanges lost;
  if (!attempt->findings.LostRowsOf(engine::Table::kDeadlines)) return lost;
  engine::ChangeId next = kFirstChange;
  const auto reach = [&](engine::ChangeId put) {
    const std::string low = engine::DeadlineBlockKey(next),
                      high = engine::DeadlineBlockKey(put);
    const auto is_between = [&](const Gap& gap) {
      return gap.low < high && (gap.high.empty() || low < gap.high);
    };
    if (next < put &&
        (attempt->is_outdated ||
         std::ranges::any_of(attempt->state.GapsOf(engine::Table::kDeadlines),
                             is_between)))
      lost.push_back({next, put});
  };
  RETURN_IF_ERROR(attempt->draft.Scan(
      engine::Table::kDeadlines, engine::DeadlineBlockKey(next),
      [&](std::string_view key, std::string_view value) -> StatusOr<bool> {
        engine::ChangeId name;
        if (!engine::ParseDeadlineBlockKey(key, &name)) return false;
        ASSIGN_OR_RETURN(const auto block, engine::DecodeDeadlineBlock(value));
        reach(block.empty() ? name : block.front().put);
        next = {name.main, name.sub + 1};
        return true;
      }));
  reach({last + 1, 0});
  return lost;
}

Status SettleAuth(bool was_used, Attempt* attempt) {
  constexpr std::string_view kEnabledRow = "authEnabled";
  Findings& findings = attempt->findings;
  if (attempt->options.disable_auth) {
    findings.Warn(
        "authentication is off, as requested: every client may read and write");
    return attempt->draft.Put(engine::Table::kAuth, kEnabledRow,
                              std::string(1, '\0'));
  }
  if (!findings.lost_auth_rows()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  ASSIGN_OR_RETURN(const auto enabled,
                   view->Get(engine::Table::kAuth, kEnabledRow));
  ASSIGN_OR_RETURN(const auto root,
                   view->Get(engine::Table::kAuthUsers, "root"));
  if (enabled != "\1" &&
      !(findings.LostRowsOf(engine::Table::kAuth) && (was_used || root))) {
    findings.Warn(
        "users and roles may be lost, if there were any. Nothing shows that "
        "authentication was on, so it is off: every client may read and write");
    return Status::Ok();
  }
  if (!root) {
    return FailedPreconditionError(
        "authentication may have been on, and the user root is lost; repeat "
        "the repair with --disable-auth "
        "(disable_auth in the library), and create the users again before "
        "clients can connect");
  }
  findings.Warn(
      "users, roles and passwords may be lost or outdated. Authentication is "
      "on; review them as root");
  return attempt->draft.Put(engine::Table::kAuth, kEnabledRow, "\1");
}

}  // namespace strata::node::repair
