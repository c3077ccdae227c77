#pragma once

#include <memory>
#include <string_view>

#include "engine/history/cache_budget.h"
#include "engine/history/journal_reader.h"
#include "engine/history/version_reader.h"
#include "node/repair/draft.h"

namespace strata::node::repair {

namespace keep = engine::keep;

// Reads the kept history of the new database as of one commit
// (engine/history/format.md). It does not see later changes. Used by one
// thread, and must outlive the readers that it creates.
class KeptView {
 public:
  // Commits the draft. Returns null if the store has never had a rule or a
  // purge. REQUIRES: the table has no invalid row
  static StatusOr<std::unique_ptr<KeptView>> Open(Draft* draft);

  const engine::View& view() const { return *view_; }
  const keep::Plan& plan() const { return plan_; }
  const keep::Progress& progress() const { return progress_; }
  Revision compacted() const { return compacted_; }
  // Only the key's changes after this revision are kept.
  Revision FloorOf(std::string_view key) const {
    return plan_.policy.FloorOf(key, compacted_);
  }

  // Whether the store already knows that the key's past is unknown at `at`.
  bool HasLoss(std::string_view key, Revision at) const;

  keep::RowCursor NewCursor() { return {view_.get(), &cache_, nullptr}; }
  keep::JournalReader NewJournalReader() { return {view_.get(), NewCursor()}; }
  keep::VersionReader NewVersionReader() {
    return {NewCursor(), progress_.runs};
  }

 private:
  // The block cache uses at most a quarter of this budget.
  static constexpr uint64_t kCacheBudgetBytes = 256 << 20;

  KeptView() { cache_.ShareBudget(&budget_); }

  std::shared_ptr<const engine::View> view_;
  keep::Plan plan_;
  keep::Progress progress_;
  Revision compacted_;
  engine::CacheBudget budget_{kCacheBudgetBytes};
  keep::BlockCache cache_;
};

}  // namespace strata::node::repair
