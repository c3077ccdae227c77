#include "cmd/utl/readers/db_reader.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "engine/btree/cursor.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/meta.h"

namespace strata::utl {
namespace {

using engine::btree::Bucket;
using engine::btree::Checker;
using engine::btree::PageId;

// Faults shown one by one; a ruined file has one for each page.
constexpr uint64_t kFaultsShown = 100;
// Page limit for the root bucket, which holds only about ten buckets.
constexpr uint64_t kNamePagesMax = 256;

// Passes a leaf's records to `visit`. Returns false as soon as `visit` does.
bool VisitLeaf(PageId id, const engine::btree::Page& leaf, bool damaged,
               const std::function<bool(const Record&)>& visit) {
  engine::btree::Item item;
  for (int i = 0; i < leaf.count(); ++i) {
    if (!leaf.Get(i, &item)) return true;  // the tree walk reports the fault
    if (item.flags != 0) continue;
    if (!visit({id, i, item.key, item.value, damaged})) return false;
  }
  return true;
}

}  // namespace

void FaultLog::Add(const Status& fault) {
  if (++count_ <= kFaultsShown) {
    *context_->err << "damaged: " << fault.message() << "\n";
  } else if (count_ == kFaultsShown + 1) {
    *context_->err << "damaged: and more\n";
  }
}

Status FaultLog::Result(const std::string& path) const {
  if (count_ == 0) return Status::Ok();
  return DataLossError(
      Format("{} is damaged: {}{}; what is shown may be incomplete or wrong",
             path, count_, count_ == 1 ? " fault" : " faults"));
}

engine::btree::PageMap MapTree(const Context& context,
                               const engine::btree::Tree& tree,
                               FaultLog* faults,
                               const Checker::Visitor& visit) {
  Progress progress(context, "reading", "pages", tree.meta.high_water);
  return engine::btree::MapPages(
      tree,
      [&](const Status& fault) {
        faults->Add(fault);
        return true;
      },
      [&](const Checker::Visit& page) {
        progress.Add(1);
        if (visit) visit(page);
      });
}

StatusOr<std::unique_ptr<engine::btree::Inspection>> OpenInspection(
    const Context& context, const std::string& path, FaultLog* faults) {
  ASSIGN_OR_RETURN(auto file,
                   engine::btree::Inspection::Open(context.env, path));
  for (const Status& fault : file->faults()) faults->Add(fault);
  return file;
}

StatusOr<std::unique_ptr<DbReader>> DbReader::Open(const Context& context,
                                                   const std::string& path) {
  FaultLog faults(context);
  ASSIGN_OR_RETURN(auto file, OpenInspection(context, path, &faults));
  const int newest = file->metas().Newest();
  if (newest < 0) {
    return DataLossError(Format("{}: no valid meta page", path));
  }
  const engine::btree::Tree tree = file->TreeOf(newest);
  RETURN_IF_ERROR(CheckLink(tree.raw, RootOf(tree.meta, tree.mark)));
  return std::unique_ptr<DbReader>(
      new DbReader(context, std::move(file), faults, tree));
}

std::vector<std::string> DbReader::BucketNames() {
  std::vector<std::string> names;
  uint64_t pages_left = kNamePagesMax;
  AddNames(PageId(tree_.meta.root.root), &pages_left, &names);
  return names;
}

void DbReader::AddNames(PageId id, uint64_t* pages_left,
                        std::vector<std::string>* names) {
  if (*pages_left == 0) return;  // a damaged tree may have a cycle
  --*pages_left;
  const auto page = tree_.raw.Read(id);
  if (!page.ok()) {
    faults_.Add(page.status());
    return;
  }
  engine::btree::Item item;
  for (int i = 0; i < page->count() && page->Get(i, &item); ++i) {
    if (!page->is_leaf()) {
      AddNames(item.child, pages_left, names);
    } else if (item.flags == engine::btree::kBucketFlag) {
      names->emplace_back(item.key);
    }
  }
}

void DbReader::ForEach(std::string_view bucket,
                       const std::function<bool(const Record&)>& visit) {
  if (bucket != engine::TableName(engine::Table::kKey)) {
    return ForEachStored(bucket, visit);
  }
  engine::btree::RowDecoder decoder(tree_.raw, tree_.meta);
  ForEachStored(bucket, [&](const Record& record) {
    bool more = true;
    const Status read =
        decoder.ForEachRow(record.key, record.value, [&](auto key, auto row) {
          more = visit({record.page, record.element, key, row, record.damaged});
          return more;
        });
    if (!read.ok()) faults_.Add(read);
    return more;
  });
}

void DbReader::ForEachStored(std::string_view bucket,
                             const std::function<bool(const Record&)>& visit) {
  const PageId root(tree_.meta.root.root);
  auto found = engine::btree::FindBucket(tree_.source, root, bucket);
  const bool root_damaged = !found.ok();
  if (root_damaged) {
    faults_.Add(found.status());
    found = engine::btree::FindBucket(tree_.raw, root, bucket);
    if (!found.ok()) return;
  }
  if (!found->exists) return;
  if (found->root == 0) {
    VisitLeaf(found->where, found->leaf, root_damaged, visit);
    return;
  }
  // Walk only this bucket's tree.
  engine::btree::Meta meta = tree_.meta;
  meta.root.root = found->root;
  meta.freelist = engine::btree::kNoFreelist;
  bool go_on = true;
  Checker checker(tree_.raw, meta, engine::btree::CheckDepth::kStrict,
                  [&](const Status& fault) {
                    if (go_on) faults_.Add(fault);
                    return go_on;
                  });
  Progress progress(context_, "reading", "pages", meta.high_water);
  checker.SetVisitor([&](const Checker::Visit& page) {
    progress.Add(1);
    const Status sum =
        page.is_inline ? Status::Ok() : tree_.source.ChecksumStateOf(page.id);
    if (go_on && !sum.ok()) faults_.Add(sum);
    if (!go_on || !page.page.is_leaf() || !page.bucket.empty()) return;
    go_on = VisitLeaf(page.id, page.page, !sum.ok(), visit);
  });
  checker.Walk({.root_link = found->link});
}

void DbReader::ForEachChange(
    const std::function<bool(const ChangeRecord&)>& visit) {
  ForEach(engine::TableName(engine::Table::kKey), [&](const Record& record) {
    const std::string where = Format("element {}: ", record.element);
    ChangeRecord change;
    if (!engine::ParseRevisionKey(record.key, &change.id, &change.tombstone)) {
      faults_.Add(tree_.source.Damaged(
          record.page,
          Format("{}key {} is not a revision", where, Printable(record.key))));
      return true;
    }
    const StatusOr<KeyValue> kv = engine::DecodeKeyValue(record.value);
    if (!kv.ok()) {
      faults_.Add(
          tree_.source.Damaged(record.page, where + kv.status().message()));
      return true;
    }
    change.kv = *kv;
    return visit(change);
  });
}

std::optional<uint64_t> DbReader::MetaNumber(std::string_view name) {
  std::optional<uint64_t> number;
  ForEach(engine::TableName(engine::Table::kMeta), [&](const Record& record) {
    if (record.key == name && record.value.size() >= sizeof(uint64_t)) {
      number = LoadBig64(record.value.data());
    }
    return true;
  });
  return number;
}

Revision DbReader::CompactRevision() {
  const uint64_t scheduled =
      MetaNumber(engine::meta::kScheduledCompact).value_or(0);
  const uint64_t finished =
      MetaNumber(engine::meta::kFinishedCompact).value_or(0);
  return Revision(static_cast<int64_t>(std::max(scheduled, finished)));
}

}  // namespace strata::utl
