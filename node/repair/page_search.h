#pragma once

#include <map>
#include <vector>

#include "base/types.h"
#include "node/repair/damaged_file.h"

namespace strata::node::repair {

// All intact pages of a file, whether they are in use or free. A page does not
// say which table it belongs to, so they are classified by the form of their
// rows. This value takes 24 bytes of memory for each page.
struct FoundPages {
  struct KeyLeaf {
    btree::PageId id;
    Revision first;
    Revision last;
  };

  static StatusOr<FoundPages> Search(const DamagedFile& file,
                                     const RepairOptions& options);

  // The candidates for a state's root: pages that begin the list of buckets. If
  // that list has several leaves, only the first of them is here.
  std::vector<btree::PageId> roots = {};
  std::string_view last_bucket = {};     // the highest name that any page shows
  std::vector<KeyLeaf> key_leaves = {};  // by their first revision
  std::vector<btree::PageId> dictionary_leaves = {};
  std::vector<btree::PageId> damaged_leaves = {};  // of any table
  // The leaves of the tables that RecognizeRow knows.
  std::map<engine::Table, std::vector<btree::PageId>> leaves = {};
  Revision newest = {};       // the highest revision of any row
  bool has_accounts = false;  // a leaf has users or roles
  // Pages below the high water mark that belong to no intact branch or leaf.
  uint64_t unreadable = 0;
};

// Guesses a row's table from its form, if it is a lease, or a block of times,
// deadlines or kept versions. For those tables an older copy of a row does
// little harm. Users are left out on purpose, because a free page may have an
// old password.
std::optional<engine::Table> RecognizeRow(const btree::Item& row);

}  // namespace strata::node::repair
