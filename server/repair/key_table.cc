#include "server/repair/key_table.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/crc32c.h"
#include "engine/index/time_table.h"
#include "engine/meta.h"
#include "server/repair/requests.h"
#include "server/repair/row_decoder.h"
#include "server/repair/saved_index.h"
#include "server/state/command.h"
#include "server/state/entry_stamp.h"

namespace strata::server::repair {
namespace {

constexpr ChangeId kFirstChange = {Revision(2), 0};
constexpr ChangeId kNoEnd = {Revision(INT64_MAX), 0};
// Its delete holds the place of a last revision that has lost all its rows.
constexpr std::string_view kFillerKey = "lost-in-repair";

ChangeId ChangeAt(std::string_view key, ChangeId otherwise) {
  ChangeId id;
  bool tombstone = false;
  return ParseRevisionKey(key.substr(0, RevisionKey::kBytes), &id, &tombstone)
             ? id
             : otherwise;
}

// Whether a gap has a change from `first` to `last`.
bool Overlaps(const std::vector<ChangeRange>& gaps, ChangeId first,
              ChangeId last) {
  const auto gap = std::ranges::upper_bound(gaps, first, {}, &ChangeRange::end);
  return gap != gaps.end() && gap->begin <= last;
}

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
  return EncodeKeyValue({.key = key,
                         .create_revision = change.create_revision,
                         .mod_revision = change.id.main,
                         .version = change.version,
                         .value = value,
                         .lease = lease});
}

// The row of `change`, if its checksum shows that it has the value of `put`.
std::optional<std::string> RowFromPut(const etcdserverpb::PutRequest& put,
                                      const engine::KeyState& change) {
  std::string row = RowOf(put.key(), change, put.value(), LeaseId(put.lease()));
  if (change.tombstone() || crc32c::Value(row) != change.checksum)
    return std::nullopt;
  return row;
}

Status PutTombstone(ChangeId id, std::string_view key, Draft* draft) {
  return draft->Put(Table::kKey, RevisionKey(id, /*tombstone=*/true).view(),
                    EncodeKeyValue({.key = key}));
}

class KeyCopier {
 public:
  explicit KeyCopier(Attempt* attempt)
      : attempt_(attempt),
        state_(attempt->state),
        draft_(attempt->draft),
        compacted_(state_.compacted) {}

  StatusOr<CopiedKeys> Run() {
    keys_.applied = state_.applied;
    RETURN_IF_ERROR(decoder_.Load(attempt_->file, state_, attempt_->found));
    if (!state_.GapsOf(Table::kKey).empty() || state_.lacks_dictionaries ||
        attempt_->is_outdated) {
      std::optional<std::string_view> manifest;
      if (state_.newest() && !attempt_->is_outdated)
        manifest = state_.index_manifest;
      RETURN_IF_ERROR(
          index_.Open(attempt_->index_directory, manifest, attempt_->options));
    }
    RETURN_IF_ERROR(CopyTree());
    if (!keys_.gaps.empty()) RETURN_IF_ERROR(FillGaps());
    keys_.last = std::max({keys_.last, compacted_, Revision(1)});
    if (compacted_ > Revision()) {
      draft_.batch()->Put(
          Table::kMeta, engine::meta::kScheduledCompact,
          RevisionKey({compacted_, 0}, /*tombstone=*/false).view());
    }
    return std::move(keys_);
  }

 private:
  using VisitPut = std::function<Status(LogIndex, int64_t micros,
                                        const etcdserverpb::PutRequest&)>;

  Status CopyTree() {
    std::vector<ChangeRange> gaps;
    ChangeId position = kFirstChange;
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
        attempt_->file.Walk(state_.BucketOf(TableName(Table::kKey)), "copying",
                            copy));
    for (const auto* list : {&walked.gaps, &state_.GapsOf(Table::kKey)}) {
      for (const Gap& gap : *list) {
        gaps.push_back(
            {ChangeAt(gap.low, kFirstChange), ChangeAt(gap.high, kNoEnd)});
      }
    }
    if (attempt_->is_outdated) {
      const bool trusted =
          state_.has_links || state_.origin != FileState::Origin::kSearch;
      gaps.push_back(
          {std::max(kFirstChange, {trusted ? keys_.last + 1 : Revision(), 0}),
           kNoEnd});
    }
    keys_.gaps = MergeRanges(std::move(gaps));
    return Status::Ok();
  }

