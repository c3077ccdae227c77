#include "node/repair/row_checker.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node::repair {

std::optional<std::string> FaultOfChange(engine::ChangeId id, bool tombstone,
                                         std::string_view row) {
  // An empty row is valid: a restore that bumps the revision writes one to
  // record the new revision, as etcdutl does.
  if (row.empty() && !tombstone && id.sub == 0) return std::nullopt;
  const StatusOr<KeyValue> kv = engine::DecodeKeyValue(row);
  if (!kv.ok()) return "the value is not a valid KeyValue";
  if (tombstone) return std::nullopt;
  if (kv->mod_revision != id.main) {
    return Format("the value has revision {}, but the key has {}",
                  kv->mod_revision, id.main);
  }
  if (kv->create_revision > kv->mod_revision ||
      kv->create_revision < Revision(1) || kv->version < 1) {
    return "the KeyValue has invalid revisions or an invalid version";
  }
  return std::nullopt;
}

RowChecker::RowChecker(const engine::btree::Inspection* file, int slot,
                       Report report)
    : file_(*file),
      tree_(file->TreeOf(slot)),
      report_(std::move(report)),
      decoder_(tree_.raw, tree_.meta),
      has_faults_(!file->faults().empty()) {}

StatusOr<engine::btree::PageMap> RowChecker::Run(const VisitPage& visit) {
  if (!decoder_.catalog().ok()) AddFault(decoder_.catalog().status());
  Status visited;
  engine::btree::PageMap map = engine::btree::MapPages(
      tree_,
      [this](const Status& fault) {
        AddFault(fault);
        return true;
      },
      [&](const engine::btree::Checker::Visit& page) {
        if (visited.ok()) visited = visit(page);
        if (visited.ok() && page.page.is_leaf()) CheckLeaf(page);
      });
  RETURN_IF_ERROR(visited);
  // Report wrong sizes of kept history only if there was no other fault,
  // because any other fault makes rows go missing.
  if (const Status sizes = kept_.Finish(); !has_faults_ && !sizes.ok())
    AddFault(sizes.WithContext(file_.path()));
  return map;
}

void RowChecker::AddFault(const Status& fault) {
  has_faults_ = true;
  report_(fault);
}

void RowChecker::CheckLeaf(const engine::btree::Checker::Visit& leaf) {
  const auto is_of = [&leaf](engine::Table table) {
    return leaf.bucket.size() == 1 &&
           leaf.bucket[0] == engine::TableName(table);
  };
  const bool has_changes = is_of(engine::Table::kKey);
  const bool is_kept = is_of(engine::Table::kKept);
  engine::btree::Item item;
  for (int i = 0; i < leaf.page.count() && leaf.page.Get(i, &item); ++i) {
    if (item.flags != 0) continue;
    if (!has_changes) {
      ++records_;
      const Status row =
          is_kept ? kept_.Add(item.key, item.value) : Status::Ok();
      if (!row.ok()) AddFault(tree_.source.Damaged(leaf.id, row.message()));
      continue;
    }
    const Status read =
        decoder_.ForEachRow(item.key, item.value, [&](auto key, auto row) {
          ++records_;
          CheckChange(leaf.id, i, key, row);
          return true;
        });
    // A damaged dictionary is reported once, not for each row.
    if (!read.ok() && decoder_.catalog().ok()) AddFault(read);
  }
}

void RowChecker::CheckChange(engine::btree::PageId page, int element,
                             std::string_view key, std::string_view row) {
  engine::ChangeId id;
  bool tombstone = false;
  std::optional<std::string> fault;
  if (engine::ParseRevisionKey(key, &id, &tombstone)) {
    revision_ = std::max(revision_, id.main);
    fault = FaultOfChange(id, tombstone, row);
  } else {
    fault = Format("key {} is not a revision", Printable(key));
  }
  if (!fault) return;
  AddFault(
      tree_.source.Damaged(page, Format("element {}: {}", element, *fault)));
}

}  // namespace strata::node::repair
