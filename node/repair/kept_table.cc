#include "node/repair/kept_table.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/history/check.h"
#include "engine/meta.h"
#include "engine/store/restore.h"
#include "node/repair/kept_blocks.h"
#include "node/repair/kept_losses.h"
#include "node/repair/kept_puts.h"
#include "node/repair/requests.h"
#include "node/repair/tables.h"

namespace strata::node::repair {
namespace {

// Returns how many purges the store had had before the entries that will be
// replayed, as far as the log shows it. The rebuilt rules need that count. With
// a lower one, the replay would conclude that the store has missed a purge, and
// would discard all of its kept history. If the log entry of a purge is lost,
// the replay warns of that.
StatusOr<uint64_t> CountEarlierPurges(const Attempt& attempt) {
  std::optional<uint64_t> purges;
  RETURN_IF_ERROR(ForEachRequest(
      attempt.log, attempt.state.applied, [&](LogIndex, const auto& request) {
        if (purges) return Status::Ok();
        if (const auto change = KeepChangeOf(request)) purges = change->purges;
        return Status::Ok();
      }));
  return purges.value_or(0);
}

// Replaces the lost rules of kept history by one rule that keeps everything.
// Without a rule, the intact versions could not be read, and the background
// cleanup would remove them.
Status KeepEverything(Revision compacted, Attempt* attempt) {
  constexpr uint64_t kAboveLostIds = uint64_t{1} << 40;
  const keep::Sweep sweep = {.id = kAboveLostIds + 1,
                             .kind = keep::Sweep::Kind::kAssign,
                             .until = compacted};
  keep::Policy policy = {
      .regions = {{.rule = {.age = Duration::max(), .max_bytes = INT64_MAX},
                   .owner = kAboveLostIds,
                   .floor = {Revision(1), 0}}},
      .last_id = sweep.id,
      .changes = 1};
  ASSIGN_OR_RETURN(policy.purges, CountEarlierPurges(*attempt));
  engine::Batch* const batch = attempt->draft.batch();
  batch->Put(engine::Table::kKept, {&keep::kPolicyRow, 1},
             keep::EncodeRow(policy));
  batch->Put(engine::Table::kKept, keep::SweepRowKey(sweep.id),
             keep::EncodeRow(sweep));
  attempt->findings.Warn(
      "the rules that keep history are lost, and one for the empty prefix now "
      "keeps everything; set yours again, and then remove that one");
  return Status::Ok();
}

// Whether the damage may have taken a row of kept history whose key begins with
// the byte `kind`.
bool MayLackKeptRow(const Attempt& attempt, char kind) {
  const KeyBounds rows = KeyBounds::OfPrefix({&kind, 1});
  return std::ranges::any_of(
      attempt.state.GapsOf(engine::Table::kKept), [&rows](const Gap& gap) {
        return rows.EndsAfter(gap.low) &&
               (gap.high.empty() || rows.begin < gap.high);
      });
}

// Whether the damage may have taken the record of an unfinished purge (its
// keep::Sweep row). The purged keys would then stay half removed, without the
// mark rows that make reads of their past fail.
bool MayLackPurge(const Attempt& attempt, const keep::Plan& plan,
                  const keep::Progress& progress) {
  const uint64_t pending = std::ranges::count(
      plan.sweeps, keep::Sweep::Kind::kPurge, &keep::Sweep::kind);
  return MayLackKeptRow(attempt, keep::kSweepRow) &&
         progress.swept < plan.policy.last_id &&
         progress.purges + pending < plan.policy.purges;
}

// Reads the rules and the recorded sizes of kept history. Returns nullopt if
// they are missing, or may not describe the table as it is.
StatusOr<std::optional<KeptAccount>> FindAccount(Attempt* attempt) {
  const std::optional<KeptAccount> none;
  // In an outdated state, the sizes lack the versions that a later compaction
  // may have added to kept history.
  if (attempt->is_outdated) return none;
  ASSIGN_OR_RETURN(const auto kept, KeptView::Open(&attempt->draft));
  if (kept == nullptr) return none;
  for (const char kind : {keep::kProgressRow, keep::kLayoutRow}) {
    ASSIGN_OR_RETURN(const auto row,
                     kept->view().Get(engine::Table::kKept, {&kind, 1}));
    if (!row && MayLackKeptRow(*attempt, kind)) return none;
  }
  const keep::Progress& progress = kept->progress();
  // etcd and older releases of Strata compact without copying versions to kept
  // history. If they have erased beyond Progress::saved, the history is
  // incomplete.
  ASSIGN_OR_RETURN(
      const Revision erased,
      engine::ReadCompaction(kept->view(), engine::meta::kFinishedCompact));
  if (progress.unchecked || erased > progress.saved ||
      MayLackPurge(*attempt, kept->plan(), progress))
    return none;
  return std::optional(KeptAccount{kept->plan().policy, progress});
}

// Repairs the table of kept history. Run calls the steps in order, and is
// called once.
class KeptRepair {
 public:
  KeptRepair(CopiedKeys* keys, Attempt* attempt)
      : keys_(keys),
        attempt_(attempt),
        draft_(attempt->draft),
        findings_(attempt->findings) {}

