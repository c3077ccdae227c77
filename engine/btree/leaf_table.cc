#include "engine/btree/leaf_table.h"

#include <bit>
#include <utility>

namespace strata::engine::btree {

// Descends one level at a time, and requests the level's pages together.
std::unique_ptr<LeafTable> LeafTable::Build(const PageSource& source,
                                            const Bucket& bucket,
                                            const Mapping& mapping) {
  if (bucket.root == 0 || source.high_water().value() > UINT32_MAX)
    return nullptr;
  auto table = std::make_unique<LeafTable>();
  table->leaves_ = {{0, 0, static_cast<uint32_t>(bucket.root)}};
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    const PageId first(table->leaves_.front().page);
    if (source.CheckExtent(first) != nullptr) return nullptr;
    if (source.header(first).flags == kLeafPage) {
      if (depth == 0) return nullptr;
      table->Index();
      return table;
    }
    const std::vector<Leaf> branches = std::exchange(table->leaves_, {});
    for (const Leaf& branch : branches) {
      mapping.Prefetch(uint64_t{branch.page} * source.page_size(),
                       source.page_size());
    }
    table->leaves_.reserve(
        std::min<uint64_t>(branches.size() * source.page_size() /
                               (kElementBytes + RevisionKey::kBytes),
                           source.high_water().value()));
    for (const Leaf& branch : branches) {
      const StatusOr<Page> page = source.Read(PageId(branch.page));
      if (!page.ok() || !table->AddLeavesOf(*page, source.high_water()))
        return nullptr;
    }
  }
  return nullptr;
}

bool LeafTable::AddLeavesOf(const Page& branch, PageId end) {
  if (branch.is_leaf() || branch.count() == 0 || leaves_.size() > end.value())
    return false;
  for (int i = 0; i < branch.count(); ++i) {
    Item item;
    ChangeId id;
    bool tombstone = false;
    if (!branch.Get(i, &item) || item.child == PageId(0) || item.child >= end ||
        !ParseRevisionKey(item.key, &id, &tombstone)) {
      return false;
    }
    if (leaves_.empty()) first_ = id.main;
    if (id.main < first_ || id.main - first_ >= INT32_MAX) return false;
    leaves_.push_back({static_cast<uint32_t>(id.main - first_), id.sub,
                       static_cast<uint32_t>(item.child.value())});
  }
  return true;
}

void LeafTable::Index() {
  constexpr uint64_t kLeavesPerSpan = 4;  // at least, on average
  const uint64_t last = leaves_.back().main + 1;
  shift_ =
      static_cast<int>(std::bit_width(last * kLeavesPerSpan / leaves_.size()));
  starts_.resize((last >> shift_) + 2);
  uint32_t leaf = 0;
  for (uint64_t span = 0; span < starts_.size(); ++span) {
    while (leaf + 1 < leaves_.size() && leaves_[leaf + 1].main < span << shift_)
      ++leaf;
    starts_[span] = leaf;
  }
}

void LazyLeafTable::CountSearches(uint64_t count, const PageSource& source,
                                  const Bucket& bucket,
                                  const Mapping& mapping) {
  const uint64_t pages = source.high_water().value();
  const uint64_t due = pages / kPagesPerSearch;
  if (pages > kMaxPages || searches_.load(std::memory_order_relaxed) > due)
    return;
  const uint64_t before = searches_.fetch_add(count, std::memory_order_relaxed);
  if (before > due || before + count <= due) return;
  table_ = LeafTable::Build(source, bucket, mapping);
  ready_.store(table_.get(), std::memory_order_release);
}

}  // namespace strata::engine::btree
