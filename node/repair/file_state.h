#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/backend.h"
#include "node/repair/damaged_file.h"

namespace strata::node::repair {

// One state of the database: what one commit left, as far as its root page
// still leads to it. Commits never overwrite pages in use, so a file may have
// several states. This value points into the file. A default FileState is the
// empty database before the log's first entry.
struct FileState {
  enum class Origin {
    // Both meta pages are intact, and the newer one points to this state. So no
    // later state exists.
    kNewestMeta,
    // A meta page points to this state, so its pages have not been reused. But
    // it may not be the newest state.
    kOtherMeta,
    // The state's root page was found by a search of the whole file, so the
    // state may be of any age.
    kSearch,
  };

  // Reads the names of the buckets and the meta table. Returns DataLoss if the
  // meta table is damaged.
  //
  // The list of buckets may span several leaves, and a root that a search has
  // found may be only the first of them. So if its names end before
  // `last_bucket`, the later tables count as lost instead of empty.
  static StatusOr<FileState> Read(const DamagedFile& file,
                                  const btree::PageRef& root, Origin origin,
                                  std::string_view last_bucket);
  // Returns a state in which all rows of every table count as unreachable, for
  // a file without a usable root page.
  static FileState Unknown();
  // Walks all buckets, to set the gaps, `pages` and `faults`.
  Status Check(const DamagedFile& file);

  btree::Bucket BucketOf(std::string_view name) const;
  const std::vector<Gap>& GapsOf(engine::Table table) const {
    return gaps[static_cast<int>(table)];
  }
  size_t CountGaps() const;
  bool whole() const { return CountGaps() == 0 && !lacks_dictionaries; }
  bool newest() const { return origin == Origin::kNewestMeta; }

  Origin origin = Origin::kOtherMeta;
  // Whether parents store their children's checksums. Without those links, a
  // page that a later commit has reused looks like a part of this state.
  bool has_links = true;
  std::map<std::string, btree::Bucket, std::less<>> buckets = {};
  LogIndex applied = {};  // the last log entry that this state includes
  Revision compacted = {};
  std::string index_manifest = {};  // lists this state's index files

  std::array<std::vector<Gap>, engine::kTableCount> gaps = {};
  bool lacks_dictionaries = false;
  uint64_t pages = 0;  // the number of intact pages, including the metas
  std::vector<std::string> faults = {};
};

std::optional<engine::Table> TableNamed(std::string_view name);

}  // namespace strata::node::repair
