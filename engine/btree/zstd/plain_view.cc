#include "engine/btree/zstd/plain_view.h"

#include "engine/btree/zstd/catalog.h"

namespace strata::engine::btree {
namespace {

class PlainIterator final : public View::Iterator {
 public:
  PlainIterator(const PlainView* view, std::unique_ptr<View::Iterator> stored)
      : view_(view), stored_(std::move(stored)) {}

  void SeekToFirst() override {
    stored_->SeekToFirst();
    Decode();
  }
  void Seek(std::string_view key) override {
    stored_->Seek(key);
    Decode();
  }
  void Next() override {
    stored_->Next();
    Decode();
  }
  bool Valid() const override { return value_.ok() && stored_->Valid(); }
  std::string_view key() const override { return stored_->key(); }
  std::string_view value() const override { return *value_; }
  Status status() const override {
    return value_.ok() ? stored_->status() : value_.status();
  }
  bool stays() const override { return false; }

 private:
  void Decode() {
    value_ = stored_->Valid() ? view_->Plain(key(), stored_->value(), &buffer_)
                              : std::string_view();
  }

  const PlainView* const view_;
  const std::unique_ptr<View::Iterator> stored_;
  std::string buffer_;
  StatusOr<std::string_view> value_ = std::string_view();
};

}  // namespace

StatusOr<std::optional<std::string_view>> PlainView::Get(
    Table table, std::string_view key) const {
  ASSIGN_OR_RETURN(const auto stored, stored_->Get(table, key));
  return KeepPlain(table, key, stored);
}

StatusOr<std::optional<std::string_view>> PlainView::GetUnverified(
    Table table, std::string_view key) const {
  ASSIGN_OR_RETURN(const auto stored, stored_->GetUnverified(table, key));
  return KeepPlain(table, key, stored);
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
  if (table != Table::kKey) return stored_->NewIterator(table);
  return std::make_unique<PlainIterator>(this, stored_->NewIterator(table));
}

std::shared_ptr<const View> PlainView::Fork() const {
  std::shared_ptr<const View> fork = stored_->Fork();
  if (fork == nullptr) fork = stored_;
  return std::make_shared<const PlainView>(std::move(fork), state_,
                                           decompressor_);
}

StatusOr<std::string_view> PlainView::Plain(std::string_view key,
                                            std::string_view stored,
                                            std::string* buffer) const {
  if (!IsCompressedRow(stored) || !state_->meta().compressed()) return stored;
  const Status status = decompressor_->Decompress(stored, buffer);
  if (status.ok()) return std::string_view(*buffer);
  // `stored` may be a copy. This search finds the row, or the damaged page.
  const PageSource& source = state_->verifying_source();
  ASSIGN_OR_RETURN(const std::optional<Item> item,
                   Find(source, state_->table(Table::kKey), key));
  if (!item) return status.WithContext(source.path());
  return ErrorAt(source, item->value, status);
}

StatusOr<std::optional<std::string_view>> PlainView::KeepPlain(
    Table table, std::string_view key,
    std::optional<std::string_view> stored) const {
  if (table != Table::kKey || !stored || !IsCompressedRow(*stored)) {
    return stored;
  }
  std::forward_list<std::string> buffer(1);
  ASSIGN_OR_RETURN(const auto plain, Plain(key, *stored, &buffer.front()));
  const MutexLock lock(&mutex_);
  kept_.splice_after(kept_.before_begin(), buffer);
  return std::optional(plain);
}

}  // namespace strata::engine::btree
