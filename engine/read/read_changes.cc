#include "engine/read/read_changes.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/format.h"
#include "engine/arena.h"
#include "engine/errors.h"
#include "engine/index/read_probe.h"
#include "engine/key_value.h"
#include "engine/read/selection.h"
#include "engine/read/stamps.h"

// Changes that are not in the backend yet are in the memtables, which are
// already in revision order.
namespace strata::engine {
namespace {

// How much a reader of changes has got.
struct ChangeSize {
  uint64_t changes = 0;
  uint64_t bytes = 0;

  void Add(std::string_view value) {
    ProbeRead();
    ++changes;
    bytes += value.size();
  }
  bool Reaches(const ChangeRequest& request) const {
    return changes >= request.max_changes || bytes >= request.max_bytes;
  }
};

// A ChangeList's pin, where values of the backend had to be copied.
struct CopiedChanges {
  std::shared_ptr<const void> state;
  Arena values;
};

// Memory that stays as long as the list does.
Arena* AddArena(ChangeList* list) {
  auto copied = std::make_shared<CopiedChanges>();
  copied->state = std::exchange(list->pin, copied);
  return &copied->values;
}

// Reads the backend's changes before `end`; most revisions may be compacted.
Status ReadStored(const ChangeRequest& request, const View& view, Revision end,
                  ChangeSize* size, ChangeList* list) {
  auto iterator = view.NewIterator(Table::kKey);
  Arena* const copies = iterator->stays() ? nullptr : AddArena(list);
  const Revision from = std::max(request.from, Revision(0));
  Revision last;
  uint32_t count = 0;  // of its changes
  const ChangeId first = {from, request.from_sub};
  list->next_sub = 0;
  for (iterator->Seek(RevisionKey(first, /*tombstone=*/false).view());
       iterator->Valid(); iterator->Next()) {
    Change change;
    if (!ParseRevisionKey(iterator->key(), &change.id, &change.tombstone)) {
      return DataLossError(
          Format("the key table has a key that is not a revision: {}",
                 Printable(iterator->key())));
    }
    const Revision main = change.id.main;
    if (main >= end) break;
    if (main == last ? count == request.max_of_revision
                     : size->Reaches(request)) {
      list->next = main;
      list->next_sub = main == last ? change.id.sub : 0;
      return Status::Ok();
    }
    count = main == last ? count + 1 : 1;
    last = main;
    change.kv = iterator->value();
    RETURN_IF_ERROR(DecodeKeyValue(change.kv).status());
    size->Add(change.kv);
    if (request.wanted && !request.wanted(change)) continue;
    if (copies != nullptr) change.kv = copies->Copy(change.kv);
    list->changes.push_back(change);
  }
  list->next = std::max(end, request.from);
  return iterator->status();
}

// Continues `list` with the memtables' changes before `end`.
Status ReadRecent(const ChangeRequest& request, const ReadState& state,
                  Revision end, ChangeSize* size, ChangeList* list) {
  Arena* copies = nullptr;
  for (; list->next < end && !size->Reaches(request); ++list->next) {
    Memtable::Cursor change(state.MemtableOf(list->next),
                            {list->next, std::exchange(list->next_sub, 0)},
                            list->next + 1);
    for (uint32_t count = 0;; ++count) {
      ASSIGN_OR_RETURN(const bool valid, change.Next());
      if (!valid) break;
      if (count == request.max_of_revision) {
        list->next_sub = change.id().sub;
        return Status::Ok();
      }
      Change found = {change.id(), change.tombstone(), change.row()};
      size->Add(found.kv);
      if (request.wanted && !request.wanted(found)) continue;
      if (!change.stays()) {
        if (copies == nullptr) copies = AddArena(list);
        found.kv = copies->Copy(found.kv);
      }
      list->changes.push_back(found);
    }
  }
  return Status::Ok();
}

}  // namespace

StatusOr<ChangeList> ReadChanges(const Keyspace& keyspace,
                                 const ChangeRequest& request) {
  std::shared_ptr<const ReadState> state;
  Revision end;
  {
    const ReaderLock lock(&keyspace.lock);
    if (!request.held && request.from < keyspace.compacted) {
      return errors::Compacted();
    }
    state = keyspace.state.Share();
    end = std::min(request.end, keyspace.revision() + 1);
  }
  ChangeList list;
  ChangeSize size;
  list.next = request.from;
  list.next_sub = request.from_sub;
  list.pin = state;
  const Revision in_memory = state->first_in_memtables();
  if (list.next < in_memory) {
    RETURN_IF_ERROR(ReadStored(request, *state->view, std::min(end, in_memory),
                               &size, &list));
  }
  if (list.next >= in_memory) {
    RETURN_IF_ERROR(ReadRecent(request, *state, end, &size, &list));
  }
  if (!request.unstamped) RETURN_IF_ERROR(AddStamps(*state, &list));
  return list;
}

StatusOr<std::optional<std::string>> ReadBefore(const Keyspace& keyspace,
                                                std::string_view key,
                                                Revision revision, bool held) {
  std::shared_ptr<const ReadState> state;
  std::optional<KeyState> found;
  {
    const ReaderLock lock(&keyspace.lock);
    if (!held && revision - 1 < keyspace.compacted) return errors::Compacted();
    ASSIGN_OR_RETURN(found, keyspace.index.Get(key, revision - 1));
    if (!found.has_value()) return std::optional<std::string>();
    state = keyspace.state.Share();
  }
  state = ForOneRange(std::move(state));
  ASSIGN_OR_RETURN(const std::string_view value, state->Value(*found));
  return std::optional<std::string>(value);
}

StatusOr<std::vector<KeyChange>> ReadKeyChanges(const Keyspace& keyspace,
                                                std::string_view key,
                                                Revision at, size_t max) {
  std::vector<KeyChange> changes;
  const ReaderLock lock(&keyspace.lock);
  // The index may be ahead of what readers see.
  at = std::min(at, keyspace.revision());
  // It may still have what a compaction has made unreadable.
  ASSIGN_OR_RETURN(const auto kept,
                   keyspace.index.Get(key, keyspace.compacted));
  const Revision oldest = kept ? kept->id.main : keyspace.compacted;
  RecordBuffer buffer;
  KeyRecord record;
  while (changes.size() < max) {
    ASSIGN_OR_RETURN(const bool found,
                     keyspace.index.Find(key, EndOf(at), &buffer, &record));
    if (!found) break;
    for (uint64_t i = record.older + 1; i-- > 0 && changes.size() < max;) {
      ASSIGN_OR_RETURN(const KeyState state, record.Change(i));
      if (state.id.main < oldest) return changes;
      if (state.id.main > at) continue;  // not the last of its revision
      changes.push_back({state.id.main, state.create_revision, state.version});
      at = state.id.main - 1;
    }
  }
  return changes;
}

}  // namespace strata::engine
