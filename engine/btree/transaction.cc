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
      spilled_(source),
      options_(options),
      freelist_(freelist),
      buffers_(buffers),
      meta_(meta) {
  ++meta_.tx;
}

Transaction::~Transaction() { buffers_->Reset(); }

StatusOr<Bucket> Transaction::ReadBucket(std::string_view name) const {
  const PageId root(meta_.root.root);
  const auto changed = buckets_.find(name);
  if (changed == buckets_.end()) return FindBucket(source_, root, name);
  const std::string_view value = changed->second.bytes;
  const auto header = Load<BucketHeader>(value.data());
  Bucket bucket = Bucket::AtRoot(PageId(header.root), changed->second.link);
  bucket.sequence = header.sequence;
  bucket.where = root;
  const char* reason = nullptr;
  CHECK(header.root != 0 ||
        Page::Parse(value.substr(sizeof header), &bucket.leaf, &reason))
      << reason;
  return bucket;
}

Status Transaction::Apply(std::string_view name,
                          std::span<const Change> changes) {
  if (changes.empty()) return Status::Ok();
  read_.Clear();
  ASSIGN_OR_RETURN(Bucket bucket, ReadBucket(name));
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
  ASSIGN_OR_RETURN(Bucket bucket, ReadBucket(name));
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

Status Transaction::Spill(const PageWriter& write) {
  SortDirty();
  ASSIGN_OR_RETURN(spilled_, write(dirty_));
  dirty_.clear();
  for (auto& [pages, spares] : spares_) {
    for (Spare& spare : spares) spare.bytes = nullptr;
  }
  buffers_->Reset();
  return Status::Ok();
}

void Transaction::SortDirty() {
  std::ranges::sort(dirty_, std::less<>(), &DirtyRun::first);
}

StatusOr<bool> Transaction::Finish() {
  std::vector<Change> changes;
  changes.reserve(buckets_.size() + 1);
  for (const auto& [name, value] : buckets_) {
    changes.push_back({.key = name,
                       .value = value.bytes,
                       .flags = kBucketFlag,
                       .link = value.link});
  }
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
  for (const auto& [pages, spares] : std::exchange(spares_, {})) {
    for (const Spare& spare : spares) FreeRun({spare.first, pages});
  }
  RETURN_IF_ERROR(WriteFreelist());
  SortDirty();
  return true;
}

// Sets the bucket's element in its parent: with the tree's root, or with its
// one leaf if that is small.
Status Transaction::PutBucket(std::string_view name, const Bucket& bucket,
                              Node root, TreeMerge* merge) {
  BucketHeader header = {0, bucket.sequence};
  std::string value;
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
  buckets_[std::string(name)] = {std::move(value), page.link};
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
  const auto [id, spare] = TakePages(pages);
  const size_t bytes = pages * meta_.page_size;
  char* const run = spare != nullptr ? spare : buffers_->Take(bytes);
  EncodePiece(piece, id, static_cast<uint32_t>(pages - 1), run);
  AddDirty(id, {run, bytes}, piece.bytes);
  return PageRef{id, LinkTo({run, bytes})};
}

void Transaction::AddDirty(PageId first, std::span<char> run, size_t bytes) {
  std::fill(run.begin() + static_cast<ptrdiff_t>(bytes), run.end(), '\0');
  Seal(run.data(), run.size());
  dirty_.push_back({first, {run.data(), run.size()}});
}

// A single dirty page is read from a copy, so that its successor can take its
// place in the buffers, between its neighbours in the file.
StatusOr<Page> Transaction::ReadPage(const PageRef& ref) {
  if (!IsOwn(ref.id)) return Follow(source_, ref);
  Page page;
  if (const auto dirty = FindDirty(ref.id); dirty != dirty_.end()) {
    const bool single = dirty->bytes.size() == meta_.page_size;
    const char* reason = nullptr;
    CHECK(Page::Parse(single ? read_.Copy(dirty->bytes) : dirty->bytes, &page,
                      &reason))
        << reason;
  } else {
    ASSIGN_OR_RETURN(page, spilled_.Read(ref.id));
    if (ReadChecksum(page.run()) != ChecksumState::kRight) {
      return source_.Damaged(ref.id, "checksum mismatch");
    }
  }
  if (LinkTo(page.run()) != ref.link) {
    return source_.Damaged(ref.id, kWrongVersion);
  }
  return page;
}

// Bytes that were read from the page stay valid: the file changes only between
// merges.
void Transaction::FreePage(PageId id) {
  if (!IsOwn(id)) {
    FreeRun({id, uint64_t{source_.header(id).overflow} + 1});
  } else if (const auto dirty = FindDirty(id); dirty == dirty_.end()) {
    spares_[uint64_t{spilled_.header(id).overflow} + 1].push_back({id});
  } else {
    const uint64_t pages = dirty->bytes.size() / meta_.page_size;
    spares_[pages].push_back(
        {id, pages == 1 ? const_cast<char*>(dirty->bytes.data()) : nullptr});
    dirty_.erase(dirty);
  }
}

void Transaction::FreeRun(PageRun run) {
  freed_.push_back(run);
  freed_pages_ += run.count;
  freelist_->Free(id(), run);
}

// The pages that are read again are usually the newest.
std::vector<DirtyRun>::iterator Transaction::FindDirty(PageId id) {
  return std::ranges::find_last(dirty_, id, &DirtyRun::first).begin();
}

Transaction::Spare Transaction::TakePages(uint64_t count) {
  const auto spares = spares_.find(count);
  if (spares == spares_.end() || spares->second.empty()) {
    return {AllocatePages(count)};
  }
  const Spare spare = spares->second.back();
  spares->second.pop_back();
  return spare;
}

PageId Transaction::AllocatePages(uint64_t count) {
  std::optional<PageId> first = freelist_->Allocate(id(), count);
  if (!first) {
    first = PageId(meta_.high_water);
    meta_.high_water += count;
    freelist_->Taken(id(), *first);
  }
  if (allocated_.empty() || allocated_.back().end() != *first) {
    allocated_.push_back({*first, 0});
  }
  allocated_.back().count += count;
  allocated_pages_ += count;
  return *first;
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
