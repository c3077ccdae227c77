#include "node/repair/key_table.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/crc32c.h"
#include "base/format.h"
#include "engine/history/keep_requests.h"
#include "engine/index/time_table.h"
#include "engine/meta.h"
#include "node/directory/restore.h"
#include "node/repair/logged_puts.h"
#include "node/repair/requests.h"
#include "node/repair/row_decoder.h"
#include "node/repair/saved_index.h"

namespace strata::node::repair {
namespace {

std::vector<ChangeRange> MergeRanges(std::vector<ChangeRange> ranges) {
  std::ranges::sort(ranges, {}, &ChangeRange::begin);
  std::vector<ChangeRange> merged;
  for (const ChangeRange& range : ranges) {
    if (merged.empty() || merged.back().end < range.begin)
      merged.push_back(range);
    merged.back().end = std::max(merged.back().end, range.end);
  }
  return merged;
}

std::string RowOf(std::string_view key, const engine::KeyState& change,
                  std::string_view value, LeaseId lease) {
  return engine::EncodeKeyValue({.key = key,
                                 .create_revision = change.create_revision,
                                 .mod_revision = change.id.main,
                                 .version = change.version,
                                 .value = value,
                                 .lease = lease});
}

// Builds the row of a change that the index lists from a logged put. Returns
// nothing unless the index's checksum proves that this is the change's put.
std::optional<std::string> RowFromPut(const etcdserverpb::PutRequest& put,
                                      const engine::KeyState& change) {
  std::string row = RowOf(put.key(), change, put.value(), LeaseId(put.lease()));
  if (change.tombstone() || crc32c::Value(row) != change.checksum)
    return std::nullopt;
  return row;
}

Status PutTombstone(engine::ChangeId id, std::string_view key, Draft* draft) {
  return draft->Put(engine::Table::kKey,
                    engine::RevisionKey(id, /*tombstone=*/true).view(),
                    engine::EncodeKeyValue({.key = key}));
}

class KeyCopier {
 public:
  explicit KeyCopier(Attempt* attempt)
      : attempt_(attempt),
        state_(attempt->state),
        draft_(attempt->draft),
        compacted_(state_.compacted) {}

  StatusOr<CopiedKeys> Run() {
    RETURN_IF_ERROR(decoder_.Load(*attempt_));
    // The index files are needed only if rows may be missing. Only the newest
    // state's list of index files (its manifest) is sure to name the files that
    // exist now, so for other states all files are read.
    if (!state_.GapsOf(engine::Table::kKey).empty() ||
        state_.lacks_dictionaries || attempt_->is_outdated) {
      std::optional<std::string_view> manifest;
      if (state_.newest() && !attempt_->is_outdated)
        manifest = state_.index_manifest;
      RETURN_IF_ERROR(
          index_.Open(attempt_->paths.index, manifest, attempt_->options));
    }
    RETURN_IF_ERROR(CopyTree());
    if (!keys_.gaps.empty()) RETURN_IF_ERROR(FillGaps());
    keys_.reached =
        std::max({keys_.reached, last_row_, compacted_, Revision(1)});
    // The replay adds revisions, which must not overflow.
    if (keys_.reached > Revision(INT64_MAX - INT32_MAX)) {
      return DataLossError(
          Format("{} has the impossible revision {}; restore a backup",
                 attempt_->paths.database, keys_.reached));
    }
    RETURN_IF_ERROR(ChoosePlace());
    RETURN_IF_ERROR(EndAtPlace());
    // Schedule the last compaction again in the new store. That erases any
    // obsolete rows that were copied from free pages.
    if (compacted_ > Revision()) {
      draft_.batch()->Put(
          engine::Table::kMeta, engine::meta::kScheduledCompact,
          engine::RevisionKey({compacted_, 0}, /*tombstone=*/false).view());
    }
    return std::move(keys_);
  }

