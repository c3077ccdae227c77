#include "node/repair/row_decoder.h"

#include <map>
#include <utility>

#include "base/crc32c.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/dictionary_files.h"
#include "node/repair/row_checker.h"

namespace strata::node::repair {
namespace {

using DictionaryBytes = std::map<btree::DictionaryId, std::string>;

// The wrong dictionary would give wrong values without an error. So if two
// different dictionaries have the same ID, neither is used.
void AddDictionary(const btree::Item& row, DictionaryBytes* all) {
  const auto stored = btree::StoredDictionary::Parse(row.key, row.value);
  if (!stored) return;
  std::string& bytes =
      all->try_emplace(stored->id, stored->bytes).first->second;
  if (bytes != stored->bytes) bytes.clear();
}

bool IsPlausible(const Row& row) {
  constexpr Revision kHighest(INT64_MAX - 2);
  // Reject a row that FaultOfChange rejects, because the repaired store must
  // pass that same check at the end.
  return row.id.main > Revision() && row.id.main < kHighest &&
         !FaultOfChange(row.id, row.tombstone, row.bytes);
}

}  // namespace

Status RowDecoder::Load(const Attempt& attempt) {
  const DamagedFile& file = attempt.file;
  const FoundPages& found = attempt.found;
  DictionaryBytes own;
  const auto add = [&own](const btree::Item& row) {
    AddDictionary(row, &own);
    return Status::Ok();
  };
  RETURN_IF_ERROR(file.Walk(attempt.state.BucketOf(btree::kDictionaryBucket),
                            "checking", add)
                      .status());
  DictionaryBytes others;
  for (const btree::PageId id : found.dictionary_leaves) {
    const StatusOr<btree::Page> leaf = file.Read({id});
    for (int i = 0; leaf.ok() && i < leaf->count(); ++i)
      AddDictionary(ItemAt(*leaf, i), &others);
  }
  own.merge(others);
  DictionaryBytes copies =
      btree::DictionaryFiles(attempt.options.env, attempt.paths.database)
          .Read();
  // The copies of the compression dictionaries next to the index files may
  // belong to another database that was in this directory before. If one
  // contradicts a dictionary in the file, none of the copies is used.
  const bool foreign = std::ranges::any_of(own, [&copies](const auto& one) {
    return copies.contains(one.first) && copies[one.first] != one.second;
  });
  if (!foreign) own.merge(copies);
  btree::RowDecompressor::Dictionaries loaded;
  for (const auto& [id, bytes] : own) {
    auto dictionary = btree::RowDecompressor::LoadDictionary(bytes);
    if (bytes.empty() || IsDamage(dictionary.status())) continue;
    ASSIGN_OR_RETURN(loaded[id], std::move(dictionary));
  }
  decompressor_.emplace(std::move(loaded));
  for (const btree::PageId id : found.damaged_leaves) {
    const auto leaf = file.ReadUncheckedLeaf(id);
    for (int i = 0; leaf && i < leaf->count(); ++i) {
      btree::Item item;
      Row first;
      if (!leaf->Get(i, &item)) continue;
      // The damage may be in the element's key, so the change's ID is taken
      // from the value: a compressed group repeats its first key, and a plain
      // row has its revision.
      if (!btree::IsCompressedElement(item.value)) {
        if (const auto kv = engine::DecodeKeyValue(item.value); kv.ok())
          unchecked_rows_[{kv->mod_revision, crc32c::Value(item.value)}] =
              item.value;
        continue;
      }
      const auto rows = btree::ElementRows::OfGroup(item.value);
      if (engine::ParseRevisionKey(rows.Valid() ? rows.key() : item.key,
                                   &first.id, &first.tombstone))
        unchecked_.emplace(first.id, item.value);
    }
  }
  return Status::Ok();
}

std::optional<std::string_view> RowDecoder::FindInDamagedLeaves(
    engine::ChangeId put, uint32_t checksum) {
  if (const auto plain = unchecked_rows_.find({put.main, checksum});
      plain != unchecked_rows_.end())
    return plain->second;
  // The compressed group with this row is usually the last one that begins at
  // or before `put`. Free pages and damaged keys may put other groups in
  // between, so a few earlier ones are tried too.
  constexpr int kElementsTried = 8;
  const auto key =
      btree::KeyParts::Of(engine::RevisionKey(put, /*tombstone=*/false).view());
  auto at = unchecked_.upper_bound(put);
  for (int i = 0; key && i < kElementsTried && at != unchecked_.begin(); ++i) {
    const std::string_view element = (--at)->second;

    const auto stored = btree::ElementRows::FindUnverified(element, *key);
    if (!stored) continue;
    const auto row = decompressor_->Decompress(*stored, &buffer_);
    if (row.ok() && crc32c::Value(*row) == checksum) return *row;
  }
  return std::nullopt;
}

StatusOr<bool> RowDecoder::ForEachRow(
    const btree::Item& element,
    const std::function<Status(const Row&)>& visit) {
  bool all = true;
  btree::ElementRows rows(element.key, element.value);
  for (; rows.Valid(); rows.Next()) {
    const auto plain = decompressor_->Decompress(rows.row(), &buffer_);
    if (!plain.ok() && !IsDamage(plain.status())) return plain.status();
    const StatusOr<KeyValue> kv =
        plain.ok() ? engine::DecodeKeyValue(*plain) : plain.status();
    Row row;
    if (kv.ok()) row = {.bytes = *plain, .kv = *kv};
    if (kv.ok() &&
        engine::ParseRevisionKey(rows.key(), &row.id, &row.tombstone) &&
        IsPlausible(row)) {
      RETURN_IF_ERROR(visit(row));
    } else {
      all = false;
    }
  }
  return all && rows.status().ok();
}

}  // namespace strata::node::repair