  Status Run() {
    RETURN_IF_ERROR(DropInvalidRows());
    // A compaction that was copying versions to kept history (a "save") cannot
    // resume if the key table is damaged, because the rows may now differ.
    const std::optional<KeptAccount>& account = attempt_->kept;
    const bool restarts_save =
        account && !keys_->gaps.empty() &&
        account->progress.position.target > account->progress.saved;
    if (!findings_.LostRowsOf(engine::Table::kKept) && !restarts_save)
      return CorrectPutsByKeptHistory(keys_, attempt_);

    spare_blocks_ = FindRows(engine::Table::kKept, *attempt_);
    for (const auto& [key, value] : invalid_blocks_)
      spare_blocks_.emplace_back(key, value);
    if (!has_rows_ && spare_blocks_.empty()) {
      ReportEmptyTable();
      return Status::Ok();
    }
    progress_ = checker_.counted();
    progress_.page_bytes = progress_.Total().bytes;
    if (account) {
      ContinueAccount(*account);
    } else {
      RETURN_IF_ERROR(BeginAfterGap());
    }
    RETURN_IF_ERROR(RestoreBlocks());
    RETURN_IF_ERROR(CorrectPutsByKeptHistory(keys_, attempt_));
    return RecordLostVersions();
  }

 private:
  Status DropInvalidRows() {
    RETURN_IF_ERROR(draft_.Scan(
        engine::Table::kKept, "",
        [&](std::string_view key, std::string_view value) -> StatusOr<bool> {
          has_rows_ = true;
          const Status valid = checker_.Add(key, value);
          if (valid.ok()) return true;
          if (!IsDamage(valid)) return valid;
          if (IsBlockOfVersions(key)) invalid_blocks_.emplace_back(key, value);
          has_invalid_mark_ |= key.starts_with(keep::kMarkRow);
          has_invalid_row_ = true;
          draft_.batch()->Erase(engine::Table::kKept, key);
          findings_.LoseRowsOf(engine::Table::kKept);
          return true;
        }));
    if (!checker_.Finish().ok()) findings_.LoseRowsOf(engine::Table::kKept);
    return Status::Ok();
  }

  void ReportEmptyTable() {
    if (attempt_->state.buckets.contains(
            engine::TableName(engine::Table::kKept)))
      findings_.LoseKeptHistory();
    findings_.Warn(
        "kept history and its rules may be lost, if there were any; set the "
        "rules again before the next compaction");
  }

  // Finds what is lost, by comparing the sizes that the store has recorded with
  // those counted in the intact rows. It carries over the rest of the recorded
  // progress, except the position of background work, which therefore begins
  // its task again.
  void ContinueAccount(const KeptAccount& account) {
    const keep::Progress& stored = account.progress;
    for (const auto* usages :
         {&stored.usage, &std::as_const(progress_.usage)}) {
      for (const keep::Usage& each : *usages) {
        if (SizesOf(stored, each.owner) != SizesOf(progress_, each.owner))
          damaged_owners_.insert(each.owner);
      }
    }
    lacks_journal_ = stored.other_bytes != progress_.other_bytes;
    progress_.saved = stored.saved;
    progress_.gap = stored.gap;
    progress_.swept = stored.swept;
    progress_.purges = stored.purges;
    progress_.aged = stored.aged;
    progress_.losses = stored.losses;
    progress_.epochs = stored.epochs;
    for (keep::Epoch& epoch : progress_.epochs)
      epoch.until = std::min(epoch.until, stored.saved);
  }

