#include "node/repair/kept_puts.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "node/repair/kept_view.h"
#include "node/repair/logged_puts.h"

namespace strata::node::repair {
namespace {

// Makes sure that the key table has a row for a put that the journal lists.
Status RestoreListedPut(const engine::View& view, std::string_view key,
                        engine::ChangeId put, CopiedKeys* keys, Draft* draft) {
  const engine::RevisionKey row_key(put, /*tombstone=*/false);
  ASSIGN_OR_RETURN(const auto stored,
                   view.Get(engine::Table::kKey, row_key.view()));
  if (stored) return Status::Ok();
  // If all rows of the last revision were lost, a placeholder tombstone stands
  // for that revision, and may have this put's ID. Remove it.
  RETURN_IF_ERROR(
      draft->Erase(engine::Table::kKey,
                   engine::RevisionKey(put, /*tombstone=*/true).view()));
  // CopyLastPuts may have restored this put from the log under a made-up
  // sub-revision. If so, move that row to its true ID.
  const auto row = view.NewIterator(engine::Table::kKey);
  for (row->Seek(engine::RevisionKey({put.main, kFirstUnknownSub},
                                     /*tombstone=*/false)
                     .view());
       row->Valid() && ChangeAt(row->key(), kNoEnd).main == put.main;
       row->Next()) {
    if (std::string_view logged;
        !engine::DecodeKey(row->value(), &logged) || logged != key)
      continue;
    RETURN_IF_ERROR(draft->Erase(engine::Table::kKey, row->key()));
    return draft->Put(engine::Table::kKey, row_key.view(), row->value());
  }
  RETURN_IF_ERROR(row->status());
  keys->has_lost_values = true;
  return draft->Put(engine::Table::kKey, row_key.view(),
                    engine::EncodeKeyValue({.key = key,
                                            .create_revision = put.main,
                                            .mod_revision = put.main,
                                            .version = 1,
                                            .value = kLostValue}));
}

// Whether the journal has every later change of the entry's key, up to
// Progress::saved.
bool ListsAllAfter(const KeptView& kept, const keep::JournalEntry& entry) {
  return entry.id.main > kept.FloorOf(entry.key) &&
         std::ranges::none_of(kept.progress().losses, [&](const auto& loss) {
           return loss.keys.Contains(entry.key) &&
                  entry.id.main < loss.until.revision;
         });
}

Status FillHolesFromJournal(KeptView* kept, CopiedKeys* keys, Draft* draft) {
  if (keys->holes.empty()) return Status::Ok();
  const Revision after =
      std::max(kept->progress().gap.revision, keys->holes[0].begin.main - 1);
  std::map<std::string, engine::ChangeId, std::less<>> last_puts;
  keep::JournalReader journal = kept->NewJournalReader();
  RETURN_IF_ERROR(journal.ForEach(after, [&](const keep::JournalEntry& entry) {
    if (const auto at = last_puts.find(entry.key); at != last_puts.end())
      last_puts.erase(at);
    const bool is_put = entry.created == keep::kNever;
    if (is_put && Overlaps(keys->holes, entry.id, entry.id) &&
        ListsAllAfter(*kept, entry))
      last_puts.emplace(entry.key, entry.id);
    return true;
  }));
  for (const auto& [key, put] : last_puts)
    RETURN_IF_ERROR(RestoreListedPut(kept->view(), key, put, keys, draft));
  return Status::Ok();
}

// Removes the puts from the key table that kept history shows to be replaced.
//
// For example, k was put at 5 and 7, deleted at 8, compacted, and put at 20.
// Kept history has the versions 5-7 and 7-8. If the put at 5 comes back from a
// free page, the key table says that k had that value from 5 to 20, and the
// next compaction would save such a version over the true ones. The same
// happens if the compaction had not yet erased that put, and the delete is
// lost. So this scans the whole table, and not only its damaged ranges.
//
// A version that ends after Progress::saved does not count. An unfinished
// compaction has copied it, and still needs its row.
Status DropSavedPuts(KeptView* kept, Draft* draft) {
  const Revision saved = kept->progress().saved;
  keep::VersionReader versions = kept->NewVersionReader();
  const auto drop = [&](std::string_view row_key,
                        std::string_view row) -> StatusOr<bool> {
    engine::ChangeId id;
    bool tombstone = false;
    if (!engine::ParseRevisionKey(row_key, &id, &tombstone) || id.main > saved)
      return false;
    std::string_view key;
    if (tombstone || !engine::DecodeKey(row, &key) ||
        kept->FloorOf(key) >= saved)
      return true;
    bool is_replaced = false;
    RETURN_IF_ERROR(versions.ForEach(key, engine::EndOf(saved),
                                     [&](const keep::Version& newest) {
                                       // Still being saved; see above.
                                       if (newest.end.main > saved) return true;
                                       is_replaced = newest.begin >= id;
                                       return false;
                                     }));
    if (is_replaced)
      RETURN_IF_ERROR(draft->Erase(engine::Table::kKey, row_key));
    return true;
  };
  return draft->Scan(engine::Table::kKey, "", drop);
}

}  // namespace

Status CorrectPutsByKeptHistory(CopiedKeys* keys, Attempt* attempt) {
  Draft* const draft = &attempt->draft;
  ASSIGN_OR_RETURN(const auto kept, KeptView::Open(draft));
  if (kept == nullptr) return Status::Ok();
  RETURN_IF_ERROR(FillHolesFromJournal(kept.get(), keys, draft));
  if (keys->gaps.empty() && !attempt->is_outdated) return Status::Ok();
  return DropSavedPuts(kept.get(), draft);
}

}  // namespace strata::node::repair
