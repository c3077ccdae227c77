#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "engine/btree/inspect.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/history/check.h"
#include "engine/key_value.h"

namespace strata::node::repair {

// Returns what is wrong with a row of the key table, or nothing if it is valid.
std::optional<std::string> FaultOfChange(engine::ChangeId id, bool tombstone,
                                         std::string_view row);

// Checks one state of a database file: its pages, the rows of its key table and
// its kept history. This is the definition of an intact file that `stratautl db
// check`, `db advice` and the repair share. Used by one thread.
class RowChecker {
 public:
  using Report = std::function<void(const Status& fault)>;
  // Sees each page that the state reaches. An error ends the check.
  using VisitPage = std::function<Status(const engine::btree::Checker::Visit&)>;

  // `file` must outlive this object. REQUIRES: the meta in `slot` is valid
  RowChecker(const engine::btree::Inspection* file, int slot, Report report);

  // Reports each fault, and fails only if `visit` does. Call once.
  StatusOr<engine::btree::PageMap> Run(const VisitPage& visit);

  const engine::btree::Tree& tree() const { return tree_; }
  uint64_t records() const { return records_; }    // in all buckets
  Revision revision() const { return revision_; }  // of the newest change

 private:
  void AddFault(const Status& fault);
  void CheckLeaf(const engine::btree::Checker::Visit& leaf);
  void CheckChange(engine::btree::PageId page, int element,
                   std::string_view key, std::string_view row);

  const engine::btree::Inspection& file_;
  const engine::btree::Tree tree_;
  const Report report_;
  engine::btree::RowDecoder decoder_;
  engine::keep::TableChecker kept_;
  bool has_faults_ = false;
  uint64_t records_ = 0;
  Revision revision_;
};

}  // namespace strata::node::repair