  static std::pair<int64_t, int64_t> SizesOf(const keep::Progress& progress,
                                             uint64_t owner) {
    const auto usage =
        std::ranges::find(progress.usage, owner, &keep::Usage::owner);
    if (usage == progress.usage.end()) return {};
    return {usage->versions, usage->bytes};
  }

  // Used if the rules or the recorded sizes are lost, so that nothing proves
  // that any key's past is complete. It marks the whole past up to the last
  // compaction as incomplete (Progress::gap).
  Status BeginAfterGap() {
    ASSIGN_OR_RETURN(const auto view, draft_.Commit());
    ASSIGN_OR_RETURN(const auto plan, keep::ReadPlan(*view));
    ASSIGN_OR_RETURN(
        const Revision scheduled,
        engine::ReadCompaction(*view, engine::meta::kScheduledCompact));
    // The journal lists only changes up to a compaction, so its last entry
    // proves a compaction even if the meta table's record of that is lost.
    const Revision saved =
        std::clamp(std::max(scheduled, progress_.journal_tail.main),
                   Revision(1), keys_->place.revision);
    progress_.saved = progress_.gap.revision = saved;
    progress_.unchecked = checker_.BufferIsUnchecked();
    if (!plan) RETURN_IF_ERROR(KeepEverything(saved, attempt_));
    if (saved > Revision(1)) {
      draft_.batch()->Put(
          engine::Table::kMeta, engine::meta::kScheduledCompact,
          engine::RevisionKey({saved, 0}, /*tombstone=*/false).view());
    }
    findings_.LoseKeptHistory();
    findings_.Warn(
        Format("kept history has a gap up to revision {}: gets and the "
               "histories of single keys still find its intact versions. "
               "Repeat any purge that had not finished",
               saved));
    return Status::Ok();
  }

  Status RestoreBlocks() {
    const bool has_account = attempt_->kept.has_value();
    keep::PutProgress(progress_, draft_.batch());
    RETURN_IF_ERROR(DropUnsavedVersions(&draft_));
    if (!has_account || !damaged_owners_.empty()) {
      RETURN_IF_ERROR(AddSpareVersions(
          spare_blocks_, /*has_whole_journal=*/has_account && !lacks_journal_,
          attempt_));
    }
    return RewriteJournal(/*restores_entries=*/lacks_journal_, attempt_);
  }

  Status RecordLostVersions() {
    ASSIGN_OR_RETURN(const auto kept, KeptView::Open(&draft_));
    keep::Progress progress = kept->progress();
    // Each block names the rule that keeps it, its owner. After a change of the
    // rules, that may not be the rule of the block's keys until a kAssign sweep
    // has finished, so until then any key may be affected.
    const bool knows_owners =
        attempt_->kept &&
        std::ranges::count(kept->plan().sweeps, keep::Sweep::Kind::kAssign,
                           &keep::Sweep::kind) == 0;
    const auto is_damaged = [&](std::string_view key) {
      return !knows_owners ||
             damaged_owners_.contains(kept->plan().policy.RegionOf(key).owner);
    };
    bool is_whole = attempt_->kept.has_value();
    // Without recorded sizes, skip the search while Progress::unchecked is set.
    // Readers then ignore the write buffer of kept history, so its versions
    // would be reported as lost although they are not.
    if (!is_whole ? !progress.unchecked : !damaged_owners_.empty()) {
      ASSIGN_OR_RETURN(
          const bool any,
          FindLostVersions(kept.get(), is_damaged, &progress.losses, attempt_));
      is_whole &= !any;
    }
    if (lacks_journal_) {
      RETURN_IF_ERROR(RecordLostMarks(kept.get(), &progress));
      if (!damaged_owners_.empty()) LoseRules(*kept, is_damaged, &progress);
      findings_.Warn(
          "a part of the journal of kept history was rebuilt from its "
          "versions; reverts of those revisions may be refused");
    } else if (is_whole) {
      findings_.RecoverRowsOf(engine::Table::kKept);
    }
    keep::PutProgress(std::move(progress), draft_.batch());
    return Status::Ok();
  }

