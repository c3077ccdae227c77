#include "engine/btree/zstd/bulk_loader.h"

#include <cstring>
#include <utility>

#include "engine/btree/free_runs.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/page/node.h"

namespace strata::engine::btree {
namespace {

constexpr size_t kImagePieceBytes = 1 << 20;

size_t ImagePageBytes(std::span<const ImageItem> items) {
  size_t bytes = kHeaderBytes;
  for (const ImageItem& item : items) bytes += item.bytes();
  return bytes;
}

void EncodeImagePage(std::span<const ImageItem> items, bool leaf, PageRun run,
                     char* out) {
  std::vector<Item> views;
  views.reserve(items.size());
  for (const ImageItem& item : items) {
    views.push_back({item.flags, item.key, item.value, item.child});
  }
  EncodePiece({leaf, views, ImagePageBytes(items)}, run.first,
              static_cast<uint32_t>(run.count - 1), out);
}

}  // namespace

StatusOr<PageId> PageStream::Append(std::span<const ImageItem> items,
                                    bool leaf) {
  const PageRun run = {PageId(pages_),
                       PagesForBytes(ImagePageBytes(items), page_size_)};
  pages_ += run.count;
  if (layout_only_) {
    if (pages_ >= next_check_) {
      next_check_ = pages_ + kPagesPerCancelCheck;
      RETURN_IF_ERROR((*sink_)(""));
    }
    return run.first;
  }
  if (piece_.size() >= kImagePieceBytes) RETURN_IF_ERROR(Flush());
  const size_t at = piece_.size();
  piece_.resize(at + run.count * page_size_);
  EncodeImagePage(items, leaf, run, piece_.data() + at);
  Seal(piece_.data() + at, piece_.size() - at);
  return run.first;
}

Status PageStream::Flush() {
  Status status = (*sink_)(piece_);
  piece_.clear();
  return status;
}

Status BulkLoader::Add(ImageItem item, size_t level) {
  if (level == levels_.size()) levels_.emplace_back();
  OpenPage& page = levels_[level];
  has_buckets_ |= item.flags != 0;
  page.bytes += item.bytes();
  page.items.push_back(std::move(item));
  // A branch needs two children, and so does the one after it.
  const size_t least = level == 0 ? 1 : 2;
  if (page.bytes <= RoomIn(out_->page_size()) ||
      page.items.size() < 2 * least) {
    return Status::Ok();
  }
  return Emit(level, page.items.size() - least);
}

StatusOr<PageId> BulkLoader::Finish() {
  for (size_t level = 0; level + 1 < levels_.size(); ++level) {
    RETURN_IF_ERROR(Emit(level, levels_[level].items.size()));
  }
  return out_->Append(levels_.back().items, levels_.size() == 1);
}

StatusOr<std::string> BulkLoader::FinishBucket(uint64_t sequence) {
  BucketHeader header = {0, sequence};
  std::string value(sizeof header, '\0');
  const OpenPage& leaf = levels_.front();
  if (levels_.size() > 1 || has_buckets_ ||
      leaf.bytes > out_->page_size() / 4) {
    ASSIGN_OR_RETURN(const PageId root, Finish());
    header.root = root.value();
  } else {
    value.resize(sizeof header + leaf.bytes);
    EncodeImagePage(leaf.items, /*leaf=*/true, {PageId(0), 1},
                    value.data() + sizeof header);
  }
  std::memcpy(value.data(), &header, sizeof header);
  return value;
}

Status BulkLoader::Emit(size_t level, size_t count) {
  std::vector<ImageItem>& items = levels_[level].items;
  std::string first = items.front().key;
  ASSIGN_OR_RETURN(const PageId id,
                   out_->Append(std::span(items).first(count), level == 0));
  items.erase(items.begin(), items.begin() + static_cast<ptrdiff_t>(count));
  levels_[level].bytes = ImagePageBytes(items);
  return Add({.key = std::move(first), .child = id}, level + 1);
}

std::string EncodeImageMetas(Meta meta, PageId root, uint64_t pages) {
  meta.root.root = root.value();
  meta.freelist = kNoFreelist;
  meta.high_water = pages;
  std::string bytes;
  for (int slot = 0; slot < 2; ++slot) {
    meta.tx = meta.tx / 2 * 2 + slot;  // bbolt derives the slot from it
    bytes += EncodeMeta(meta, slot, Mark{.used_pages = pages});
  }
  return bytes;
}

}  // namespace strata::engine::btree
