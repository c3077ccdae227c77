#ifndef STRATA_SERVER_REPAIR_PAGE_SEARCH_H_
#define STRATA_SERVER_REPAIR_PAGE_SEARCH_H_

#include <map>
#include <vector>

#include "base/types.h"
#include "server/repair/damaged_file.h"

namespace strata::server::repair {

// The intact pages of a file, in use or free, by what their rows look like.
// Takes 24 bytes of memory for each page.
struct FoundPages {
  struct KeyLeaf {
    btree::PageId id;
    Revision first;
    Revision last;
  };

  static StatusOr<FoundPages> Search(const DamagedFile& file,
                                     const RepairOptions& options);

  // Each may also be only the first leaf of a root that has several.
  std::vector<btree::PageId> roots = {};
  std::string_view last_bucket = {};     // the highest name that any page shows
  std::vector<KeyLeaf> key_leaves = {};  // by their first revision
  std::vector<btree::PageId> dictionary_leaves = {};
  std::vector<btree::PageId> damaged_leaves = {};  // of any table
  // Of the tables for which RecognizeRow has a rule.
  std::map<engine::Table, std::vector<btree::PageId>> leaves = {};
  Revision newest = {};       // of all rows
  bool has_accounts = false;  // a leaf has users or roles
  // Pages below the high water mark that belong to no intact branch or leaf.
  uint64_t unreadable = 0;
};

// The table of a row that tells it by its form, and whose older versions do no
// harm: a lease, or a block of times or deadlines. A user is not one, because a
// free page may have an old password.
std::optional<engine::Table> RecognizeRow(const btree::Item& row);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_PAGE_SEARCH_H_
