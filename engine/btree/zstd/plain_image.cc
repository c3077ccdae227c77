#include "engine/btree/zstd/plain_image.h"

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "engine/btree/zstd/bulk_loader.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/walk.h"

namespace strata::engine::btree {
namespace {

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
      if (key_table && item.flags == 0) return CopyRows(item, tree);
      ImageItem copy = {std::string(item.key), item.flags, item.value.size()};
      if (item.flags == kBucketFlag) {
        ASSIGN_OR_RETURN(copy.value, CopyBucket(leaf, item, nesting + 1));
        copy.value_bytes = copy.value.size();
      } else if (!out_->layout_only()) {
        copy.value = item.value;
      }
      return tree->Add(std::move(copy));
    };
    return WalkItems(source_, bucket, WalkOrder::kAscending, add, nesting);
  }

  StatusOr<std::string> CopyBucket(PageId leaf, const Item& item, int nesting) {
    ASSIGN_OR_RETURN(const Bucket bucket, ParseBucket(source_, leaf, item));
    BulkLoader tree(out_);
    const bool key_table = nesting == 1 && item.key == TableName(Table::kKey) &&
                           view_->state().meta().compressed();
    RETURN_IF_ERROR(Copy(bucket, nesting, key_table, &tree));
    return tree.FinishBucket(bucket.sequence);
  }

  Status CopyRows(const Item& element, BulkLoader* tree) const {
    ElementRows rows(element.key, element.value);
    for (; rows.Valid(); rows.Next()) {
      const StoredRow& row = rows.row();
      ImageItem copy = {std::string(rows.key()), 0, row.plain_bytes()};
      if (!out_->layout_only()) {
        if (row.codec == RowCodec::kNone) copy.value = row.bytes;
        RETURN_IF_ERROR(view_->Plain(copy.key, row, &copy.value).status());
      }
      RETURN_IF_ERROR(tree->Add(std::move(copy)));
    }
    const Status status = rows.status();
    return status.ok() ? status : ErrorAt(source_, element.value, status);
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
  RETURN_IF_ERROR(sink(EncodeImageMetas(meta, root, layout.pages())));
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
