#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/arena.h"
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
// in memory. The pages it reads are its own, or of the state that `meta` names.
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
  // A bucket may be changed many times. Keeps no reference to the changes.
  // REQUIRES: `changes` as SortChanges() leaves them
  Status Apply(std::string_view bucket, std::span<const Change> changes);
  // Makes an empty bucket where there is none.
  Status CreateBucket(std::string_view bucket);
  // Rewrites and packs the leaves that contain the sorted `keys`. Otherwise
  // like Apply().
  Status Touch(std::string_view bucket, const std::vector<std::string>& keys);

  // The bucket with the changes so far. Valid until its next change.
  StatusOr<Bucket> ReadBucket(std::string_view name) const;

  // Has `write` put the dirty pages into the file, and frees their memory.
  // `write` returns the pages of meta(), valid until its next call.
  using PageWriter =
      std::function<StatusOr<PageSource>(const std::vector<DirtyRun>& sorted)>;
  Status Spill(const PageWriter& write);
  bool should_spill() const { return buffers_->full(); }

  void SetVersion(uint32_t version) { meta_.version = version; }

  // Writes the bucket of buckets and the freelist. False if nothing changed;
  // then there is nothing to commit.
  StatusOr<bool> Finish();

  TxId id() const { return TxId(meta_.tx); }
  const Meta& meta() const { return meta_; }
  uint32_t root_link() const { return root_link_; }
  uint32_t freelist_link() const { return freelist_link_; }
  // The pages that were not spilled. Sorted after Finish().
  const std::vector<DirtyRun>& dirty() const { return dirty_; }
  // The pages that the transaction took. Some may be in freed() too.
  const std::vector<PageRun>& allocated() const { return allocated_; }
  // The pages that are no longer used, including those that only this
  // transaction used.
  const std::vector<PageRun>& freed() const { return freed_; }
  // The number of pages in use after the commit, given the number before it.
  uint64_t UsedPages(uint64_t before) const {
    return before + allocated_pages_ - freed_pages_;
  }

 private:
  // A run that the transaction wrote and no longer needs.
  struct Spare {
    PageId first;
    char* bytes = nullptr;  // in the buffers, if they may be overwritten
  };
  // A bucket's element in the bucket of buckets.
  struct BucketValue {
    std::string bytes;
    uint32_t link = 0;
  };

  StatusOr<PageRef> WritePiece(const Piece& piece) override;
  StatusOr<Page> ReadPage(const PageRef& ref) override;
  void FreePage(PageId id) override;

  bool IsOwn(PageId id) const { return freelist_->TakenBy(id) == this->id(); }
  // dirty_.end() if the page is not in the buffers.
  std::vector<DirtyRun>::iterator FindDirty(PageId id);
  void SortDirty();
  void FreeRun(PageRun run);
  Spare TakePages(uint64_t count);
  PageId AllocatePages(uint64_t count);
  // `bytes` of `run` are the page; the rest becomes zeros and the checksum.
  void AddDirty(PageId first, std::span<char> run, size_t bytes);
  Status PutBucket(std::string_view name, const Bucket& bucket, Node root,
                   TreeMerge* merge);
  bool CanBeInline(const Node& root) const;
  void CutTail();
  Status WriteFreelist();

  const PageSource source_;
  PageSource spilled_;  // the file after the last Spill()
  const Options options_;
  Freelist* const freelist_;
  PageBuffers* const buffers_;
  Meta meta_;  // as it will be
  uint32_t root_link_ = 0;
  uint32_t freelist_link_ = 0;
  std::vector<DirtyRun> dirty_;
  // By their number of pages. No state shows them, so they are reused at once.
  std::map<uint64_t, std::vector<Spare>> spares_;
  Arena read_;  // copies of the dirty pages that the current merge has read
  std::vector<PageRun> allocated_;
  std::vector<PageRun> freed_;
  uint64_t allocated_pages_ = 0;
  uint64_t freed_pages_ = 0;
  std::map<std::string, BucketValue, std::less<>> buckets_;  // changed ones
};

}  // namespace strata::engine::btree
