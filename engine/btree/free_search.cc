#include "engine/btree/free_search.h"

#include <utility>

#include "base/format.h"
#include "engine/btree/checker.h"
#include "engine/btree/cursor.h"

namespace strata::engine::btree {
namespace {

// A file may be damaged all over.
constexpr size_t kFaultsMax = 100;

// How many levels are below `root`, along its left edge; -1 if that is damaged.
int LevelsBelow(const PageSource& source, PageId root) {
  PageId id = root;
  for (int levels = 0; levels <= kMaxDepth; ++levels) {
    const StatusOr<Page> page = source.Read(id);
    if (!page.ok()) return -1;
    if (page->is_leaf()) return levels;
    Item first;
    if (page->count() == 0 || !page->Get(0, &first)) return -1;
    id = first.child;
  }
  return -1;
}

}  // namespace

FreeSearch::FreeSearch(const FoundMeta& found)
    : found_(found),
      reached_(found.meta.high_water, false),
      leaves_(found.meta.high_water, false) {
  CHECK(found.mark && found.mark->used_pages > 0);
  Reach(PageId(0), 2);
  Name(RootOf(found.meta, *found.mark), kNames);
}

uint64_t FreeSearch::Step(const PageSource& source, uint64_t pages) {
  uint64_t read = 0;
  while (!done_ && read < pages) {
    if (odd_) {
      Finish(source);
    } else if (!todo_.empty()) {
      const Todo next = std::move(todo_.back());
      todo_.pop_back();
      read += Read(source, next);
    } else if (const PageId leaf = NextOpenLeaf(); leaf < source.high_water()) {
      read += ReadLeaf(source, leaf);
    } else {
      Finish(source);
    }
  }
  return read;
}

uint64_t FreeSearch::Read(const PageSource& source, const Todo& todo) {
  const StatusOr<Page> page = Follow(source, {todo.id, todo.link});
  if (!page.ok() || (page->is_leaf() && todo.levels != kNames)) {
    odd_ = true;
    return 1;
  }
  if (page->is_leaf()) {
    NameBuckets(source, todo.id, *page);
  } else {
    NameChildren(todo, *page);
  }
  const uint64_t pages = page->bytes() / source.page_size();
  Reach(todo.id + 1, pages - 1);
  return pages;
}

// The leaf's length can be trusted only after its checksum is verified.
uint64_t FreeSearch::ReadLeaf(const PageSource& source, PageId id) {
  const StatusOr<Page> page = source.Read(id);
  if (!page.ok() || !page->is_leaf()) {
    odd_ = true;
    return 1;
  }
  const uint64_t pages = page->bytes() / source.page_size();
  Reach(id + 1, pages - 1);
  return pages;
}

void FreeSearch::NameChildren(const Todo& todo, const Page& branch) {
  const int levels = todo.levels == kNames ? kNames : todo.levels - 1;
  for (int i = 0; i < branch.count(); ++i) {
    Item item;
    odd_ |= !GetLinked(branch, i, &item);
    odd_ |= i == 0 && !todo.key.empty() && item.key != todo.key;
    if (odd_) return;
    Name({item.child, item.link, item.key}, levels);
  }
}

void FreeSearch::NameBuckets(const PageSource& source, PageId id,
                             const Page& leaf) {
  for (int i = 0; i < leaf.count(); ++i) {
    Item item;
    odd_ |= !GetLinked(leaf, i, &item);
    if (odd_) return;
    if (item.flags != kBucketFlag) continue;
    const StatusOr<Bucket> bucket = ParseBucket(source, id, item);
    odd_ |= !bucket.ok();
    if (odd_) return;
    if (bucket->root == 0) continue;
    const int levels = LevelsBelow(source, PageId(bucket->root));
    odd_ |= levels < 0;
    if (odd_) return;
    Name(bucket->top(), levels);
  }
}

void FreeSearch::Name(const PageRef& page, int levels) {
  const PageId id = page.id;
  Reach(id, 1);
  if (odd_) return;
  if (levels == 0) {
    leaves_[id.value()] = true;
  } else {
    todo_.push_back({id, levels, std::string(page.low), page.link});
  }
}

void FreeSearch::Reach(PageId first, uint64_t count) {
  for (uint64_t id = first.value(); id < first.value() + count; ++id) {
    odd_ |= id >= reached_.size() || reached_[id];
    if (odd_) return;
    reached_[id] = true;
    ++used_;
  }
}

PageId FreeSearch::NextOpenLeaf() {
  for (; next_leaf_ + 1 < reached_.size(); ++next_leaf_) {
    if (leaves_[next_leaf_] && !reached_[next_leaf_ + 1]) {
      return PageId(next_leaf_++);
    }
  }
  return PageId(reached_.size());
}

void FreeSearch::Finish(const PageSource& source) {
  const uint64_t expected = found_.mark->used_pages;
  if (odd_ || used_ != expected) WalkAll(source);
  if (faults_.empty() && used_ != expected) {
    faults_.push_back(
        source.Damaged(PageId(found_.slot),
                       Format("counts {} pages in use, but the trees have {}",
                              expected, used_)));
  }
  todo_ = std::vector<Todo>();  // "= {}" would keep their memory
  leaves_ = std::vector<bool>();
  done_ = true;
}

// An anomaly need not be damage: bbolt leaves branches that begin with a higher
// key than their parent has for them, and its users may nest buckets in the
// tables.
void FreeSearch::WalkAll(const PageSource& source) {
  Checker checker(source, found_.meta, CheckDepth::kAll,
                  [this](const Status& fault) {
                    faults_.push_back(fault);
                    return faults_.size() < kFaultsMax;
                  });
  checker.Walk({.root_link = found_.mark->root_link});
  reached_.assign(reached_.size(), true);
  used_ = reached_.size();
  for (const PageRun& run : checker.Unreached()) {
    for (uint64_t i = 0; i < run.count; ++i) {
      reached_[(run.first + i).value()] = false;
    }
    used_ -= run.count;
  }
}

void FreeSearch::ReportFaults(
    const std::function<void(const std::string&)>& report) {
  for (; told_ < faults_.size(); ++told_) report(faults_[told_].message());
}

}  // namespace strata::engine::btree
