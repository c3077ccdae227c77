#include "engine/btree/zstd/plain_view.h"

#include <functional>

#include "base/crc32c.h"
#include "base/posix/mapping_faults.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/walk.h"

namespace strata::engine::btree {
namespace {

class PlainIterator final : public View::Iterator {
 public:
  explicit PlainIterator(const PlainView* view) : view_(view), rows_(view) {}

  void SeekToFirst() override { Seek({}); }
  void Seek(std::string_view key) override {
    rows_.Seek(key);
    Decode();
  }
  void Next() override {
    rows_.Next();
    Decode();
  }
  bool Valid() const override { return value_.ok() && rows_.Valid(); }
  std::string_view key() const override { return rows_.key(); }
  std::string_view value() const override { return *value_; }
  Status status() const override {
    return value_.ok() ? rows_.status() : value_.status();
  }
  bool stays() const override { return false; }

 private:
  void Decode() {
    value_ = rows_.Valid() ? view_->Plain(key(), rows_.row(), &buffer_)
                           : std::string_view();
  }

  const PlainView* const view_;
  RowCursor rows_;
  std::string buffer_;
  StatusOr<std::string_view> value_ = std::string_view();
};

}  // namespace

StatusOr<std::optional<std::string_view>> PlainView::Get(
    Table table, std::string_view key) const {
  if (!IsCompressed(table)) return stored_->Get(table, key);
  return GetRow(state_->verifying_source(), key);
}

StatusOr<std::optional<std::string_view>> PlainView::GetUnverified(
    Table table, std::string_view key) const {
  if (!IsCompressed(table)) return stored_->GetUnverified(table, key);
  ChangeId id;
  std::string_view group;
  if (bool tombstone = false; ParseRevisionKey(key, &id, &tombstone)) {
    static_cast<const StateView*>(stored_->mapped())
        ->Search({&id, 1}, {&group, 1}, /*may_build=*/false);
  }
  if (!group.empty() && IsReadable(&group.back()) && IsGroup(group)) {
    ElementRows rows = ElementRows::OfGroup(group);
    rows.Seek(key);
    if (rows.Valid() && rows.key() == key) return KeepPlain(key, rows.row());
  }
  return GetRow(state_->source(), key);
}

// Decompresses nothing, because the caller may not need all of the rows.
void PlainView::GetManyUnverified(
    Table table, std::span<const std::string_view> keys,
    std::span<std::string_view> /*values*/) const {
  Warm(table, keys);
}

void PlainView::Warm(Table table,
                     std::span<const std::string_view> keys) const {
  stored_->Warm(table, keys);
}

std::unique_ptr<View::Iterator> PlainView::NewIterator(Table table) const {
  if (!IsCompressed(table)) return stored_->NewIterator(table);
  return std::make_unique<PlainIterator>(this);
}

std::shared_ptr<const View> PlainView::Fork() const {
  std::shared_ptr<const View> fork = stored_->Fork();
  if (fork == nullptr) fork = stored_;
  return std::make_shared<const PlainView>(std::move(fork), state_,
                                           decompressor_);
}

std::string_view PlainView::bytes() const { return stored_->mapped()->bytes(); }

void PlainView::Locate(std::span<const ChangeId> puts,
                       std::span<std::string_view> stored) const {
  stored_->mapped()->Locate(puts, stored);
}

std::string_view PlainView::Decompress(ChangeId put, std::string_view stored,
                                       RowMemory* memory) const {
  std::optional<StoredRow> row;
  const auto find = [&] {
    row = ElementRows::FindUnverified(
        stored, {static_cast<uint64_t>(put.main.value()), put.sub});
  };
  if (!TryAccess(std::cref(find)) || !row) return {};
  const size_t size = row->plain_bytes();
  char* const plain = memory->Allocate(size);
  if (!decompressor_->DecompressTo(*row, plain).ok()) return {};
  return {plain, size};
}

Status PlainView::VisitSums(std::string_view from, const Visit& visit) const {
  RowCursor rows(this);
  std::string buffer;
  for (rows.Seek(from); rows.Valid(); rows.Next()) {
    const StoredRow& row = rows.row();
    RowSum sum{.key = rows.key(), .bytes = row.plain_bytes()};
    if (row.plain_crc) {
      sum.crc = *row.plain_crc;
      sum.touched_bytes = row.bytes.size();
    } else {
      ASSIGN_OR_RETURN(const auto plain, Plain(rows.key(), row, &buffer));
      sum.crc = crc32c::Value(plain);
      sum.touched_bytes = plain.size();
    }
    if (!visit(sum)) break;
  }
  return rows.status();
}

StatusOr<std::string_view> PlainView::Plain(std::string_view key,
                                            const StoredRow& row,
                                            std::string* buffer) const {
  StatusOr<std::string_view> plain = decompressor_->Decompress(row, buffer);
  if (!plain.ok()) return ErrorOfRow(key, plain.status());
  return plain;
}

// The caller's bytes may be a copy. This search finds the element in the file,
// or the damaged page.
Status PlainView::ErrorOfRow(std::string_view key, const Status& error) const {
  const PageSource& source = state_->verifying_source();
  ASSIGN_OR_RETURN(const std::optional<Item> item,
                   FindFloor(source, state_->table(Table::kKey), key));
  if (!item) return error.WithContext(source.path());
  return ErrorAt(source, item->value, error);
}

StatusOr<std::optional<std::string_view>> PlainView::GetRow(
    const PageSource& source, std::string_view key) const {
  constexpr std::optional<std::string_view> kMissing;
  ASSIGN_OR_RETURN(const std::optional<Item> item,
                   FindFloor(source, state_->table(Table::kKey), key));
  if (!item) return kMissing;
  ElementRows rows(item->key, item->value);
  rows.Seek(key);
  if (!rows.Valid() || rows.key() != key) {
    if (!rows.status().ok()) return ErrorOfRow(key, rows.status());
    return kMissing;
  }
  return KeepPlain(key, rows.row());
}

StatusOr<std::optional<std::string_view>> PlainView::KeepPlain(
    std::string_view key, StoredRow row) const {
  std::forward_list<std::string> buffer(1);
  if (row.codec == RowCodec::kNone) {
    // Another program may overwrite a file whose view copies its values.
    if (stored_->mapped() == stored_.get()) return std::optional(row.bytes);
    row.bytes = buffer.front().assign(row.bytes);
  }
  ASSIGN_OR_RETURN(const auto plain, Plain(key, row, &buffer.front()));
  const MutexLock lock(&mutex_);
  kept_.splice_after(kept_.before_begin(), buffer);
  return std::optional(plain);
}

RowCursor::RowCursor(const PlainView* view)
    : view_(view), element_(view->stored().NewIterator(Table::kKey)) {}

void RowCursor::Seek(std::string_view key) {
  const State& state = view_->state();
  const auto floor =
      FindFloor(state.verifying_source(), state.table(Table::kKey), key);
  rows_ = {};
  status_ = floor.status();
  if (!floor.ok()) return;
  element_->Seek(floor->has_value() ? (*floor)->key : key);
  OpenElement();
  while (Valid() && KeyLess(rows_.key(), key)) Next();
}

void RowCursor::Next() {
  rows_.Next();
  if (rows_.Valid()) return;
  if (!rows_.status().ok()) {
    status_ = view_->ErrorOfRow(element_->key(), rows_.status());
    return;
  }
  element_->Next();
  OpenElement();
}

void RowCursor::OpenElement() {
  if (!element_->Valid()) {
    status_ = element_->status();
    return;
  }
  rows_ = ElementRows(element_->key(), element_->value(),
                      view_->state().meta().compressed());
  if (!rows_.Valid()) {
    status_ = view_->ErrorOfRow(element_->key(), rows_.status());
  }
}

}  // namespace strata::engine::btree
