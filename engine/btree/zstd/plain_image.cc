#include "engine/btree/zstd/plain_image.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/btree/free_runs.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/page/node.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/walk.h"

namespace strata::engine::btree {
namespace {

constexpr size_t kImagePieceBytes = 1 << 20;
constexpr uint64_t kPagesPerCancelCheck = 4096;

// An element of a page of the image.
struct ImageItem {
  size_t bytes() const { return kElementBytes + key.size() + value_bytes; }

  std::string key;
  uint32_t flags = 0;
  size_t value_bytes = 0;
  std::string value = {};  // may be empty in the layout pass
  PageId child = {};
};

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

// Numbers the pages after the metas, and sends them to the sink unless only
// the layout is wanted.
class PageStream {
 public:
  PageStream(uint32_t page_size, const Backend::Sink* sink, bool layout_only)
      : page_size_(page_size), sink_(sink), layout_only_(layout_only) {}

  uint32_t page_size() const { return page_size_; }
  uint64_t pages() const { return pages_; }
  bool layout_only() const { return layout_only_; }

  StatusOr<PageId> Append(std::span<const ImageItem> items, bool leaf) {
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

  Status Flush() {
    Status status = (*sink_)(piece_);
    piece_.clear();
    return status;
  }

 private:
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

  Status Add(ImageItem item, size_t level = 0) {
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

  // Returns the root page.
  StatusOr<PageId> Finish() {
    for (size_t level = 0; level + 1 < levels_.size(); ++level) {
      RETURN_IF_ERROR(Emit(level, levels_[level].items.size()));
    }
    return out_->Append(levels_.back().items, levels_.size() == 1);
  }

  // Returns the bucket's value in its parent.
  StatusOr<std::string> FinishBucket(uint64_t sequence) {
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

 private:
  struct OpenPage {
    std::vector<ImageItem> items;
    size_t bytes = kHeaderBytes;
  };

  // Makes a page of the level's first `count` items.
  Status Emit(size_t level, size_t count) {
    std::vector<ImageItem>& items = levels_[level].items;
    std::string first = items.front().key;
    ASSIGN_OR_RETURN(const PageId id,
                     out_->Append(std::span(items).first(count), level == 0));
    items.erase(items.begin(), items.begin() + static_cast<ptrdiff_t>(count));
    levels_[level].bytes = ImagePageBytes(items);
    return Add({.key = std::move(first), .child = id}, level + 1);
  }

  PageStream* const out_;
  std::deque<OpenPage> levels_;  // the leaf first
  bool has_buckets_ = false;
};

// One pass over a state.
class ImagePass {
 public:
  ImagePass(const PlainView* view, PageStream* out)
      : view_(view), source_(view->state().verifying_source()), out_(out) {}

  // Returns the root page.
  StatusOr<PageId> Run() {
    BulkLoader tree(out_);
    const PageId root(view_->state().meta().root.root);
    RETURN_IF_ERROR(Copy(Bucket::AtRoot(root), 0, /*key_table=*/false, &tree));
    return tree.Finish();
  }

 private:
  Status Copy(const Bucket& bucket, int nesting, bool key_table,
              BulkLoader* tree) {
    const auto add = [&](PageId leaf, const Item& item) -> Status {
      if (nesting == 0 && IsCatalogBucket(item.key)) return Status::Ok();
      ImageItem copy = {std::string(item.key), item.flags, item.value.size()};
      if (item.flags == kBucketFlag) {
        ASSIGN_OR_RETURN(copy.value, CopyBucket(leaf, item, nesting + 1));
        copy.value_bytes = copy.value.size();
      } else if (key_table && IsCompressedRow(item.value)) {
        RETURN_IF_ERROR(Decompress(item, &copy));
      } else if (!out_->layout_only()) {
        copy.value = item.value;
      }
      return tree->Add(std::move(copy));
    };
    return WalkItems(source_, bucket, WalkOrder::kAscending, add, nesting);
  }

  StatusOr<std::string> CopyBucket(PageId leaf, const Item& item, int nesting) {
    ASSIGN_OR_RETURN(const Bucket bucket,
                     ParseBucket(source_, leaf, item.value));
    BulkLoader tree(out_);
    const bool key_table = nesting == 1 && item.key == TableName(Table::kKey) &&
                           view_->state().meta().compressed();
    RETURN_IF_ERROR(Copy(bucket, nesting, key_table, &tree));
    return tree.FinishBucket(bucket.sequence);
  }

  Status Decompress(const Item& item, ImageItem* copy) const {
    const std::optional<CompressedRow> row = ParseCompressedRow(item.value);
    if (row) copy->value_bytes = row->plain_bytes;
    if (row && out_->layout_only()) return Status::Ok();
    RETURN_IF_ERROR(view_->Plain(item.key, item.value, &copy->value).status());
    copy->value_bytes = copy->value.size();
    return Status::Ok();
  }

  const PlainView* const view_;
  const PageSource& source_;
  PageStream* const out_;
};

// Returns the value of the table's bucket.
StatusOr<std::string> MergeTable(const View& view,
                                 std::span<const Batch> batches, Table table,
                                 PageStream* out) {
  std::map<std::string_view, const Batch::Change*> changes;
  for (const Batch& batch : batches) {
    for (const Batch::Change& change : batch.changes()) {
      if (change.table == table) changes[change.key] = &change;
    }
  }
  BulkLoader tree(out);
  const auto add = [&](std::string_view key, std::string_view value) {
    return tree.Add({.key = std::string(key),
                     .value_bytes = value.size(),
                     .value = std::string(out->layout_only() ? "" : value)});
  };
  const auto rows = view.NewIterator(table);
  rows->SeekToFirst();
  for (const auto& [key, change] : changes) {
    for (; rows->Valid() && rows->key() <= key; rows->Next()) {
      if (rows->key() != key) RETURN_IF_ERROR(add(rows->key(), rows->value()));
    }
    if (!change->erase) RETURN_IF_ERROR(add(key, change->value));
  }
  for (; rows->Valid(); rows->Next()) {
    RETURN_IF_ERROR(add(rows->key(), rows->value()));
  }
  RETURN_IF_ERROR(rows->status());
  return tree.FinishBucket(/*sequence=*/0);
}

bool MayHaveRows(const View& view, std::span<const Batch> batches,
                 Table table) {
  const auto rows = view.NewIterator(table);
  rows->SeekToFirst();
  return rows->Valid() || !rows->status().ok() ||
         std::ranges::any_of(batches, [table](const Batch& batch) {
           return std::ranges::count(batch.changes(), table,
                                     &Batch::Change::table) > 0;
         });
}

// Returns the root page.
StatusOr<PageId> MergeTables(const View& view, std::span<const Batch> batches,
                             PageStream* out) {
  std::map<std::string, std::string> buckets;
  for (int i = 0; i < kTableCount; ++i) {
    const auto table = static_cast<Table>(i);
    if (IsSideTable(table) && !MayHaveRows(view, batches, table)) continue;
    ASSIGN_OR_RETURN(buckets[std::string(TableName(table))],
                     MergeTable(view, batches, table, out));
  }
  BulkLoader root(out);
  for (const auto& [name, value] : buckets) {
    RETURN_IF_ERROR(root.Add({name, kBucketFlag, value.size(), value}));
  }
  return root.Finish();
}

// Runs `pass`, which returns the root page, for the layout and for the pages.
Status WriteInTwoPasses(
    Meta meta, const Backend::Sink& sink,
    const std::function<StatusOr<PageId>(PageStream*)>& pass) {
  PageStream layout(meta.page_size, &sink, /*layout_only=*/true);
  ASSIGN_OR_RETURN(const PageId root, pass(&layout));
  meta.version = kVersion;
  meta.root.root = root.value();
  meta.freelist = kNoFreelist;
  meta.high_water = layout.pages();
  const Mark mark = {.used_pages = layout.pages()};
  for (int slot = 0; slot < 2; ++slot) {
    meta.tx = meta.tx / 2 * 2 + slot;  // bbolt derives the slot from it
    RETURN_IF_ERROR(sink(EncodeMeta(meta, slot, mark)));
  }
  PageStream pages(meta.page_size, &sink, /*layout_only=*/false);
  RETURN_IF_ERROR(pass(&pages).status());
  return pages.Flush();
}

}  // namespace

Status WritePlainImage(const PlainView& view, const Backend::Sink& sink) {
  return WriteInTwoPasses(view.state().meta(), sink, [&](PageStream* out) {
    return ImagePass(&view, out).Run();
  });
}

Status WriteMergedImage(const View& view, std::span<const Batch> batches,
                        uint32_t page_size, const Backend::Sink& sink) {
  // bbolt's first commit has this transaction id.
  const Meta meta = {.page_size = page_size, .tx = 2};
  return WriteInTwoPasses(meta, sink, [&](PageStream* out) {
    return MergeTables(view, batches, out);
  });
}

}  // namespace strata::engine::btree
