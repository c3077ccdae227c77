#ifndef STRATA_ENGINE_STORE_INDEX_NOTES_H_
#define STRATA_ENGINE_STORE_INDEX_NOTES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/index/index_file.h"
#include "engine/index/key_history.h"
#include "engine/store/lease_table.h"

// What goes with a key index into its file, and how the backend names the file.
namespace strata::engine {

// The record meta::kIndexFile. It is written once the backend has everything in
// the file, so a backend with this record is in that state or in one derived
// from it.
struct IndexFileRecord {
  uint64_t id = 0;
  Revision revision;

  std::string Encode() const;
  // Returns nullopt if `bytes` is not such a record.
  static std::optional<IndexFileRecord> Decode(std::string_view bytes);
  // The file's name within the directory of index files.
  std::string FileName() const;
};

// Adds the notes of an index file, in this order: the tombstones that no index
// entry leads to, the keys of each lease, the end.
void AddNotes(const std::vector<RemovedChange>& orphans,
              const LeaseTable& leases, IndexFileWriter* to);

struct IndexNotes {
  struct LeasedKey {
    LeaseId lease;
    std::string_view key;  // borrowed
  };
  std::vector<RemovedChange> orphans;
  std::vector<LeasedKey> leased;
};
// Returns DataLoss if the notes are truncated.
StatusOr<IndexNotes> DecodeNotes(std::string_view notes);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_INDEX_NOTES_H_
