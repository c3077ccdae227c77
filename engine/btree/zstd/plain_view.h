#pragma once

#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "engine/btree/state.h"
#include "engine/btree/zstd/codec.h"
#include "engine/btree/zstd/group.h"
#include "engine/convertible.h"
#include "engine/mapped_view.h"

namespace strata::engine::btree {

// Shows the plain rows of a compressed state. It keeps each row that Get()
// decompresses, so readers use a Fork(). Thread-safe.
class PlainView final : public MappedView, public SummedView {
 public:
  // `stored` shows the rows of `state` as they are in the file, and pins it.
  // Its mapped() is a StateView.
  PlainView(std::shared_ptr<const View> stored, const State* state,
            std::shared_ptr<const RowDecompressor> decompressor)
      : stored_(std::move(stored)),
        state_(state),
        decompressor_(std::move(decompressor)) {}

  StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const override;
  StatusOr<std::optional<std::string_view>> GetUnverified(
      Table table, std::string_view key) const override;
  void GetManyUnverified(Table table, std::span<const std::string_view> keys,
                         std::span<std::string_view> values) const override;
  void Warm(Table table, std::span<const std::string_view> keys) const override;
  std::unique_ptr<Iterator> NewIterator(Table table) const override;
  std::shared_ptr<const View> Fork() const override;
  bool decompresses() const override { return true; }
  std::string_view bytes() const override;
  void Locate(std::span<const ChangeId> puts,
              std::span<std::string_view> stored) const override;
  std::string_view Decompress(ChangeId put, std::string_view stored,
                              RowMemory* memory) const override;
  Status VisitSums(std::string_view from, const Visit& visit) const override;

  const State& state() const { return *state_; }
  const View& stored() const { return *stored_; }
  // Returns the plain form of the key table's row `key`: the bytes of `row`, or
  // bytes in `buffer`. Damage is DataLoss with file and offset.
  StatusOr<std::string_view> Plain(std::string_view key, const StoredRow& row,
                                   std::string* buffer) const;
  // Adds the file and the offset of the element that has the row `key`.
  Status ErrorOfRow(std::string_view key, const Status& error) const;

 private:
  bool IsCompressed(Table table) const {
    return table == Table::kKey && state_->meta().compressed();
  }
  StatusOr<std::optional<std::string_view>> GetRow(const PageSource& source,
                                                   std::string_view key) const;
  StatusOr<std::optional<std::string_view>> KeepPlain(std::string_view key,
                                                      StoredRow row) const;

  const std::shared_ptr<const View> stored_;
  const State* const state_;
  const std::shared_ptr<const RowDecompressor> decompressor_;
  mutable Mutex mutex_;
  mutable std::forward_list<std::string> kept_ GUARDED_BY(mutex_);
};

// Walks the rows of a view's key table without decompressing them. Otherwise
// like a View::Iterator whose bytes do not stay.
class RowCursor {
 public:
  explicit RowCursor(const PlainView* view);

  void Seek(std::string_view key);
  bool Valid() const { return rows_.Valid(); }
  void Next();
  std::string_view key() const { return rows_.key(); }
  const StoredRow& row() const { return rows_.row(); }
  // Whether the row is an element of its own, as in etcd's format.
  bool is_plain() const { return !IsCompressedElement(element_->value()); }
  const Status& status() const { return status_; }

 private:
  void OpenElement();

  const PlainView* const view_;
  const std::unique_ptr<View::Iterator> element_;
  ElementRows rows_;
  Status status_;
};

}  // namespace strata::engine::btree
