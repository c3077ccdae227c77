#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "engine/backend.h"
#include "engine/btree/page/link.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// A bucket as its parent's leaf element describes it: a tree, one inline leaf
// page, or missing. Borrowed, as Page is.
struct Bucket {
  bool exists = false;
  uint64_t root = 0;  // 0: inline
  uint64_t sequence = 0;
  Page leaf;          // if inline
  PageId where;       // a page to name if the inline leaf is damaged
  uint32_t link = 0;  // to the root or, if inline, to `where`

  // The first page that a read of the bucket depends on.
  PageRef top() const { return {root == 0 ? where : PageId(root), link}; }

  static Bucket AtRoot(PageId root, uint32_t link = 0) {
    Bucket bucket;
    bucket.exists = true;
    bucket.root = root.value();
    bucket.link = link;
    return bucket;
  }
};

// Reads an element with kBucketFlag; `where` is its page.
StatusOr<Bucket> ParseBucket(const PageSource& source, PageId where,
                             const Item& item);

// The leaf where `key` belongs, and its number. A source that verifies
// each use also compares each page with its parent. REQUIRES: bucket.exists
StatusOr<Page> FindLeaf(const PageSource& source, const Bucket& bucket,
                        std::string_view key, PageId* id);

// The element of exactly this key, with whichever flags.
StatusOr<std::optional<Item>> Find(const PageSource& source,
                                   const Bucket& bucket, std::string_view key);

// The bucket of this name in the bucket of buckets.
StatusOr<Bucket> FindBucket(const PageSource& source, PageId root,
                            std::string_view name);

// Walks either the values of one bucket or its nested buckets, in key order,
// and skips the other kind. Reads pages of a pinned state in place. Used by one
// thread.
class Cursor : public View::Iterator {
 public:
  Cursor(const PageSource* source, const Bucket* bucket, uint32_t flags = 0)
      : source_(source), bucket_(bucket), flags_(flags) {}

  void SeekToFirst() override;
  void Seek(std::string_view key) override;
  bool Valid() const override { return valid_; }
  void Next() override;
  std::string_view key() const override { return item_.key; }
  std::string_view value() const override { return item_.value; }
  Status status() const override { return status_; }

 private:
  struct Level {
    PageRef ref;
    Page page;
    int at;
  };

  // Descends from `page` to a leaf, along `key` or, if it is null, the left
  // edge.
  void Descend(PageRef ref, Page page, const std::string_view* key);
  // Reads the child at the position in the last page of the path.
  bool EnterChild(PageRef* ref, Page* page);
  void Start(const std::string_view* key);
  // Advances from the position, which may be a leaf's end, to the next value.
  void Settle();
  bool NextLeaf();
  // Finds the leaf after the current one, if their parent is the same.
  void LookAhead();
  void PrefetchAhead() const;
  void Fail(Status status);

  const PageSource* const source_;
  const Bucket* const bucket_;
  const uint32_t flags_;     // of the elements shown: 0 or kBucketFlag
  std::vector<Level> path_;  // from the root to the leaf
  // The first page of the next leaf, once the cursor has left a leaf; or null.
  const char* ahead_ = nullptr;
  Item item_;
  bool valid_ = false;
  Status status_;
};

}  // namespace strata::engine::btree
