#include "node/repair/kept_blocks.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/arena.h"
#include "engine/history/editor.h"
#include "engine/index/time_table.h"

namespace strata::node::repair {
namespace {

// Runs `edit` on kept history, and commits its changes together with the
// updated sizes in `progress`. `view` must be up to date for the blocks that
// `edit` touches.
Status CommitEdit(const KeptView& kept, const engine::View& view,
                  keep::Progress* progress, Draft* draft,
                  const std::function<Status(keep::Editor&)>& edit) {
  keep::Editor editor(&view, &kept.plan().policy, kept.compacted(), progress);
  RETURN_IF_ERROR(edit(editor));
  ASSIGN_OR_RETURN(engine::Batch batch, editor.Finish());
  progress->page_bytes = progress->Total().bytes;
  keep::PutProgress(*progress, &batch);
  return draft->Write(batch);
}

Status ForEachBlockOfVersions(const engine::View& view,
                              const keep::VisitRow& visit) {
  RETURN_IF_ERROR(keep::ForEachRow(view, {&keep::kBufferedRow, 1}, visit));
  return keep::ForEachRow(view, {&keep::kVersionsRow, 1}, visit);
}

// Selects the versions of `block` that the table should have and lacks.
StatusOr<std::vector<keep::Version>> MissingVersions(
    const keep::Block<keep::Version>& block, bool has_whole_journal,
    KeptView* kept, keep::VersionReader* stored) {
  keep::JournalReader journal = kept->NewJournalReader();
  std::vector<keep::Version> missing;
  const keep::Version* newer = nullptr;
  for (const keep::Version& version : block.items()) {
    const std::string_view key = version.kv.key;
    // Skip a version that is out of order or overlaps the key's next one. A
    // repair by Strata 1.3.0 may have saved a version with too late an end.
    if (newer != nullptr &&
        (!keep::Precedes(*newer, version) ||
         (newer->kv.key == key && version.end > newer->begin)))
      continue;
    newer = &version;
    if (version.end.main <= kept->FloorOf(key) ||
        version.end.main > kept->progress().saved)
      continue;
    bool is_covered = false;
    RETURN_IF_ERROR(stored->ForEach(
        key, std::max(version.begin, engine::ChangeBefore(version.end)),
        [&](const keep::Version& other) {
          is_covered =
              other.begin == version.begin || other.end > version.begin;
          return false;
        }));
    if (is_covered) continue;
    // Do not bring back a purged version. The journal alone cannot show that,
    // because a purge leaves the entry of the key's current put. So check the
    // key's mark, the row that records up to which revision it was purged.
    keep::RowCursor marks = kept->NewCursor();
    ASSIGN_OR_RETURN(const keep::Floor mark, keep::ReadMark(&marks, key));
    if (version.end.main <= mark.revision) continue;
    if (has_whole_journal) {
      ASSIGN_OR_RETURN(const auto* const listed, journal.Find(version.end));
      if (listed == nullptr) continue;
    }
    missing.push_back(version);
  }
  return missing;
}

class JournalRewriter {
 public:
  JournalRewriter(KeptView* kept, Attempt* attempt)
      : kept_(*kept), attempt_(attempt), progress_(kept->progress()) {}

  // Collects the changes of kept history that fall outside all intact blocks of
  // the journal, so that Write can list them again.
  Status FindLostEntries() {
    RETURN_IF_ERROR(ForEachBlock([&](const auto& block) {
      listed_.push_back(
          {block.items().front().id, After(block.items().back().id)});
      return Status::Ok();
    }));
    RETURN_IF_ERROR(ForEachBlockOfVersions(
        kept_.view(), std::bind_front(&JournalRewriter::AddVersions, this)));
    RETURN_IF_ERROR(AddCurrentPuts());
    return AddMissingPuts();
  }

  Status Write() {
    RETURN_IF_ERROR(DropLoneSummaries());
    RETURN_IF_ERROR(
        ForEachBlock(std::bind_front(&JournalRewriter::RewriteBlock, this)));
    return Edit([this](keep::Editor& editor) {
      // The journal's statistics (`epochs`) already count these entries, so
      // they are restored after the append. Clearing journal_tail makes the
      // editor write new blocks, instead of looking for the last block in its
      // outdated view.
      const std::vector<keep::Epoch> epochs = progress_.epochs;
      progress_.journal_tail = {};
      RETURN_IF_ERROR(editor.AppendToJournal(TakeLostBefore(kNoEnd)));
      progress_.epochs = epochs;
      progress_.journal_tail = std::max(progress_.journal_tail, tail_);
      return Status::Ok();
    });
  }

 private:
  using JournalBlock = keep::Block<keep::JournalEntry>;

