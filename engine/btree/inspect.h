#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "engine/btree/checker.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/page/page.h"

// For tools that inspect a file: damage is reported, not refused.
namespace strata::engine::btree {

// The pages of one meta's state, as far as they are in the file.
struct Tree {
  // The meta's, but with a high water mark that is inside the file.
  Meta meta;
  PageSource source;  // checks the checksums
  PageSource raw;     // does not, to read damaged pages
  std::shared_ptr<PageNotes> notes;
  Mark mark;  // zeros if the meta has none
};

// A file opened for inspection; nothing is ever written. Used by one thread.
class Inspection {
 public:
  // Takes the file's lock. If it is in use, returns Unavailable and names the
  // holder.
  static StatusOr<std::unique_ptr<Inspection>> Open(Env* env,
                                                    const std::string& path);

  const std::string& path() const { return file_->path(); }
  uint64_t file_bytes() const { return file_bytes_; }
  const char* data() const { return mapping_ ? mapping_->data() : nullptr; }
  // From a valid meta; a guess if there is none.
  uint32_t page_size() const { return page_size_; }
  // The number of complete pages in the file.
  uint64_t pages() const { return file_bytes_ / page_size_; }

  const MetaPair& metas() const { return metas_; }
  // The faults in the metas and the file's length, each as the DataLoss that an
  // open would return.
  const std::vector<Status>& faults() const { return faults_; }
  // REQUIRES: the meta is valid
  Tree TreeOf(int slot) const;

 private:
  explicit Inspection(std::unique_ptr<File> file) : file_(std::move(file)) {}
  Status Load();
  void RefuseHalfMetas();
  void AddFault(uint64_t offset, const std::string& what);

  const std::unique_ptr<File> file_;
  uint64_t file_bytes_ = 0;
  uint32_t page_size_ = 0;
  MetaPair metas_;
  std::vector<Status> faults_;
  std::unique_ptr<Mapping> mapping_;
};

enum class PageRole : uint8_t {
  kUnreached,  // below damage, or nowhere
  kMeta,
  kBranch,
  kLeaf,
  kFreelist,
  kOverflow,  // continues another page
  kFree,
  kDamaged,  // referenced by a tree, but not a tree page
};
// "leaf"
const char* PageRoleName(PageRole role);

struct PageUse {
  PageRole role = PageRole::kUnreached;
  uint16_t count = 0;       // of elements, or of free ids
  uint32_t overflow = 0;    // pages that follow
  uint32_t bucket = 0;      // into PageMap::buckets
  int depth = 0;            // below its bucket's root
  PageId parent = {};       // whose element leads here; whose overflow it is
  uint64_t used_bytes = 0;  // of header, elements, keys and values
};

// The role of each page below the high water mark.
struct PageMap {
  std::vector<PageUse> pages;
  // Names with '/' between nested ones; the first is "", the bucket of buckets.
  std::vector<std::string> buckets = {""};
  uint64_t faults = 0;
};

// Walks all of `tree`, checks it as kStrict does, with its freelist and all
// checksums, and passes each fault to `report`. `visit`, which may be null,
// sees each page, even one with a wrong checksum, if it is still well-formed.
PageMap MapPages(const Tree& tree, const Checker::Report& report,
                 const Checker::Visitor& visit);

// The number of bytes of `page` that are in use.
uint64_t UsedBytes(const Page& page);

}  // namespace strata::engine::btree
