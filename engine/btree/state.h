#pragma once

#include <array>
#include <atomic>
#include <memory>

#include "base/env.h"
#include "engine/btree/cursor.h"
#include "engine/btree/leaf_table.h"
#include "engine/btree/page/meta.h"
#include "engine/mapped_view.h"

namespace strata::engine::btree {

// The file after one commit: immutable but for the count of views that pin it,
// and its LeafTable.
// While it is pinned its pages are not written again. Thread-safe.
class State {
 public:
  // Finds the ten tables; DataLoss if the bucket of buckets is damaged.
  // `source` points into `mapping` and `notes`.
  static StatusOr<std::unique_ptr<State>> Make(
      const PageSource& source, const Meta& meta, const Mark& mark,
      std::shared_ptr<const Mapping> mapping,
      std::shared_ptr<const PageNotes> notes);

  const Meta& meta() const { return meta_; }
  // As it is in the file if every page has a checksum.
  const Mark& mark() const { return mark_; }
  TxId id() const { return TxId(meta_.tx); }
  // Verifies a page at its first use only; the other source, at each use.
  const PageSource& source() const { return source_; }
  const PageSource& verifying_source() const { return verifying_source_; }
  const Mapping& mapping() const { return *mapping_; }
  const Bucket& table(Table table) const {
    return tables_[static_cast<int>(table)];
  }
  LazyLeafTable* leaves() { return &leaves_; }

  // DataLoss unless the file has this state's version of the root page.
  Status CheckRoot() const {
    return Follow(verifying_source_, RootOf(meta_, mark_)).status();
  }

  void Pin() { pins_.fetch_add(1, std::memory_order_relaxed); }
  // Orders the view's reads before any rewrite of the pages.
  void Unpin() { pins_.fetch_sub(1, std::memory_order_release); }
  bool pinned() const { return pins_.load(std::memory_order_acquire) > 0; }

 private:
  State(const PageSource& source, const Meta& meta, const Mark& mark,
        std::shared_ptr<const Mapping> mapping,
        std::shared_ptr<const PageNotes> notes)
      : source_(source),
        verifying_source_(source.CheckedAgain()),
        meta_(meta),
        mark_(mark),
        mapping_(std::move(mapping)),
        notes_(std::move(notes)) {}

  const PageSource source_;
  const PageSource verifying_source_;
  const Meta meta_;
  const Mark mark_;
  // The memory that source_ points to. Shared with other states, until the file
  // is remapped or has grown.
  const std::shared_ptr<const Mapping> mapping_;
  const std::shared_ptr<const PageNotes> notes_;
  std::array<Bucket, kTableCount> tables_;
  std::atomic<int64_t> pins_ = 0;
  LazyLeafTable leaves_;
};

// Pins a state. See View.
class StateView : public MappedView {
 public:
  // REQUIRES: `state` is pinned for this view.
  explicit StateView(State* state) : state_(state) {}
  ~StateView() override { state_->Unpin(); }

  StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const override;
  StatusOr<std::optional<std::string_view>> GetUnverified(
      Table table, std::string_view key) const override;
  void GetManyUnverified(Table table, std::span<const std::string_view> keys,
                         std::span<std::string_view> values) const override;
  void Warm(Table table, std::span<const std::string_view> keys) const override;
  std::unique_ptr<Iterator> NewIterator(Table table) const override;
  std::string_view bytes() const override;
  void Locate(std::span<const ChangeId> puts,
              std::span<std::string_view> stored) const override;

  const State& state() const { return *state_; }

  // Locate, which builds the LeafTable only if `may_build`: on a server, the
  // delay would hit other clients too.
  void Search(std::span<const ChangeId> puts,
              std::span<std::string_view> stored, bool may_build) const;

 private:
  State* const state_;
};

}  // namespace strata::engine::btree