 private:
  // Copies the rows that the B+tree reaches, and records the ranges that it
  // does not reach in keys_.gaps. Rows that cannot be decoded, for example
  // because their compression dictionary is lost, count as gaps too.
  Status CopyTree() {
    std::vector<ChangeRange> gaps;
    engine::ChangeId position = kFirstChange;
    const auto copy = [&](const btree::Item& element) -> Status {
      ASSIGN_OR_RETURN(
          const bool decoded, decoder_.ForEachRow(element, [&](const Row& row) {
            return CopyRow(row, /*may_be_obsolete=*/attempt_->is_outdated);
          }));
      position = ChangeAt(element.key, position);
      const bool in_gap = !gaps.empty() && gaps.back().end == kNoEnd;
      if (in_gap && decoded) gaps.back().end = position;
      if (!in_gap && !decoded) gaps.push_back({position, kNoEnd});
      return Status::Ok();
    };
    ASSIGN_OR_RETURN(
        const auto walked,
        attempt_->file.Walk(
            state_.BucketOf(engine::TableName(engine::Table::kKey)), "copying",
            copy));
    for (const auto* list :
         {&walked.gaps, &state_.GapsOf(engine::Table::kKey)}) {
      for (const Gap& gap : *list) {
        gaps.push_back(
            {ChangeAt(gap.low, kFirstChange), ChangeAt(gap.high, kNoEnd)});
      }
    }
    if (attempt_->is_outdated) {
      // Later commits have added rows after this state's last one, so that
      // range is a gap. If parents do not store their children's checksums, a
      // state that a search has found may also mix pages of several commits, so
      // all of it is a gap.
      const bool trusted =
          state_.has_links || state_.origin != FileState::Origin::kSearch;
      gaps.push_back(
          {std::max(kFirstChange, {trusted ? last_row_ + 1 : Revision(), 0}),
           kNoEnd});
    }
    keys_.gaps = MergeRanges(std::move(gaps));
    return Status::Ok();
  }

  // Returns the revision up to which the key's replaced versions need not be
  // restored, because they were compacted. If a rule keeps the key, that counts
  // only as far as its versions were copied to kept history.
  Revision ErasedUpTo(std::string_view key) const {
    const std::optional<KeptAccount>& kept = attempt_->kept;
    if (!kept) return compacted_;
    return std::min(
        compacted_,
        std::max(kept->progress.saved, kept->policy.FloorOf(key, compacted_)));
  }

  Status CopyRow(const Row& row, bool may_be_obsolete) {
    if (may_be_obsolete && !row.tombstone) {
      ASSIGN_OR_RETURN(
          const bool obsolete,
          index_.IsObsolete(row.kv.key, row.id, ErasedUpTo(row.kv.key)));
      if (obsolete) return Status::Ok();
    }
    last_row_ = std::max(last_row_, row.id.main);
    return draft_.Put(engine::Table::kKey,
                      engine::RevisionKey(row.id, row.tombstone).view(),
                      row.bytes);
  }

  // Restores the rows that the B+tree did not reach. It first tries the sources
  // that have values: other pages, and then the log. The index files come last,
  // and supply a row with kLostValue for each put that is still missing.
  Status FillGaps() {
    ASSIGN_OR_RETURN(const Revision sealed, EndLastGapAtSeal());
    RETURN_IF_ERROR(CopyFoundLeaves());
    RETURN_IF_ERROR(CopyFromLog());
    RETURN_IF_ERROR(draft_.Commit().status());
    RETURN_IF_ERROR(
        index_.ForEachChange(std::bind_front(&KeyCopier::CopyFromIndex, this)));
    keys_.reached = std::max(sealed, index_.complete_up_to());
    if (attempt_->is_outdated) RETURN_IF_ERROR(InferCompaction());
    // A compaction beyond the index files' last revision may have erased
    // deletes that they do not list. So a restored put may be of a key that was
    // deleted.
    if (compacted_ > index_.complete_up_to())
      keys_.maybe_deleted_up_to = compacted_;
    return Status::Ok();
  }

  // If the tree's last page is lost, the last gap has no end. The time table
  // records the state's last revision, which is called its seal, so the gap can
  // end there. A row after the seal belongs to a commit that did not finish.
  // Returns the seal, or 0 if it cannot be used.
  StatusOr<Revision> EndLastGapAtSeal() {
    ChangeRange& gap = keys_.gaps.back();
    ASSIGN_OR_RETURN(const auto view, draft_.Commit());
    ASSIGN_OR_RETURN(const Revision sealed, engine::UncheckedSeal(*view));
    // etcd does not update the seal, so it proves nothing in a file that etcd
    // has written, which has no checksums.
    if (gap.end != kNoEnd || attempt_->is_outdated || sealed < gap.begin.main ||
        !attempt_->file.has_checksums()) {
      return Revision();
    }
    gap.end = {sealed + 1, 0};
    return sealed;
  }