  Status RecordLostMarks(KeptView* kept, keep::Progress* progress) {
    if (kept->plan().policy.purges == 0 ||
        !(has_invalid_mark_ || MayLackKeptRow(*attempt_, keep::kMarkRow)))
      return Status::Ok();
    const auto may_lack_mark = [&](std::string_view key) {
      const std::string row = keep::RowKeyOf(keep::kMarkRow, key);
      return has_invalid_mark_ ||
             (IsInGap(attempt_->state.GapsOf(engine::Table::kKept), row) &&
              (has_invalid_row_ || !IsInGap(attempt_->closed_kept_gaps, row)));
    };
    ASSIGN_OR_RETURN(const bool any,
                     ReplaceLostMarks(kept, may_lack_mark, &progress->losses));
    if (!any) return Status::Ok();
    findings_.LoseKeptHistory();
    findings_.Warn(
        "it is no longer known which of some keys were purged, so each of them "
        "has a gap before its first kept change");
    return Status::Ok();
  }

  // Makes the whole past of each damaged rule unreadable. If a version and its
  // entries in the journal are both lost, only the recorded size of its rule
  // shows that. So any key of that rule may lack any version.
  void LoseRules(const KeptView& kept, const KeyFilter& is_damaged,
                 keep::Progress* progress) {
    const keep::Policy& policy = kept.plan().policy;
    for (const KeyBounds& keys : policy.Split({})) {
      const Revision floor = kept.FloorOf(keys.begin);
      if (!is_damaged(keys.begin) || floor >= progress->saved) continue;
      keep::AddLoss({keys, floor, {floor + 1}, {progress->saved}},
                    &progress->losses);
      findings_.LoseKeptHistory();
      findings_.Warn(Format(
          "the kept history of the prefix \"{}\" has a gap up to revision {}, "
          "and may lack more versions than are listed",
          Printable(policy.RuleOf(keys.begin).rule.prefix), progress->saved));
    }
  }

  CopiedKeys* const keys_;
  Attempt* const attempt_;
  Draft& draft_;
  Findings& findings_;
  keep::TableChecker checker_;
  bool has_rows_ = false;
  // Set if a purged key's mark row is invalid. The key in its name may be
  // damaged too, so any key may have lost its mark.
  bool has_invalid_mark_ = false;
  // Set if any row is invalid. That row may have been the mark of a purged key,
  // with damage in the first byte, which gives a row's kind.
  bool has_invalid_row_ = false;
  // Blocks that failed the check. Some of their versions may still be right.
  std::vector<std::pair<std::string, std::string>> invalid_blocks_;
  // The blocks that may supply lost versions: invalid_blocks_, and those found
  // on free pages.
  FoundRows spare_blocks_;
  keep::Progress progress_;  // of the new store, before RestoreBlocks

  // ContinueAccount sets these two, and so only if the recorded sizes are
  // intact.
  std::set<uint64_t> damaged_owners_;  // rules whose blocks are incomplete
  // Set if rows of the journal or marks of purged keys are missing. The store
  // records only one size for both, so it is unknown which.
  bool lacks_journal_ = false;
};

}  // namespace

Status ReadKeptAccount(Attempt* attempt) {
  auto account = FindAccount(attempt);
  if (IsDamage(account.status())) return Status::Ok();
  ASSIGN_OR_RETURN(attempt->kept, std::move(account));
  return Status::Ok();
}

Status ReconcileKeptHistory(CopiedKeys* keys, Attempt* attempt) {
  return KeptRepair(keys, attempt).Run();
}

}  // namespace strata::node::repair
