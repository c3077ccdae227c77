#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backend.h"
#include "engine/btree/page/meta.h"

// Builds a new file page by page, without free pages. Used by one thread.
namespace strata::engine::btree {

// An element of a page of the image.
struct ImageItem {
  static ImageItem Of(std::string_view key, std::string_view value,
                      uint32_t flags = 0) {
    return {std::string(key), flags, value.size(), std::string(value)};
  }

  size_t bytes() const { return kElementBytes + key.size() + value_bytes; }

  std::string key;
  uint32_t flags = 0;
  size_t value_bytes = 0;
  std::string value = {};  // may be empty if only the layout is wanted
  PageId child = {};
};

// Numbers the pages after the metas, and sends them to the sink. If only the
// layout is wanted, the sink gets an empty piece now and then.
class PageStream {
 public:
  PageStream(uint32_t page_size, const Backend::Sink* sink, bool layout_only)
      : page_size_(page_size), sink_(sink), layout_only_(layout_only) {}

  uint32_t page_size() const { return page_size_; }
  uint64_t pages() const { return pages_; }
  bool layout_only() const { return layout_only_; }

  StatusOr<PageId> Append(std::span<const ImageItem> items, bool leaf);
  Status Flush();

 private:
  static constexpr uint64_t kPagesPerCancelCheck = 4096;

  const uint32_t page_size_;
  const Backend::Sink* const sink_;
  const bool layout_only_;
  uint64_t next_check_ = kPagesPerCancelCheck;
  uint64_t pages_ = 2;
  std::string piece_;
};

// Builds a tree from ascending keys, with one open page for each level.
class BulkLoader {
 public:
  explicit BulkLoader(PageStream* out) : out_(out), levels_(1) {}

  Status Add(ImageItem item, size_t level = 0);
  // Returns the root page.
  StatusOr<PageId> Finish();
  // Returns the bucket's value in its parent.
  StatusOr<std::string> FinishBucket(uint64_t sequence);

 private:
  struct OpenPage {
    std::vector<ImageItem> items;
    size_t bytes = kHeaderBytes;
  };

  // Makes a page of the level's first `count` items.
  Status Emit(size_t level, size_t count);

  PageStream* const out_;
  std::deque<OpenPage> levels_;  // the leaf first
  bool has_buckets_ = false;
};

// Returns both meta pages of a file of `pages`, in other respects like `meta`.
std::string EncodeImageMetas(Meta meta, PageId root, uint64_t pages);

}  // namespace strata::engine::btree
