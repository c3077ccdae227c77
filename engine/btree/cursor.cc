#include "engine/btree/cursor.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/memory.h"

namespace strata::engine::btree {
namespace {

constexpr size_t kUsualDepth = 5;

// The item on a leaf, if it has the key.
StatusOr<std::optional<Item>> FindOnLeaf(const PageSource& source, PageId id,
                                         const Page& leaf,
                                         std::string_view key) {
  const int at = leaf.LowerBound(key);
  Item item;
  if (at < 0 || (at < leaf.count() && !GetLinked(leaf, at, &item))) {
    return source.Damaged(id, kOutside);
  }
  if (at == leaf.count() || item.key != key) return std::optional<Item>();
  return std::optional<Item>(item);
}

Status TooDeep(const PageSource& source, PageId id) {
  return source.Damaged(id, "the tree is too deep");
}

}  // namespace

StatusOr<Bucket> ParseBucket(const PageSource& source, PageId where,
                             const Item& item) {
  std::string_view value = item.value;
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
    bucket.link = item.link;
    return bucket;
  }
  value.remove_prefix(sizeof(BucketHeader));
  const char* reason = nullptr;
  if (!Page::Parse(value, &bucket.leaf, &reason)) {
    return source.Damaged(where, Format("inline bucket: {}", reason));
  }
  if (!bucket.leaf.is_leaf()) {
    return source.Damaged(where, "inline bucket: is a branch page");
  }
  return bucket;
}

StatusOr<Page> FindLeaf(const PageSource& source, const Bucket& bucket,
                        std::string_view key, PageId* id) {
  // Otherwise the caller has a checksum of the value, and the links would only
  // add cache misses.
  const bool follows = source.checks_each_use();
  PageRef ref = bucket.top();
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    *id = ref.id;
    ASSIGN_OR_RETURN(const Page page,
                     follows ? Follow(source, ref) : source.Read(*id));
    if (bucket.root == 0) return bucket.leaf;
    if (page.is_leaf()) return page;
    const int at = page.ChildFor(key);
    Item item;
    if (at < 0 || at >= page.count() || !page.Get(at, &item) ||
        (follows && !RefToChild(page, at, &ref))) {
      return source.Damaged(*id, kOutside);
    }
    ref.id = item.child;
  }
  return TooDeep(source, ref.id);
}

StatusOr<std::optional<Item>> Find(const PageSource& source,
                                   const Bucket& bucket, std::string_view key) {
  if (!bucket.exists) return std::optional<Item>();
  PageId id;
  ASSIGN_OR_RETURN(const Page leaf, FindLeaf(source, bucket, key, &id));
  return FindOnLeaf(source, id, leaf, key);
}

StatusOr<Bucket> FindBucket(const PageSource& source, PageId root,
                            std::string_view name) {
  PageId id;
  ASSIGN_OR_RETURN(const Page leaf,
                   FindLeaf(source, Bucket::AtRoot(root), name, &id));
  ASSIGN_OR_RETURN(const auto item, FindOnLeaf(source, id, leaf, name));
  if (!item) return Bucket();
  if (item->flags != kBucketFlag) {
    return source.Damaged(root, Format("'{}' is not a bucket", name));
  }
  ASSIGN_OR_RETURN(Bucket bucket, ParseBucket(source, id, *item));
  if (bucket.root == 0) bucket.link = LinkTo(leaf.run());
  return bucket;
}

void Cursor::SeekToFirst() { Start(nullptr); }

// As in Next, the pages that stay on the path are not verified again.
void Cursor::Seek(std::string_view key) {
  if (!valid_) return Start(&key);
  if (item_.key < key) {
    Level& leaf = path_.back();
    const int at = leaf.page.LowerBound(key);
    if (at > leaf.at && at < leaf.page.count()) {
      leaf.at = at;
      return Settle();
    }
  }
  auto fork = path_.begin();
  while (!fork->page.is_leaf() && fork->page.ChildFor(key) == fork->at) ++fork;
  const Level level = *fork;
  path_.erase(fork, path_.end());
  ahead_ = nullptr;
  Descend(level.ref, level.page, &key);
  if (status_.ok()) Settle();
}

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
  path_.reserve(kUsualDepth);
  const StatusOr<Page> page = Follow(*source_, bucket_->top());
  if (!page.ok()) return Fail(page.status());
  Descend(bucket_->top(), bucket_->root == 0 ? bucket_->leaf : *page, key);
  if (status_.ok()) Settle();
}

void Cursor::Descend(PageRef ref, Page page, const std::string_view* key) {
  for (;;) {
    const PageId id = ref.id;
    if (path_.size() > kMaxDepth) return Fail(TooDeep(*source_, id));
    int at = 0;
    if (key != nullptr) {
      at = page.is_leaf() ? page.LowerBound(*key) : page.ChildFor(*key);
      if (at < 0) return Fail(source_->Damaged(id, kOutside));
    }
    path_.push_back({ref, page, at});
    if (page.is_leaf()) return;
    if (page.count() == 0) {
      return Fail(source_->Damaged(id, "a branch has no children"));
    }
    if (!EnterChild(&ref, &page)) return;
  }
}

bool Cursor::EnterChild(PageRef* ref, Page* page) {
  const Level& branch = path_.back();
  *ref = branch.ref;
  const StatusOr<Page> child = RefToChild(branch.page, branch.at, ref)
                                   ? Follow(*source_, *ref)
                                   : source_->Damaged(branch.ref.id, kOutside);
  if (!child.ok()) {
    Fail(child.status());
    return false;
  }
  *page = *child;
  return true;
}

void Cursor::Settle() {
  for (;;) {
    Level& leaf = path_.back();
    if (leaf.at < leaf.page.count()) {
      if (!leaf.page.Get(leaf.at, &item_)) {
        return Fail(source_->Damaged(leaf.ref.id, kOutside));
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
  PageRef ref;
  Page page;
  if (!EnterChild(&ref, &page)) return false;
  Descend(ref, page, nullptr);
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
