#ifndef STRATA_SERVER_REPAIR_FILE_STATE_H_
#define STRATA_SERVER_REPAIR_FILE_STATE_H_

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/backend.h"
#include "server/repair/damaged_file.h"

namespace strata::server::repair {

// The database after one commit, as far as its root page still leads to it. It
// points into the file. The default is the empty state before the first entry.
struct FileState {
  enum class Origin {
    kNewestMeta,  // both metas are intact, so no later state was committed
    kOtherMeta,   // its pages have not been reused
    kSearch,      // of any age
  };

  // Reads the names and the meta table. DataLoss if that is damaged.
  // A root that was found by a search must have the names up to `last_bucket`.
  static StatusOr<FileState> Read(const DamagedFile& file,
                                  const btree::PageRef& root, Origin origin,
                                  std::string_view last_bucket);
  // A state of which no row is known.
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
  // Whether another commit's version of a page would be noticed.
  bool has_links = true;
  std::map<std::string, btree::Bucket, std::less<>> buckets = {};
  LogIndex applied = {};
  Revision compacted = {};
  std::string index_manifest = {};

  std::array<std::vector<Gap>, engine::kTableCount> gaps = {};
  bool lacks_dictionaries = false;
  uint64_t pages = 0;  // intact ones, with the metas
  std::vector<std::string> faults = {};
};

std::optional<engine::Table> TableNamed(std::string_view name);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_FILE_STATE_H_
