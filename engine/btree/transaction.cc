#include "engine/btree/transaction.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "engine/backend.h"
#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {

void SortChanges(std::vector<Change>* changes) {
  auto before = [](const Change& a, const Change& b) {
    return KeyLess(a.key, b.key);
  };
  auto not_before = [&](const Change& a, const Change& b) {
    return !before(a, b);
  };
  if (std::adjacent_find(changes->begin(), changes->end(), not_before) ==
      changes->end()) {
    return;
  }
  std::stable_sort(changes->begin(), changes->end(), before);
  auto out = changes->begin();
  for (auto at = changes->begin(); at != changes->end(); ++at) {
    if (at + 1 != changes->end() && (at + 1)->key == at->key) continue;
    *out++ = *at;
  }
  changes->erase(out, changes->end());
}

Transaction::Transaction(const PageSource& source, const Meta& meta,
                         Freelist* freelist, PageBuffers* buffers,
                         const Options& options)
    : source_(source),
      options_(options),
      freelist_(freelist),
      buffers_(buffers),
      meta_(meta) {
  ++meta_.tx;
}

Transaction::~Transaction() { buffers_->Reset(); }

Status Transaction::Apply(std::string_view name,
                          const std::vector<Change>& changes) {
  if (changes.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(Bucket bucket,
                   FindBucket(source_, PageId(meta_.root.root), name));
  TreeMerge merge(&source_, this, buffers_, options_.fill,
                  /*dense=*/name == TableName(Table::kKept));
  std::optional<Node> root;
  if (!bucket.exists) {
    const bool puts = std::any_of(
        changes.begin(), changes.end(),
        [](const Change& change) { return !change.erase && !change.touch; });
    if (!puts) return Status::Ok();
  }
  if (bucket.root == 0) {
    ASSIGN_OR_RETURN(root,
                     merge.MergeInline(bucket.where, bucket.leaf, changes));
  } else {
    ASSIGN_OR_RETURN(root, merge.Merge(bucket.top(), changes));
  }
  if (!root) return Status::Ok();
  return PutBucket(name, bucket, std::move(*root), &merge);
}

Status Transaction::CreateBucket(std::string_view name) {
  ASSIGN_OR_RETURN(Bucket bucket,
                   FindBucket(source_, PageId(meta_.root.root), name));
  if (bucket.exists) return Status::Ok();
  TreeMerge merge(&source_, this, buffers_, options_.fill);
  return PutBucket(name, bucket, Node(), &merge);
}

Status Transaction::Touch(std::string_view bucket,
                          const std::vector<std::string>& keys) {
  std::vector<Change> changes;
  changes.reserve(keys.size());
  for (const std::string& key : keys) {
    changes.push_back({.key = key, .value = {}, .touch = true});
  }
  return Apply(bucket, changes);
}

StatusOr<bool> Transaction::Finish() {
  std::vector<Change> changes = buckets_;
  if (options_.shrink)
    changes.push_back({.key = {}, .value = {}, .touch = true});
  SortChanges(&changes);
  TreeMerge merge(&source_, this, buffers_, options_.fill);
  ASSIGN_OR_RETURN(std::optional<Node> root,
                   merge.Merge({PageId(meta_.root.root)}, changes));
  if (!root) return false;
  ASSIGN_OR_RETURN(const PageRef page, merge.WriteRoot(std::move(*root)));
  meta_.root.root = page.id.value();
  root_link_ = page.link;
  RETURN_IF_ERROR(WriteFreelist());
  std::sort(
      dirty_.begin(), dirty_.end(),
      [](const DirtyRun& a, const DirtyRun& b) { return a.first < b.first; });
  return true;
}

// Sets the bucket's element in its parent: with the tree's root, or with its
// one leaf if that is small.
Status Transaction::PutBucket(std::string_view name, const Bucket& bucket,
                              Node root, TreeMerge* merge) {
  BucketHeader header = {0, bucket.sequence};
  std::string& value = bucket_bytes_.emplace_back();
  PageRef page;
  if (CanBeInline(root)) {
    const Piece leaf = WholeNode(root);
    value.resize(sizeof header + leaf.bytes);
    EncodePiece(leaf, PageId(0), 0, value.data() + sizeof header);
  } else {
    ASSIGN_OR_RETURN(page, merge->WriteRoot(std::move(root)));
    header.root = page.id.value();
    value.resize(sizeof header);
  }
  std::memcpy(value.data(), &header, sizeof header);
  buckets_.push_back({.key = bucket_bytes_.emplace_back(name),
                      .value = value,
                      .flags = kBucketFlag,
                      .link = page.link});
  return Status::Ok();
}

// bbolt's rule: one leaf of at most a quarter page without buckets in it.
bool Transaction::CanBeInline(const Node& root) const {
  return root.leaf && NodeBytes(root) <= meta_.page_size / 4 &&
         std::none_of(root.items.begin(), root.items.end(),
                      [](const Item& item) { return item.flags != 0; });
}

StatusOr<PageRef> Transaction::WritePiece(const Piece& piece) {
  const uint64_t pages = PagesForBytes(piece.bytes, meta_.page_size);
  const PageId id = AllocatePages(pages);
  const size_t bytes = pages * meta_.page_size;
  char* const run = buffers_->Take(bytes);
  EncodePiece(piece, id, static_cast<uint32_t>(pages - 1), run);
  AddDirty(id, {run, bytes}, piece.bytes);
  return PageRef{id, LinkTo({run, bytes})};
}

void Transaction::AddDirty(PageId first, std::span<char> run, size_t bytes) {
  std::fill(run.begin() + static_cast<ptrdiff_t>(bytes), run.end(), '\0');
  Seal(run.data(), run.size());
  dirty_.push_back({first, {run.data(), run.size()}});
}

StatusOr<Page> Transaction::ReadPage(const PageRef& ref) {
  auto dirty = FindDirty(ref.id);
  if (dirty == dirty_.end()) return Follow(source_, ref);
  Page page;
  const char* reason = nullptr;
  CHECK(Page::Parse(dirty->bytes, &page, &reason)) << reason;
  return page;
}

void Transaction::FreePage(PageId id) {
  uint64_t pages = 0;
  if (auto dirty = FindDirty(id); dirty != dirty_.end()) {
    // Bytes that were read from it stay valid in the buffers.
    pages = dirty->bytes.size() / meta_.page_size;
    dirty_.erase(dirty);
  } else {
    pages = uint64_t{source_.header(id).overflow} + 1;
  }
  freed_.push_back({id, pages});
  freed_pages_ += pages;
  freelist_->Free(this->id(), freed_.back());
}

std::vector<DirtyRun>::iterator Transaction::FindDirty(PageId id) {
  if (freelist_->TakenBy(id) != this->id()) return dirty_.end();
  return std::find_if(dirty_.begin(), dirty_.end(),
                      [id](const DirtyRun& run) { return run.first == id; });
}

PageId Transaction::AllocatePages(uint64_t count) {
  allocated_pages_ += count;
  if (auto first = freelist_->Allocate(id(), count)) return *first;
  PageId first(meta_.high_water);
  meta_.high_water += count;
  freelist_->Taken(id(), first);
  return first;
}

void Transaction::CutTail() {
  if (!options_.shrink) return;
  meta_.high_water -= freelist_->CutTail(PageId(meta_.high_water));
}

Status Transaction::WriteFreelist() {
  if (meta_.freelist != kNoFreelist) FreePage(PageId(meta_.freelist));
  meta_.freelist = kNoFreelist;
  if (!options_.freelist_sync) {
    CutTail();
    return Status::Ok();
  }
  // Allocating the pages makes the list shorter, never longer.
  const uint64_t pages = Freelist::PagesFor(
      freelist_->free_count() + freelist_->pending_count(), meta_.page_size);
  const PageId id = AllocatePages(pages);
  CutTail();
  std::vector<PageRun> runs;
  if (!freelist_->All(&runs)) {
    return DataLossError(Format("{}: a page was freed twice", source_.path()));
  }
  const std::string list = Freelist::Encode(runs, id, pages, meta_.page_size);
  char* const run = buffers_->Take(list.size());
  std::copy(list.begin(), list.end(), run);
  AddDirty(id, {run, list.size()}, list.size());
  meta_.freelist = id.value();
  freelist_link_ = LinkTo({run, list.size()});
  return Status::Ok();
}

}  // namespace strata::engine::btree