  Status CopyRow(const Row& row, bool may_be_obsolete) {
    if (may_be_obsolete && !row.tombstone) {
      ASSIGN_OR_RETURN(const bool obsolete,
                       index_.IsObsolete(row.kv.key, row.id, compacted_));
      if (obsolete) return Status::Ok();
    }
    NoteChange(row.kv.key, {row.id, row.kv.create_revision, row.kv.version,
                            crc32c::Value(row.bytes)});
    return draft_.Put(Table::kKey, RevisionKey(row.id, row.tombstone).view(),
                      row.bytes);
  }

  void NoteChange(std::string_view key, const engine::KeyState& change) {
    keys_.last = std::max(keys_.last, change.id.main);
    if (change.tombstone() || change.id < last_put_.id) return;
    last_put_ = change;
    last_put_key_ = key;
  }

  Status FillGaps() {
    ASSIGN_OR_RETURN(const Revision sealed, EndLastGapAtSeal());
    RETURN_IF_ERROR(CopyFoundLeaves());
    RETURN_IF_ERROR(CopyFromLog());
    RETURN_IF_ERROR(draft_.Commit().status());
    RETURN_IF_ERROR(
        index_.ForEachChange(std::bind_front(&KeyCopier::CopyFromIndex, this)));
    const Revision last = std::max(
        {keys_.last, sealed, compacted_, index_.complete_up_to(), Revision(1)});
    const bool is_open = keys_.gaps.back().end == kNoEnd;
    if (is_open) keys_.gaps.back().end = {last + 1, 0};
    for (const ChangeRange& gap : keys_.gaps) RETURN_IF_ERROR(JudgeGap(gap));
    if (compacted_ > index_.complete_up_to())
      keys_.maybe_deleted_up_to = compacted_;
    if (last > std::max({keys_.last, compacted_, Revision(1)})) {
      RETURN_IF_ERROR(PutTombstone({last, 0}, kFillerKey, &draft_));
    }
    keys_.last = last;
    return is_open ? FindPlaceInLog() : Status::Ok();
  }

  // The time table names the state's last revision; 0 if it does not. A row
  // after that is of a commit that did not finish.
  StatusOr<Revision> EndLastGapAtSeal() {
    ChangeRange& gap = keys_.gaps.back();
    ASSIGN_OR_RETURN(const auto view, draft_.Commit());
    ASSIGN_OR_RETURN(const Revision sealed, engine::UncheckedSeal(*view));
    // etcd does not move the seal.
    if (gap.end != kNoEnd || attempt_->is_outdated || sealed < gap.begin.main ||
        !attempt_->file.has_checksums()) {
      return Revision();
    }
    gap.end = {sealed + 1, 0};
    return sealed;
  }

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

  Status ForEachLoggedPut(const VisitPut& visit) const {
    Command command;
    return attempt_->log.ForEach(
        {}, "searching", [&](const raft::Entry& entry) -> Status {
          if (!DecodeCommand(entry, &command).ok()) return Status::Ok();
          const auto* request =
              std::get_if<etcdserverpb::InternalRaftRequest>(&command);
          if (request == nullptr) return Status::Ok();
          const KeyWrites writes(*request);
          for (const auto* put : writes.puts)
            RETURN_IF_ERROR(visit(entry.index, StampOf(*request).micros, *put));
          return Status::Ok();
        });
  }

  // Whether a change that the index lists is needed, and was not copied.
  StatusOr<bool> IsMissing(std::string_view key,
                           const engine::KeyState& change) {
    if (!Overlaps(keys_.gaps, change.id, change.id)) return false;
    ASSIGN_OR_RETURN(
        const bool copied,
        draft_.HasRow(RevisionKey(change.id, change.tombstone()).view()));
    if (copied || change.tombstone()) return !copied;
    ASSIGN_OR_RETURN(const bool obsolete,
                     index_.IsObsolete(key, change.id, compacted_));
    return !obsolete;
  }

