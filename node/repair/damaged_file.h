#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "engine/btree/cursor.h"
#include "engine/btree/page/meta.h"
#include "strata/repair.h"

namespace strata::node::repair {

namespace btree = engine::btree;

// A range [low, high) of a bucket's keys that its tree does not reach, because
// a page is damaged. An empty `high` means that the range has no upper bound.
struct Gap {
  bool Contains(std::string_view key) const {
    return key >= low && (high.empty() || key < high);
  }

  std::string low = {};
  std::string high = {};
};

// REQUIRES: `gaps` are in order
bool IsInGap(const std::vector<Gap>& gaps, std::string_view key);

// Reads the intact pages of a database file. The file may have any contents, or
// be missing. This object holds the file's lock, and writes nothing. Used by
// one thread.
class DamagedFile {
 public:
  struct Walked {
    std::vector<Gap> gaps = {};  // in order
    uint64_t pages = 0;          // the number of intact pages
    std::vector<std::string> faults = {};
    // The leaves in `gaps` that fail their checksum, but seem to be the version
    // of the page that their parent refers to. Some of their rows may still be
    // intact.
    std::vector<btree::PageId> damaged_leaves = {};
  };
  // The item points into the file.
  using Visit = std::function<Status(const btree::Item&)>;

  // `options` must outlive the result.
  static StatusOr<std::unique_ptr<DamagedFile>> Open(
      const std::string& path, const RepairOptions* options);

  const btree::MetaPair& metas() const { return metas_; }
  const btree::PageSource& source() const { return source_; }
  uint64_t pages() const { return source_.high_water().value(); }
  // Whether the file was written with page checksums. etcd writes none, and in
  // its files a page without a checksum counts as intact.
  bool has_checksums() const { return has_checksums_; }

  // Reads a page. Returns DataLoss unless the page is intact, has the checksum
  // that its parent recorded in `ref`, and has valid elements in order and
  // within the key bounds of `ref`.
  StatusOr<btree::Page> Read(const btree::PageRef& ref) const;
  // Returns the page if its header says that it is a leaf, without verifying
  // its checksum. The caller must verify each element by other means.
  std::optional<btree::Page> ReadUncheckedLeaf(btree::PageId id) const;

  // Visits the elements that the bucket's tree reaches, in order. Fails only if
  // `visit` does, or the repair is canceled during `step`.
  StatusOr<Walked> Walk(const btree::Bucket& bucket, const char* step,
                        const Visit& visit) const;

 private:
  class Walker;

  DamagedFile(std::string path, const RepairOptions* options)
      : path_(std::move(path)), options_(options) {}
  Status Load();
  void GuessLayout(uint64_t bytes);

  const std::string path_;
  const RepairOptions* const options_;
  std::unique_ptr<File> file_;
  std::unique_ptr<Mapping> mapping_;
  btree::MetaPair metas_;
  // Reads pages without verifying their checksums; Read verifies them.
  btree::PageSource source_;
  bool has_checksums_ = true;
};

// REQUIRES: `page` is from DamagedFile::Read
inline btree::Item ItemAt(const btree::Page& page, int i) {
  btree::Item item;
  btree::GetLinked(page, i, &item);
  return item;
}

}  // namespace strata::node::repair