  static engine::ChangeId After(engine::ChangeId id) {
    return {id.main, id.sub + 1};
  }

  Status Edit(const std::function<Status(keep::Editor&)>& edit) {
    return CommitEdit(kept_, kept_.view(), &progress_, &attempt_->draft, edit);
  }

  Status ForEachBlock(const std::function<Status(const JournalBlock&)>& visit) {
    return keep::ForEachRow(
        kept_.view(), {&keep::kJournalRow, 1},
        [&](auto key, auto value) -> StatusOr<bool> {
          RETURN_IF_ERROR(ShowProgress(attempt_->options, {"copying"}));
          JournalBlock block;
          RETURN_IF_ERROR(block.Load(key, value));
          RETURN_IF_ERROR(visit(block));
          return true;
        });
  }

  bool IsLost(std::string_view key, engine::ChangeId id) const {
    return id.main <= progress_.saved && !Overlaps(listed_, id, id) &&
           id.main > kept_.FloorOf(key);
  }

  // Rebuilds the journal's entry for one change, if that entry is lost. The new
  // entry does not say whether the change was the last of its revision, because
  // only the lost block recorded that.
  void Add(std::string_view key, engine::ChangeId id,
           const engine::Stamp& stamp, Revision created) {
    if (!IsLost(key, id)) return;
    lost_.try_emplace(id, keep::JournalEntry{.id = id,
                                             .micros = stamp.micros,
                                             .key = lost_keys_.Copy(key),
                                             .writer = keep::WriterHash::Of(
                                                 stamp.by, stamp.user),
                                             .created = created});
  }

  StatusOr<bool> AddVersions(std::string_view key, std::string_view value) {
    RETURN_IF_ERROR(ShowProgress(attempt_->options, {"copying"}));
    keep::Block<keep::Version> block;
    RETURN_IF_ERROR(block.Load(key, value));
    for (const keep::Version& version : block.items()) {
      const KeyValue& kv = version.kv;
      if (version.begin != version.end)
        Add(kv.key, version.begin, version.stamp, keep::kNever);
      if (version.deleted) {
        Add(kv.key, version.end, version.delete_stamp, kv.create_revision);
      } else if (IsLost(kv.key, version.end) && !lost_.contains(version.end) &&
                 !kept_.HasLoss(kv.key, version.end.main)) {
        // A version that was not deleted was ended by a put. That is not
        // inferred where the key's history is already known to be lost, because
        // a version's end is only a guess there.
        successors_.emplace(version.end, kv.key);
      }
    }
    return true;
  }

  Status AddPutWithItsTime(std::string_view key, engine::ChangeId id) {
    if (id.main < times_.base() || id.main >= times_.end())
      RETURN_IF_ERROR(ReadTimeBlock(kept_.view(), id.main, &times_));
    Add(key, id, times_[id.main], keep::kNever);
    return Status::Ok();
  }

  // Adds journal entries for the puts that are known only because they ended a
  // kept version. With such an entry, FindLostVersions can report the put's own
  // version as lost.
  Status AddMissingPuts() {
    for (const auto& [id, key] : successors_)
      RETURN_IF_ERROR(AddPutWithItsTime(key, id));
    return Status::Ok();
  }

  Status AddCurrentPuts() {
    const auto row = kept_.view().NewIterator(engine::Table::kKey);
    for (row->Seek(""); row->Valid(); row->Next()) {
      engine::ChangeId id;
      bool tombstone = false;
      std::string_view key;
      if (!engine::ParseRevisionKey(row->key(), &id, &tombstone) ||
          id.main > progress_.saved)
        break;
      if (tombstone || !engine::DecodeKey(row->value(), &key) || key.empty() ||
          !IsLost(key, id))
        continue;
      RETURN_IF_ERROR(AddPutWithItsTime(key, id));
    }
    return row->status();
  }

  std::vector<keep::JournalEntry> TakeLostBefore(engine::ChangeId end) {
    std::vector<keep::JournalEntry> entries;
    for (; !lost_.empty() && lost_.begin()->first < end;
         lost_.erase(lost_.begin()))
      entries.push_back(lost_.begin()->second);
    return entries;
  }

  // Whether the row of `kind` that belongs to `row_key` exists. A journal block
  // and its summary row have the same key, apart from the first byte.
  StatusOr<bool> HasTwin(std::string_view row_key, char kind) const {
    ASSIGN_OR_RETURN(const auto twin,
                     kept_.view().Get(engine::Table::kKept,
                                      kind + std::string(row_key.substr(1))));
    return twin.has_value();
  }