  Status AddPut(std::string_view key, const engine::KeyState& change,
                std::string_view row) {
    NoteChange(key, change);
    return draft_.Put(Table::kKey,
                      RevisionKey(change.id, /*tombstone=*/false).view(), row);
  }

  Status CopyFromLog() {
    RETURN_IF_ERROR(draft_.Commit().status());
    return ForEachLoggedPut(
        [this](LogIndex, int64_t,
               const etcdserverpb::PutRequest& put) -> Status {
          for (const engine::KeyState& change : index_.LastChanges(put.key())) {
            ASSIGN_OR_RETURN(const bool missing, IsMissing(put.key(), change));
            const auto row = missing ? RowFromPut(put, change) : std::nullopt;
            if (row) RETURN_IF_ERROR(AddPut(put.key(), change, *row));
          }
          return Status::Ok();
        });
  }

  Status CopyFromIndex(const engine::KeyRecord& record,
                       const engine::KeyState& change) {
    if (attempt_->is_outdated && !record.live_before && change.version > 1) {
      // Only a compaction removes the versions before a key's oldest one.
      ASSIGN_OR_RETURN(const engine::KeyState oldest, record.Change(0));
      if (oldest.id == change.id)
        compacted_ = std::max(compacted_, change.id.main);
    }
    ASSIGN_OR_RETURN(const bool missing, IsMissing(record.key, change));
    if (!missing) return Status::Ok();
    if (change.tombstone()) {
      NoteChange(record.key, change);
      return PutTombstone(change.id, record.key, &draft_);
    }
    std::string row = RowOf(record.key, change, record.value, record.lease);
    if (crc32c::Value(row) != change.checksum) {
      if (const auto intact =
              decoder_.FindInDamagedLeaves(change.id, change.checksum))
        return AddPut(record.key, change, *intact);
      row = RowOf(record.key, change, kLostValue, record.lease);
      keys_.has_lost_values = true;
    }
    return AddPut(record.key, change, row);
  }

  // The last revision of the range that visibly lacks a change, or 0. The last
  // changes of a revision can be missing without a sign.
  StatusOr<Revision> LastIncompleteRevision(const ChangeRange& range) {
    ChangeId next = range.begin;
    Revision incomplete;
    const auto reach = [&](ChangeId id) {
      const bool follows = id == next || (next != range.begin &&
                                          id == ChangeId{next.main + 1, 0});
      if (!follows) incomplete = id.sub == 0 ? id.main - 1 : id.main;
      next = {id.main, id.sub + 1};
    };
    RETURN_IF_ERROR(draft_.Scan(
        Table::kKey, RevisionKey(next, /*tombstone=*/false).view(),
        [&](std::string_view key, std::string_view) -> StatusOr<bool> {
          const ChangeId id = ChangeAt(key, kNoEnd);
          if (id < range.end) reach(id);
          return id < range.end;
        }));
    reach(range.end);
    return incomplete;
  }

  // Whether the file's only damage is one branch, so that no leaf is lost.
  bool LostOnlyOneBranch() const {
    const btree::MetaPair& metas = attempt_->file.metas();
    return state_.newest() && state_.CountGaps() == 1 &&
           state_.faults.size() == 1 && attempt_->found.unreadable <= 1 &&
           metas.marks[metas.Newest()].value_or(btree::Mark()).used_pages >
               state_.pages + 1;
  }

  // The index has accounted for the changes up to its revision.
  Status JudgeGap(const ChangeRange& gap) {
    const ChangeId unindexed = {index_.complete_up_to() + 1, 0};
    if (attempt_->is_outdated && gap.begin < std::min(gap.end, unindexed)) {
      ASSIGN_OR_RETURN(
          const Revision erased,
          LastIncompleteRevision({gap.begin, std::min(gap.end, unindexed)}));
      compacted_ = std::max(compacted_, erased);
    }
    const ChangeRange rest = {std::max(gap.begin, unindexed), gap.end};
    if (rest.begin >= rest.end) return Status::Ok();
    if (LostOnlyOneBranch()) {
      ASSIGN_OR_RETURN(const Revision incomplete, LastIncompleteRevision(rest));
      if (incomplete == Revision()) return Status::Ok();
    }
    attempt_->findings.DoubtRevisions(
        rest.begin.main, rest.end.sub == 0 ? rest.end.main - 1 : rest.end.main);
    return Status::Ok();
  }