  // Copies the rows that fall into the tree's gaps from all intact leaves of
  // the file, whether those are in use or free.
  Status CopyFoundLeaves() {
    constexpr size_t kLeavesPerProgress = 1024;
    const auto copy = [this](const Row& row) {
      return Overlaps(keys_.gaps, row.id, row.id)
                 ? CopyRow(row, /*may_be_obsolete=*/true)
                 : Status::Ok();
    };
    const auto& leaves = attempt_->found.key_leaves;
    for (size_t at = 0; at < leaves.size(); ++at) {
      if (at % kLeavesPerProgress == 0) {
        RETURN_IF_ERROR(
            ShowProgress(attempt_->options, {"copying", at, leaves.size()}));
      }
      const auto& [id, first, last] = leaves[at];
      if (!Overlaps(keys_.gaps, {first, 0}, engine::EndOf(last))) continue;
      const StatusOr<btree::Page> leaf = attempt_->file.Read({id});
      for (int i = 0; leaf.ok() && i < leaf->count(); ++i) {
        RETURN_IF_ERROR(decoder_.ForEachRow(ItemAt(*leaf, i), copy).status());
      }
    }
    return Status::Ok();
  }

  // Whether a change that the index lists is needed, and was not copied.
  StatusOr<bool> IsMissing(std::string_view key,
                           const engine::KeyState& change) {
    if (!Overlaps(keys_.gaps, change.id, change.id)) return false;
    ASSIGN_OR_RETURN(
        const bool copied,
        draft_.HasRow(
            engine::RevisionKey(change.id, change.tombstone()).view()));
    if (copied || change.tombstone()) return !copied;
    ASSIGN_OR_RETURN(const bool obsolete,
                     index_.IsObsolete(key, change.id, ErasedUpTo(key)));
    return !obsolete;
  }

  Status AddPut(const engine::KeyState& change, std::string_view row) {
    last_row_ = std::max(last_row_, change.id.main);
    return draft_.Put(
        engine::Table::kKey,
        engine::RevisionKey(change.id, /*tombstone=*/false).view(), row);
  }

  // Restores the missing puts that both the index files and the log have. The
  // index gives the row's ID and checksum, and the log gives its value.
  Status CopyFromLog() {
    RETURN_IF_ERROR(draft_.Commit().status());
    return ForEachRequest(
        attempt_->log, {},
        [this](LogIndex entry, const auto& request) -> Status {
          const auto made = attempt_->places.RevisionMadeBy(entry);
          if (made && !Overlaps(keys_.gaps, *made)) return Status::Ok();
          const KeyWrites writes(request);
          for (const auto* put : writes.puts)
            RETURN_IF_ERROR(CopyLoggedPut(*put, made.value_or(compacted_)));
          return Status::Ok();
        });
  }

  Status CopyLoggedPut(const etcdserverpb::PutRequest& put, Revision likely) {
    for (const engine::KeyState& change :
         index_.LastChanges(put.key(), likely)) {
      ASSIGN_OR_RETURN(const bool missing, IsMissing(put.key(), change));
      const auto row = missing ? RowFromPut(put, change) : std::nullopt;
      if (row) RETURN_IF_ERROR(AddPut(change, *row));
    }
    return Status::Ok();
  }

  // Restores one change that the index lists, if it is still missing. The index
  // has all of a delete, and may have a small value. Otherwise a damaged leaf
  // may still have the row, which the index's checksum then verifies.
  Status CopyFromIndex(const engine::KeyRecord& record,
                       const engine::KeyState& change) {
    if (attempt_->is_outdated && !record.live_before &&
        (change.version > 1 || change.tombstone())) {
      // The oldest change that the index lists for this key did not create the
      // key. Only a compaction removes the earlier changes, so a compaction has
      // reached this revision.
      ASSIGN_OR_RETURN(const engine::KeyState oldest, record.Change(0));
      if (oldest.id == change.id)
        compacted_ = std::max(compacted_, change.id.main);
    }
    ASSIGN_OR_RETURN(const bool missing, IsMissing(record.key, change));
    if (!missing) return Status::Ok();
    if (change.tombstone()) {
      last_row_ = std::max(last_row_, change.id.main);
      return PutTombstone(change.id, record.key, &draft_);
    }
    std::string row = RowOf(record.key, change, record.value, record.lease);
    if (crc32c::Value(row) != change.checksum) {
      if (const auto intact =
              decoder_.FindInDamagedLeaves(change.id, change.checksum))
        return AddPut(change, *intact);
      row = RowOf(record.key, change, kLostValue, record.lease);
      keys_.has_lost_values = true;
    }
    return AddPut(change, row);
  }