  Status DropLoneSummaries() {
    return keep::ForEachRow(
        kept_.view(), {&keep::kSummaryRow, 1},
        [this](auto key, auto /*value*/) -> StatusOr<bool> {
          ASSIGN_OR_RETURN(const bool has_block,
                           HasTwin(key, keep::kJournalRow));
          if (!has_block)
            RETURN_IF_ERROR(attempt_->draft.Erase(engine::Table::kKept, key));
          return true;
        });
  }

  // Rewrites one block of the journal if it must change: it takes in the
  // rebuilt entries that precede it, and drops those after Progress::saved.
  // Replacing a block also writes its summary row.
  Status RewriteBlock(const JournalBlock& block) {
    std::vector<keep::JournalEntry> entries =
        TakeLostBefore(block.items().front().id);
    const bool grows = !entries.empty();
    for (const keep::JournalEntry& entry : block.items()) {
      if (entry.id.main <= progress_.saved) entries.push_back(entry);
    }
    if (!entries.empty()) tail_ = entries.back().id;
    ASSIGN_OR_RETURN(const bool has_summary,
                     HasTwin(block.key(), keep::kSummaryRow));
    if (!grows && has_summary && entries.size() == block.items().size())
      return Status::Ok();
    return Edit(
        [&](keep::Editor& editor) { return editor.Replace(block, entries); });
  }

  KeptView& kept_;
  Attempt* const attempt_;
  keep::Progress progress_;
  // The ranges that intact journal blocks cover, each from the block's first
  // entry to its last.
  ChangeRanges listed_;
  std::map<engine::ChangeId, keep::JournalEntry> lost_;
  engine::Arena lost_keys_;
  std::map<engine::ChangeId, std::string>
      successors_;  // puts that ended a version
  engine::TimeBlock times_;
  engine::ChangeId tail_;  // the last entry of the blocks so far
};

}  // namespace

Status DropUnsavedVersions(Draft* draft) {
  ASSIGN_OR_RETURN(const auto kept, KeptView::Open(draft));
  keep::Progress progress = kept->progress();
  const auto drop = [&](auto key, auto value) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const auto row,
                     keep::DecodeRow<keep::VersionsRow>(key, value));
    if (row.died <= progress.saved) return true;
    keep::Block<keep::Version> block;
    RETURN_IF_ERROR(block.Load(key, value));
    std::vector<keep::Version> saved = block.items();
    const auto is_unsaved = [&](const keep::Version& version) {
      return version.end.main > progress.saved;
    };
    if (std::erase_if(saved, is_unsaved) == 0) return true;
    RETURN_IF_ERROR(CommitEdit(
        *kept, kept->view(), &progress, draft,
        [&](keep::Editor& editor) { return editor.Replace(block, saved); }));
    return true;
  };
  return ForEachBlockOfVersions(kept->view(), drop);
}

Status AddSpareVersions(const FoundRows& blocks, bool has_whole_journal,
                        Attempt* attempt) {
  Draft* const draft = &attempt->draft;
  ASSIGN_OR_RETURN(const auto kept, KeptView::Open(draft));
  keep::Progress progress = kept->progress();
  RepairProgress now = {"copying", 0, blocks.size()};
  for (const auto& [key, value] : blocks) {
    RETURN_IF_ERROR(ShowProgress(attempt->options, now));
    ++now.done;
    keep::Block<keep::Version> block;
    if (Status loaded = block.Load(key, value); !loaded.ok()) {
      if (IsDamage(loaded)) continue;
      return loaded;
    }
    // Commit and take a new view for each block, so that versions which earlier
    // blocks have added are not added twice.
    ASSIGN_OR_RETURN(const auto view, draft->Commit());
    keep::BlockCache no_cache;
    keep::VersionReader stored({view.get(), &no_cache, nullptr}, progress.runs);
    ASSIGN_OR_RETURN(
        const auto missing,
        MissingVersions(block, has_whole_journal, kept.get(), &stored));
    if (missing.empty()) continue;
    RETURN_IF_ERROR(
        CommitEdit(*kept, *view, &progress, draft, [&](keep::Editor& editor) {
          for (const keep::Version& version : missing)
            RETURN_IF_ERROR(editor.AddVersion(keep::kBaseRun, version));
          return Status::Ok();
        }));
  }
  return Status::Ok();
}

Status RewriteJournal(bool restores_entries, Attempt* attempt) {
  ASSIGN_OR_RETURN(const auto kept, KeptView::Open(&attempt->draft));
  JournalRewriter rewriter(kept.get(), attempt);
  if (restores_entries) RETURN_IF_ERROR(rewriter.FindLostEntries());
  return rewriter.Write();
}

}  // namespace strata::node::repair
