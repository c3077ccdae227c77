#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/transaction.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// The file: its lock, its length, its mapping, and the order of a commit's
// writes. Used by one thread; the mappings that it returns may outlive it.
class PageFile {
 public:
  // Opens and locks `path`; NotFound if it is missing.
  static StatusOr<std::unique_ptr<PageFile>> Open(Env* env,
                                                  const std::string& path,
                                                  const BtreeOptions& options);

  // Atomically creates a file with empty tables: after a crash it is either
  // complete or missing.
  static Status Create(Env* env, const std::string& path,
                       const BtreeOptions& options);

  // Reads the metas and maps the file.
  StatusOr<FoundMeta> Load();
  // Reads both metas again.
  Status CheckMetas() const;

  // Everything `meta` names is in the mapping.
  const std::shared_ptr<const Mapping>& mapping() const { return mapping_; }
  PageSource Source(const Meta& meta) const;

  // Grows the file for all pages below meta.high_water, then writes pages and
  // meta, in an order such that a crash leaves the state before or the one
  // after: grow, sync; pages, sync; meta, sync. `*decided` reports whether the
  // outcome of a failure is known. If it is not, the file must not be written
  // again.
  Status Commit(const Meta& meta, const std::optional<Mark>& mark,
                const std::vector<DirtyRun>& dirty, bool* decided);

  // Grows the file and writes pages for a later Commit, which syncs both.
  Status WriteAhead(const Meta& meta, const std::vector<DirtyRun>& dirty);

  // Truncates the file to `pages` pages, or to the pages of either meta if
  // those are more, and syncs. The caller ensures that no view has more. A
  // failure leaves the file unchanged.
  Status Cut(uint64_t pages);

  // Overwrites free pages with zeros, unless they are zero already, and syncs.
  // REQUIRES: a Commit has succeeded, and neither meta uses these pages
  Status Wipe(const std::vector<PageRun>& runs);

  // With options.mlock: an error, once, if the file has outgrown the limit.
  Status TakeLockFailure() { return std::exchange(lock_failure_, {}); }

  // The transactions whose states read-only opens use (pinned_backend.h).
  StatusOr<std::vector<uint64_t>> ReadMarks() const {
    return file_->ReadMarks();
  }

  uint64_t file_bytes() const { return file_bytes_; }
  // Pages that the file must have for either meta.
  uint64_t meta_pages() const { return std::max(pages_[0], pages_[1]); }
  const std::string& path() const { return file_->path(); }

 private:
  PageFile(std::unique_ptr<File> file, const BtreeOptions& options)
      : file_(std::move(file)), options_(options) {}

  Status Grow(uint64_t bytes, bool sync = true);
  Status Map(uint64_t bytes);
  void LockInMemory();
  Status WriteRuns(const std::vector<DirtyRun>& dirty, uint32_t page_size);
  Status WritePages(uint64_t offset, std::string_view pages);
  Status WriteMeta(const Meta& meta, const std::optional<Mark>& mark);
  bool HasSameMetas() const;
  Status RewriteNewestMeta();
  Status Sync();

  std::unique_ptr<File> file_;
  const BtreeOptions options_;
  uint64_t file_bytes_ = 0;
  uint64_t cached_bytes_ = 0;     // written, but writeback not started
  bool meta_is_durable_ = false;  // the newest; not known after an open
  int slot_ = 0;                  // of the newest meta
  // High water marks of the newest meta and the older one.
  std::array<uint64_t, 2> pages_ = {};
  uint32_t page_size_ = 0;
  std::shared_ptr<const Mapping> mapping_;
  bool all_locked_ = true;  // see LockInMemory
  Status lock_failure_;
  std::string together_;  // the buffer of one write; reused
};

}  // namespace strata::engine::btree
