#pragma once

#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/btree/cursor.h"
#include "engine/btree/freelist.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/page/page_buffers.h"
#include "engine/btree/tree.h"

namespace strata::engine::btree {

// Consecutive pages to write, with their checksum.
struct DirtyRun {
  PageId first;
  std::string_view bytes;  // of the transaction's buffers
};

// Sorts by key and keeps the last change of each key.
void SortChanges(std::vector<Change>* changes);

// Builds the next state: changes buckets and collects the pages to be written,
// entirely in memory. The pages it reads are of the state that `meta` names.
// Used by one thread, once.
//
//   Transaction tx(source, meta, &freelist, &buffers, options);
//   tx.Apply("key", changes); ...; tx.Finish();
//   ...write tx.dirty(), then tx.meta()...; freelist.Commit();
//
// After an error: freelist.Rollback(tx.id()).
class Transaction : private NodeSink {
 public:
  struct Options {
    double fill = 0.9;
    bool freelist_sync = false;
    // A commit that shrinks the file. It is made even if nothing changed, and
    // drops the free pages at the file's end.
    bool shrink = false;
  };

  // `buffers` outlives the transaction, which has exclusive use of it.
  Transaction(const PageSource& source, const Meta& meta, Freelist* freelist,
              PageBuffers* buffers, const Options& options);
  ~Transaction() override;
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // Changes one bucket, which is made if it is missing and something is put.
  // Each bucket at most once. The changes' bytes must outlive the transaction.
  // REQUIRES: `changes` as SortChanges() leaves them
  Status Apply(std::string_view bucket, const std::vector<Change>& changes);
  // Makes an empty bucket where there is none.
  Status CreateBucket(std::string_view bucket);
  // Rewrites and packs the leaves that contain the sorted `keys`. Otherwise
  // like Apply().
  Status Touch(std::string_view bucket, const std::vector<std::string>& keys);

  void SetVersion(uint32_t version) { meta_.version = version; }

  // Writes the bucket of buckets and the freelist. False if nothing changed;
  // then there is nothing to commit.
  StatusOr<bool> Finish();

  TxId id() const { return TxId(meta_.tx); }
  const Meta& meta() const { return meta_; }
  uint32_t root_link() const { return root_link_; }
  uint32_t freelist_link() const { return freelist_link_; }
  // Sorted.
  const std::vector<DirtyRun>& dirty() const { return dirty_; }
  // The pages that are no longer used, including those that only this
  // transaction used.
  const std::vector<PageRun>& freed() const { return freed_; }
  // The number of pages in use after the commit, given the number before it.
  uint64_t UsedPages(uint64_t before) const {
    return before + allocated_pages_ - freed_pages_;
  }

 private:
  StatusOr<PageRef> WritePiece(const Piece& piece) override;
  StatusOr<Page> ReadPage(const PageRef& ref) override;
  void FreePage(PageId id) override;

  // dirty_.end() if the transaction did not write the page.
  std::vector<DirtyRun>::iterator FindDirty(PageId id);
  PageId AllocatePages(uint64_t count);
  // `bytes` of `run` are the page; the rest becomes zeros and the checksum.
  void AddDirty(PageId first, std::span<char> run, size_t bytes);
  Status PutBucket(std::string_view name, const Bucket& bucket, Node root,
                   TreeMerge* merge);
  bool CanBeInline(const Node& root) const;
  void CutTail();
  Status WriteFreelist();

  const PageSource source_;
  const Options options_;
  Freelist* const freelist_;
  PageBuffers* const buffers_;
  Meta meta_;  // as it will be
  uint32_t root_link_ = 0;
  uint32_t freelist_link_ = 0;
  std::vector<DirtyRun> dirty_;
  std::vector<PageRun> freed_;
  uint64_t allocated_pages_ = 0;
  uint64_t freed_pages_ = 0;
  // The changes to the bucket of buckets.
  std::vector<Change> buckets_;
  std::deque<std::string> bucket_bytes_;  // their names and values
};

}  // namespace strata::engine::btree
