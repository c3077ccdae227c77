#ifndef STRATA_ENGINE_BTREE_ZSTD_PLAIN_VIEW_H_
#define STRATA_ENGINE_BTREE_ZSTD_PLAIN_VIEW_H_

#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/btree/state.h"
#include "engine/btree/zstd/codec.h"

namespace strata::engine::btree {

// Shows the plain rows of a compressed state. It keeps each row that Get()
// decompresses, so readers use a Fork(). Thread-safe.
class PlainView final : public View {
 public:
  // `stored` shows the rows of `state` as they are in the file, and pins it.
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

  const State& state() const { return *state_; }
  // Returns the plain form of the key table's row `key`: `stored` itself, or
  // bytes in `buffer`. Damage is DataLoss with file and offset.
  StatusOr<std::string_view> Plain(std::string_view key,
                                   std::string_view stored,
                                   std::string* buffer) const;

 private:
  StatusOr<std::optional<std::string_view>> KeepPlain(
      Table table, std::string_view key,
      std::optional<std::string_view> stored) const;

  const std::shared_ptr<const View> stored_;
  const State* const state_;
  const std::shared_ptr<const RowDecompressor> decompressor_;
  mutable Mutex mutex_;
  mutable std::forward_list<std::string> kept_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_ZSTD_PLAIN_VIEW_H_