  // Returns the span from the first to the last change that `range` visibly
  // lacks. Revisions are consecutive, and so are the sub-revisions of each.
  // After 7.0, for example, only 7.1 or 8.0 may follow. A lost 7.1 before 8.0
  // leaves no sign, so a range without a hole may still be incomplete.
  StatusOr<std::optional<ChangeRange>> FindHole(const ChangeRange& range) {
    engine::ChangeId next = range.begin;
    std::optional<ChangeRange> hole;
    const auto reach = [&](engine::ChangeId id) {
      const bool follows =
          id == next ||
          (next != range.begin && id == engine::ChangeId{next.main + 1, 0});
      if (!follows) hole = {hole ? hole->begin : next, id};
      next = {id.main, id.sub + 1};
    };
    RETURN_IF_ERROR(draft_.Scan(
        engine::Table::kKey,
        engine::RevisionKey(next, /*tombstone=*/false).view(),
        [&](std::string_view key, std::string_view) -> StatusOr<bool> {
          const engine::ChangeId id = ChangeAt(key, kNoEnd);
          if (id < range.end) reach(id);
          return id < range.end;
        }));
    reach(range.end);
    return hole;
  }

  // Whether the file's only damage is one branch page of the B+tree. The search
  // of all pages has then found each of its leaves, so a damaged range that
  // skips no revision is complete. The damaged page was a branch if the tree
  // fails to reach more pages than that one.
  bool LostOnlyOneBranch() const {
    const btree::MetaPair& metas = attempt_->file.metas();
    return state_.newest() && state_.CountGaps() == 1 &&
           state_.faults.size() == 1 && attempt_->found.unreadable <= 1 &&
           metas.marks[metas.Newest()].value_or(btree::Mark()).used_pages >
               state_.pages + 1;
  }

  // The first change that the index files do not cover.
  engine::ChangeId Unindexed() const {
    return {index_.complete_up_to() + 1, 0};
  }

  // Raises compacted_ for an outdated state, which may not record the last
  // compaction. The index files list every change that was not compacted, so
  // any change that is still missing within their range was erased by a
  // compaction.
  Status InferCompaction() {
    for (const ChangeRange& gap : keys_.gaps) {
      if (gap.begin >= Unindexed()) break;
      ASSIGN_OR_RETURN(const auto erased,
                       FindHole({gap.begin, std::min(gap.end, Unindexed())}));
      if (erased) compacted_ = std::max(compacted_, erased->last());
    }
    return Status::Ok();
  }

  // Returns the revisions after which a replay of the log could usefully begin,
  // the best first. If times or deadlines are lost, that is as early as
  // possible. Then come the revisions just before the first damaged range,
  // before the first one that the index files do not cover, and before one at
  // the table's end.
  std::vector<Revision> WantedPlaces() const {
    std::vector<Revision> wanted;
    if (attempt_->findings.LostRowsOf(engine::Table::kTimes) ||
        attempt_->findings.LostRowsOf(engine::Table::kDeadlines))
      wanted.emplace_back();
    for (const engine::ChangeId from :
         {kFirstChange, Unindexed(), engine::ChangeId{keys_.reached, 0},
          engine::ChangeId{keys_.reached + 1, 0}}) {
      const auto gap =
          std::ranges::upper_bound(keys_.gaps, from, {}, &ChangeRange::end);
      if (gap != keys_.gaps.end())
        wanted.push_back(std::max(gap->begin, from).main - 1);
    }
    return wanted;
  }

