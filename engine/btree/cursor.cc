#include "engine/btree/cursor.h"

#include <algorithm>
#include <utility>

#include "base/memory.h"
#include "engine/btree/page/descent.h"

namespace strata::engine::btree {
namespace {

// The item on a leaf, if it has the key.
StatusOr<std::optional<Item>> FindOnLeaf(const PageSource& source, PageId id,
                                         const Page& leaf,
                                         const Descent& descent) {
  const std::string_view key = descent.key();
  const int at = descent.LowerBound(leaf);
  Item item;
  if (at < 0 || (at < leaf.count() && !leaf.Get(at, &item))) {
    return source.Damaged(id, kOutside);
  }
  if (at == leaf.count() || item.key != key) return std::optional<Item>();
  return std::optional<Item>(item);
}

// The child of a branch at `at`.
StatusOr<PageId> ChildAt(const PageSource& source, PageId id,
                         const Page& branch, int at) {
  Item item;
  if (at < 0 || !branch.Get(at, &item)) return source.Damaged(id, kOutside);
  return item.child;
}

Status TooDeep(const PageSource& source, PageId id) {
  return source.Damaged(id, "the tree is too deep");
}

}  // namespace

StatusOr<Bucket> ParseBucket(const PageSource& source, PageId where,
                             std::string_view value) {
  if (value.size() < sizeof(BucketHeader)) {
    return source.Damaged(where, "a bucket has no header");
  }
  auto header = Load<BucketHeader>(value.data());
  Bucket bucket;
  bucket.exists = true;
  bucket.root = header.root;
  bucket.sequence = header.sequence;
  bucket.where = where;
  if (header.root != 0) {
    if (value.size() != sizeof(BucketHeader)) {
      return source.Damaged(where,
                            "a bucket has both a root and an inline page");
    }
    return bucket;
  }
  value.remove_prefix(sizeof(BucketHeader));
  const char* reason = nullptr;
  if (!Page::Parse(value, &bucket.leaf, &reason)) {
    return source.Damaged(where, std::string("inline bucket: ") + reason);
  }
  if (!bucket.leaf.is_leaf()) {
    return source.Damaged(where, "inline bucket: is a branch page");
  }
  return bucket;
}

StatusOr<std::optional<Item>> Find(const PageSource& source,
                                   const Bucket& bucket, std::string_view key) {
  if (!bucket.exists) return std::optional<Item>();
  if (bucket.root == 0) {
    RETURN_IF_ERROR(source.Verify(bucket.where));
    return FindOnLeaf(source, bucket.where, bucket.leaf, Descent(key));
  }
  PageId id(bucket.root);
  Descent descent(key);
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    ASSIGN_OR_RETURN(Page page, source.Read(id));
    if (page.is_leaf()) return FindOnLeaf(source, id, page, descent);
    ASSIGN_OR_RETURN(id, ChildAt(source, id, page, descent.Enter(page)));
    if (id < source.high_water())
      descent.Prefetch({source.at(id), source.page_size()});
  }
  return TooDeep(source, id);
}

StatusOr<Bucket> FindBucket(const PageSource& source, PageId root,
                            std::string_view name) {
  ASSIGN_OR_RETURN(std::optional<Item> item,
                   Find(source, Bucket::AtRoot(root), name));
  if (!item) return Bucket();
  if (item->flags != kBucketFlag) {
    return source.Damaged(root, "'" + std::string(name) + "' is not a bucket");
  }
  return ParseBucket(source, root, item->value);
}

void Cursor::SeekToFirst() { Start(nullptr); }

void Cursor::Seek(std::string_view key) { Start(&key); }

void Cursor::Next() {
  if (ahead_ != nullptr) PrefetchAhead();
  ++path_.back().at;
  Settle();
}

// The CPU does not prefetch across pages. So for each item that a scan passes,
// this prefetches the bytes at the same offset in the next leaf.
void Cursor::PrefetchAhead() const {
  const size_t begin = path_.back().page.PositionOf(item_);
  const size_t end = std::min<size_t>(
      begin + item_.key.size() + item_.value.size(), source_->page_size());
  if (begin < end) PrefetchLines(ahead_ + begin, end - begin);
}

void Cursor::Start(const std::string_view* key) {
  path_.clear();
  ahead_ = nullptr;
  valid_ = false;
  status_ = Status::Ok();
  if (!bucket_->exists) return;
  if (bucket_->root == 0) {
    status_ = source_->Verify(bucket_->where);
    if (!status_.ok()) return;
    Descend(bucket_->where, bucket_->leaf, key);
  } else {
    PageId root(bucket_->root);
    StatusOr<Page> page = source_->Read(root);
    if (!page.ok()) return Fail(page.status());
    Descend(root, *page, key);
  }
  if (status_.ok()) Settle();
}

void Cursor::Descend(PageId id, Page page, const std::string_view* key) {
  for (;;) {
    if (path_.size() > kMaxDepth) return Fail(TooDeep(*source_, id));
    int at = 0;
    if (key != nullptr) {
      at = page.is_leaf() ? page.LowerBound(*key) : page.ChildFor(*key);
      if (at < 0) return Fail(source_->Damaged(id, kOutside));
    }
    path_.push_back({id, page, at});
    if (page.is_leaf()) return;
    if (page.count() == 0) {
      return Fail(source_->Damaged(id, "a branch has no children"));
    }
    StatusOr<PageId> child = ChildAt(*source_, id, page, at);
    if (!child.ok()) return Fail(child.status());
    StatusOr<Page> next = source_->Read(*child);
    if (!next.ok()) return Fail(next.status());
    id = *child;
    page = *next;
  }
}

void Cursor::Settle() {
  for (;;) {
    Level& leaf = path_.back();
    if (leaf.at < leaf.page.count()) {
      if (!leaf.page.Get(leaf.at, &item_)) {
        return Fail(source_->Damaged(leaf.id, kOutside));
      }
      if (item_.flags == flags_) {
        valid_ = true;
        return;
      }
      ++leaf.at;
    } else if (!NextLeaf()) {
      valid_ = false;
      return;
    }
  }
}

// Climbs to the first branch with another child, and descends its left edge.
bool Cursor::NextLeaf() {
  do {
    path_.pop_back();
    if (path_.empty()) return false;
    ++path_.back().at;
  } while (path_.back().at >= path_.back().page.count());
  Level& branch = path_.back();
  StatusOr<PageId> child = ChildAt(*source_, branch.id, branch.page, branch.at);
  StatusOr<Page> page =
      child.ok() ? source_->Read(*child) : StatusOr<Page>(child.status());
  if (!page.ok()) {
    Fail(page.status());
    return false;
  }
  Descend(*child, *page, nullptr);
  if (status_.ok()) LookAhead();
  return status_.ok();
}

// Damage is left for NextLeaf to report. REQUIRES: the leaf has a parent
void Cursor::LookAhead() {
  ahead_ = nullptr;
  const Level& parent = path_[path_.size() - 2];
  Item next;
  if (parent.at + 1 == parent.page.count() ||
      !parent.page.Get(parent.at + 1, &next) ||
      next.child >= source_->high_water()) {
    return;
  }
  ahead_ = source_->at(next.child);
  PrefetchLines(ahead_,
                kHeaderBytes + path_.back().page.count() * kElementBytes);
}

void Cursor::Fail(Status status) {
  status_ = std::move(status);
  valid_ = false;
}

}  // namespace strata::engine::btree
