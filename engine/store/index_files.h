#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/loop/reclaimer.h"
#include "base/random.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/index/key_index.h"
#include "engine/index/run_writer.h"
#include "engine/read/keyspace.h"
#include "engine/store_options.h"

// The directory of index files, and how the backend names them.
namespace strata::engine {

// The record meta::kIndexFile. It is written once the files are durable and the
// backend has all their changes, so a backend with this record is in that state
// or in one derived from it.
struct IndexManifest {
  std::string Encode() const;
  // Returns nullopt for a record of another version.
  static std::optional<IndexManifest> Decode(std::string_view bytes);
  friend bool operator==(const IndexManifest&, const IndexManifest&) = default;

  std::vector<uint64_t> files = {};  // oldest first
  Revision revision = {};            // of the last file
  SweepState swept = {};
};

// The record meta::kRowCounts, which is written when a compaction is requested;
// empty if the index has no files that end before the compaction.
// REQUIRES: no revision is in progress
std::string EncodeRowCounts(const Keyspace& keyspace);
// Whether that record proves that no program has erased a row after `revision`,
// although `compacted` is later. Reads the keys of those rows.
bool HasAllRowsAfter(const View& view, Revision revision, Revision compacted);

// Opens the files that a view names, in constant time for each. They then stay
// readable even if their writer removes them. Immutable.
class IndexFileOpener {
 public:
  IndexFileOpener(const View& view, Env* env, const std::string& directory,
                  const Residence& residence = {})
      : status_(Open(view, env, directory, residence)) {}

  // Why the files are unusable. OK if the view names none.
  const Status& status() const { return status_; }
  // Whether `view` names the same files.
  bool IsFor(const View& view) const;
  const IndexManifest& manifest() const { return manifest_; }
  const std::vector<SortedRun::Pointer>& runs() const { return runs_; }

 private:
  Status Open(const View& view, Env* env, const std::string& directory,
              const Residence& residence);

  IndexManifest manifest_;
  std::vector<SortedRun::Pointer> runs_;
  const Status status_;
};

// Creates and removes index files. Used by one thread at a time.
class IndexDirectory {
 public:
  // `clock` seeds the names. `reclaim_on`: see Reclaimer.
  IndexDirectory(IndexFileOptions options, const Loop* clock, Loop* reclaim_on)
      : options_(std::move(options)), clock_(clock), reclaimer_(reclaim_on) {}

  // A new file or, without `in_file`, memory.
  StatusOr<RunOutput> NewOutput(bool in_file, Revision revision);
  // Removes all files but `ids`. A file that cannot be
  // removed is left to a later call. Unless `urgent`, their space is freed
  // gradually.
  void RemoveAllBut(const std::vector<uint64_t>& ids, bool urgent = false);

 private:
  const IndexFileOptions options_;
  const Loop* const clock_;
  Reclaimer reclaimer_;
  uint64_t last_id_ = 0;
};

// The ids of those layers that are files.
std::vector<uint64_t> FileIds(LayerSpan layers);

// If all keys in the range of the oldest layer were deleted by `swept`, returns
// that layer and the adjacent ones that have deleted them; otherwise nothing.
// The layers in between have no key in that range, so a merge may skip them.
StatusOr<Layers> FindDeadLayer(LayerSpan layers, Revision swept);

// The options of an index whose files have `file_bytes`.
KeyIndex::Options IndexOptions(const IndexFileOptions& options,
                               uint64_t file_bytes);

}  // namespace strata::engine