  // 0 if it had none, or that is lost.
  StatusOr<int64_t> MicrosOfLastPut() {
    if (last_put_key_.empty()) return int64_t{0};
    ASSIGN_OR_RETURN(const auto view, draft_.Commit());
    engine::TimeBlock block;
    RETURN_IF_ERROR(ReadTimeBlock(*view, last_put_.id.main, &block));
    return block[last_put_.id.main].micros;
  }

  // Nothing says at which entry the rows end, so this looks for the last put
  // in the log. Only its time proves the place: a job may end each run with the
  // same put, and the log may begin between two runs. If it is not there, the
  // entries are probably later. Of several equal puts it takes the first: to
  // repeat writes loses less than to skip them.
  Status FindPlaceInLog() {
    ASSIGN_OR_RETURN(const int64_t time, MicrosOfLastPut());
    keys_.applied = {};
    uint64_t matches = 0;
    RETURN_IF_ERROR(ForEachLoggedPut([&](LogIndex entry, int64_t micros,
                                         const etcdserverpb::PutRequest& put) {
      if ((time == 0 || micros == time) && put.key() == last_put_key_ &&
          RowFromPut(put, last_put_)) {
        if (++matches == 1) keys_.applied = entry;
      }
      return Status::Ok();
    }));
    if (matches != 1 || time == 0) attempt_->findings.DoubtAfter(keys_.last);
    if (matches > 1) {
      attempt_->findings.Warn("the history after revision " +
                              std::to_string(keys_.last.value()) +
                              " may repeat earlier writes, because the log has "
                              "the last intact one several times");
    }
    keys_.log_may_be_older = matches != 1 && !last_put_key_.empty();
    if (keys_.log_may_be_older && attempt_->log.last() < state_.applied)
      keys_.applied = state_.applied;
    keys_.may_be_ahead = keys_.last > last_put_.id.main;
    return Status::Ok();
  }

  Attempt* const attempt_;
  const FileState& state_;
  Draft& draft_;
  Revision compacted_;
  RowDecoder decoder_;
  SavedIndex index_;
  CopiedKeys keys_;
  engine::KeyState last_put_;
  std::string last_put_key_;
};

}  // namespace

bool CopiedKeys::IsInGap(Revision revision) const {
  return Overlaps(gaps, {revision, 0}, engine::EndOf(revision));
}

StatusOr<CopiedKeys> CopyKeys(Attempt* attempt) {
  return KeyCopier(attempt).Run();
}

Status DeleteLostValues(const CopiedKeys& keys, Attempt* attempt) {
  if (!keys.has_lost_values) return Status::Ok();
  Draft& draft = attempt->draft;
  std::vector<ChangeRange> ranges = keys.gaps;
  // A replayed put may have kept its key's value.
  ranges.push_back({{keys.last + 1, 0}, kNoEnd});
  for (const ChangeRange& range : ranges) {
    const auto replace = [&](std::string_view key,
                             std::string_view row) -> StatusOr<bool> {
      const ChangeId id = ChangeAt(key, kNoEnd);
      if (id >= range.end) return false;
      ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
      if (kv.value != kLostValue) return true;
      attempt->findings.LoseValueAt(id.main);
      draft.batch()->Erase(Table::kKey, key);
      RETURN_IF_ERROR(PutTombstone(id, kv.key, &draft));
      return true;
    };
    RETURN_IF_ERROR(draft.Scan(
        Table::kKey, RevisionKey(range.begin, /*tombstone=*/false).view(),
        replace));
  }
  return Status::Ok();
}

}  // namespace strata::server::repair