  // Returns the oldest revision at which the rows show the whole store, which
  // is that of the last compaction. A replay cannot begin earlier. An outdated
  // state may not know of that compaction, so the log's requests count too. A
  // compaction beyond the index files' revision has not erased anything yet.
  Revision OldestState() {
    if (!attempt_->is_outdated) return compacted_;
    const LogPlaces& places = attempt_->places;
    if (index_.complete_up_to() > Revision())
      return std::max(compacted_,
                      places.LastCompaction(index_.complete_up_to()));
    keys_.may_lack_versions =
        places.LastCompaction(kNoEnd.main) > keys_.reached;
    return std::max(compacted_, places.LastCompaction(keys_.reached));
  }

  // Chooses the log entry and revision (the "place") after which the replay
  // begins. By default those are the state's last applied entry and last
  // revision. An earlier place is better if the replay can then recreate lost
  // rows. If the key table's end is lost, the state's last revision is unknown,
  // so only a place that the log records is reliable.
  Status ChoosePlace() {
    const bool knows_end =
        keys_.gaps.empty() || keys_.gaps.back().end != kNoEnd;
    keys_.place = {state_.applied, keys_.reached};
    if (knows_end && state_.applied != LogIndex())
      attempt_->places.Add(keys_.place);
    const Revision oldest = OldestState();
    for (const Revision wanted : WantedPlaces()) {
      ASSIGN_OR_RETURN(const auto place, FindPlace(wanted, oldest, attempt_));
      if (!place || place->revision <= attempt_->failed_rewind) continue;
      // Entries that an older release wrote record no revision. If the log has
      // any, starting at a revision beyond the intact rows would skip the
      // writes in between.
      if (place->revision > keys_.reached &&
          attempt_->places.has_unplaced_writes())
        continue;
      if (knows_end && place->revision >= keys_.reached) continue;
      keys_.place = *place;
      return Status::Ok();
    }
    if (knows_end) return Status::Ok();
    // Nothing shows which entry the last intact row belongs to. Repeating a
    // write loses less than skipping one, so the replay begins after the last
    // entry that the rows certainly include.
    keys_.is_proved = false;
    if (attempt_->log.last() >= state_.applied)
      keys_.place.index = attempt_->places.LastEntryWithin(keys_.reached);
    return Status::Ok();
  }

  // Removes the rows that the replay will recreate, and records what may be
  // missing from the damaged ranges before them, which the replay will not
  // fill.
  Status EndAtPlace() {
    const Revision last = keys_.place.revision;
    const engine::ChangeId end = {last + 1, 0};
    RETURN_IF_ERROR(keys_.rewound.TakeAfter(last, &draft_));
    std::erase_if(keys_.gaps,
                  [end](const auto& gap) { return gap.begin >= end; });
    for (ChangeRange& gap : keys_.gaps) {
      gap.end = std::min(gap.end, end);
      RETURN_IF_ERROR(JudgeGap({std::max(gap.begin, Unindexed()), gap.end}));
    }
    RETURN_IF_ERROR(CopyLastPuts(&keys_, attempt_));
    if (last <= std::max(compacted_, Revision(1))) return Status::Ok();
    ASSIGN_OR_RETURN(const auto view, draft_.Commit());
    ASSIGN_OR_RETURN(const Revision newest, NewestRevision(*view));
    // A store takes its current revision from its last row. If all rows of
    // revision `last` are lost, a delete of kPurgeKey stands in for them. Lists
    // of changes hide that key.
    return newest < last ? PutTombstone({last, 0}, engine::kPurgeKey, &draft_)
                         : Status::Ok();
  }

  // Records that a damaged range which the index files do not cover may lack
  // changes of unknown keys, unless it is proved to be complete.
  Status JudgeGap(const ChangeRange& gap) {
    if (gap.begin >= gap.end) return Status::Ok();
    ASSIGN_OR_RETURN(const auto hole, FindHole(gap));
    if (hole) keys_.holes.push_back(*hole);
    if (!hole && LostOnlyOneBranch()) return Status::Ok();
    keys_.doubted.push_back(gap);
    attempt_->findings.DoubtRevisions(gap.begin.main, gap.last());
    return Status::Ok();
  }

  Attempt* const attempt_;
  const FileState& state_;
  Draft& draft_;
  Revision compacted_;
  RowDecoder decoder_;
  SavedIndex index_;
  CopiedKeys keys_;
  Revision last_row_;
};

}  // namespace

StatusOr<CopiedKeys> CopyKeys(Attempt* attempt) {
  return KeyCopier(attempt).Run();
}

}  // namespace strata::node::repair
