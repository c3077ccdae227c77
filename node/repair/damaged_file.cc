#include "node/repair/damaged_file.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "engine/btree/page/checksum.h"
#include "node/repair/findings.h"

namespace strata::node::repair {
namespace {

constexpr uint64_t kPagesPerProgress = 1024;

// Whether the disk can read every sector of a page. The file is memory-mapped,
// so touching an unreadable sector without this test would crash the process.
bool IsWhollyReadable(std::string_view run) {
  for (size_t at = 0; at < run.size(); at += btree::kMinPageSize) {
    if (!IsReadable(&run[at])) return false;
  }
  return true;
}

bool HasValidItems(const btree::Page& page, const btree::PageRef& ref) {
  std::string_view last;
  for (int i = 0; i < page.count(); ++i) {
    btree::Item item;
    if (!page.Get(i, &item) || item.key <= last || item.key < ref.low ||
        item.key.size() > engine::kMaxBackendKeyBytes) {
      return false;
    }
    last = item.key;
  }
  if (page.count() == 0) return page.is_leaf() && ref.low.empty();
  return ref.high.empty() || last < ref.high;
}

}  // namespace

bool IsInGap(const std::vector<Gap>& gaps, std::string_view key) {
  const auto after = std::ranges::partition_point(
      gaps, [key](const Gap& gap) { return gap.low <= key; });
  return after != gaps.begin() && (after - 1)->Contains(key);
}

class DamagedFile::Walker {
 public:
  Walker(const DamagedFile* file, const char* step, const Visit* visit)
      : file_(file), step_(step), visit_(visit) {}

  StatusOr<Walked> Run(const btree::Bucket& bucket) {
    if (bucket.root != 0) {
      RETURN_IF_ERROR(WalkPage(bucket.top(), 0));
    } else if (HasValidItems(bucket.leaf, {})) {
      RETURN_IF_ERROR(VisitLeaf(bucket.leaf));
    } else {
      walked_.gaps.emplace_back();
    }
    return std::move(walked_);
  }

 private:
  Status WalkPage(const btree::PageRef& ref, int depth) {
    if (depth > btree::kMaxDepth) {
      AddGap(ref.low, ref.high);
      return Status::Ok();
    }
    const StatusOr<btree::Page> page = file_->Read(ref);
    if (!page.ok()) {
      NoteFault(page.status(), &walked_.faults);
      return WalkDamagedPage(ref, depth);
    }
    walked_.pages += page->bytes() / file_->source_.page_size();
    if (walked_.pages >= next_progress_) {
      next_progress_ = walked_.pages + kPagesPerProgress;
      RETURN_IF_ERROR(ShowProgress(*file_->options_,
                                   {step_, walked_.pages, file_->pages()}));
    }
    if (page->is_leaf()) return VisitLeaf(*page);
    for (int i = 0; i < page->count(); ++i) {
      btree::PageRef child = ref;
      btree::RefToChild(*page, i, &child);
      RETURN_IF_ERROR(WalkPage(child, depth + 1));
    }
    return Status::Ok();
  }

  // A parent stores the checksum of each child, which is called its link. If a
  // damaged page still ends with the checksum that its parent links to, it is
  // the right version of that page, and most of its bytes are probably intact.
  // So each child of a damaged branch that matches its own link is followed.
  // The branch's keys may be wrong, so the bounds of gaps come from the
  // children.
  //
  // Some pages have no link (engine/btree/format.md). An intact page without a
  // link is taken for the right version, so a damaged one is taken for it too.
  Status WalkDamagedPage(const btree::PageRef& ref, int depth) {
    const StatusOr<btree::Page> page = file_->source_.Read(ref.id);
    const bool is_current =
        page.ok() && IsWhollyReadable(page->run()) &&
        (ref.link != 0 ? btree::LinkTo(page->run()) == ref.link
                       : btree::ReadChecksum(page->run()) ==
                             btree::ChecksumState::kWrong);
    if (!is_current || page->is_leaf()) {
      if (is_current) walked_.damaged_leaves.push_back(ref.id);
      AddGap(ref.low, ref.high);
      return Status::Ok();
    }
    std::string low(ref.low);
    bool missed = page->count() == 0;
    for (int i = 0; i < page->count(); ++i) {
      const btree::Item item = ItemAt(*page, i);
      const auto child = file_->Read({item.child, item.link, low, ref.high});
      if (item.link == 0 || !child.ok() || child->count() == 0) {
        missed = true;
        continue;
      }
      const std::string_view first = ItemAt(*child, 0).key;
      if (std::exchange(missed, false)) AddGap(low, first);
      RETURN_IF_ERROR(
          WalkPage({item.child, item.link, first, ref.high}, depth + 1));
      low = std::string(std::max(first, last_)) + '\0';
    }
    if (missed) AddGap(low, ref.high);
    return Status::Ok();
  }

  Status VisitLeaf(const btree::Page& leaf) {
    for (int i = 0; i < leaf.count() && *visit_ != nullptr; ++i) {
      RETURN_IF_ERROR((*visit_)(ItemAt(leaf, i)));
    }
    if (leaf.count() > 0) last_ = ItemAt(leaf, leaf.count() - 1).key;
    return Status::Ok();
  }

  void AddGap(std::string_view low, std::string_view high) {
    std::vector<Gap>& gaps = walked_.gaps;
    if (!gaps.empty() && gaps.back().high == low) {
      gaps.back().high = high;
    } else if (gaps.empty() || !gaps.back().Contains(low)) {
      gaps.push_back({std::string(low), std::string(high)});
    }
  }

  const DamagedFile* const file_;
  const char* const step_;
  const Visit* const visit_;
  Walked walked_;
  std::string_view last_;  // the last key of the last leaf
  uint64_t next_progress_ = kPagesPerProgress;
};

StatusOr<std::unique_ptr<DamagedFile>> DamagedFile::Open(
    const std::string& path, const RepairOptions* options) {
  std::unique_ptr<DamagedFile> file(new DamagedFile(path, options));
  RETURN_IF_ERROR(file->Load());
  return file;
}

Status DamagedFile::Load() {
  source_ = {nullptr, btree::kMinPageSize, btree::PageId(0), &path_};
  metas_.faults[0] = metas_.faults[1] = "missing or unreadable";
  if (!options_->env->Exists(path_)) return Status::Ok();
  ASSIGN_OR_RETURN(file_, options_->env->Open(path_, OpenMode::kReadOnly));
  RETURN_IF_ERROR(file_->Lock());
  ASSIGN_OR_RETURN(const uint64_t bytes, file_->Size());
  if (bytes == 0) return Status::Ok();
  ASSIGN_OR_RETURN(mapping_, file_->Map(bytes, {.random = false}));
  if (auto metas = btree::ReadBothMetas(*file_, bytes); metas.ok())
    metas_ = *std::move(metas);
  // A valid meta page with an unknown version is not damaged, but from a newer
  // release. Repairing that file would discard all that this release cannot
  // read.
  for (const btree::Meta& meta : metas_.metas) {
    if (meta.version != btree::kVersion && !meta.compressed() &&
        meta.checksum == btree::MetaChecksum(meta)) {
      return FailedPreconditionError(Format("{} has a newer format; repair it "
                                            "with the release that wrote it",
                                            path_))
          .WithReason(Reason::kUnsupportedFormat);
    }
  }
  const int newest = metas_.Newest();
  if (newest < 0) {
    GuessLayout(bytes);
    return Status::Ok();
  }
  const uint32_t size = metas_.metas[newest].page_size;
  source_ = {mapping_->data(), size, btree::PageId(bytes / size), &path_};
  has_checksums_ = metas_.marks[newest].has_value();
  return Status::Ok();
}

// Finds the page size when both meta pages are lost. A page's header has its
// own number, which matches its offset only at the right page size. So this
// picks the size at which the most sampled pages are valid.
void DamagedFile::GuessLayout(uint64_t bytes) {
  constexpr uint64_t kSampledPages = 4096;
  uint64_t most = 0;
  for (uint32_t size = btree::kMinPageSize; size <= btree::kMaxPageSize;
       size *= 2) {
    const uint64_t pages = bytes / size;
    const btree::PageSource source(mapping_->data(), size, btree::PageId(pages),
                                   &path_);
    uint64_t found = 0;
    uint64_t sealed = 0;
    for (uint64_t id = 2; id < pages; id += pages / kSampledPages + 1) {
      const StatusOr<btree::Page> page = source.Read(btree::PageId(id));
      if (!page.ok() || !IsReadable(&page->run().back())) continue;
      ++found;
      sealed += btree::LinkTo(page->run()) != 0 ? 1 : 0;
    }
    if (found <= most) continue;
    most = found;
    source_ = source;
    has_checksums_ = 2 * sealed >= found;
  }
}

StatusOr<btree::Page> DamagedFile::Read(const btree::PageRef& ref) const {
  ASSIGN_OR_RETURN(const btree::Page page, source_.Read(ref.id));
  if (!IsWhollyReadable(page.run()))
    return source_.Damaged(ref.id, btree::kUnreadable);
  const btree::ChecksumState checksum = btree::ReadChecksum(page.run());
  if (checksum == btree::ChecksumState::kWrong ||
      (checksum == btree::ChecksumState::kNone && has_checksums_)) {
    return source_.Damaged(ref.id, "checksum mismatch");
  }
  if (btree::BreaksLink(page.run(), ref.link))
    return source_.Damaged(ref.id, btree::kWrongVersion);
  if (HasValidItems(page, ref)) return page;
  return source_.Damaged(ref.id, "the elements are invalid or out of order");
}

std::optional<btree::Page> DamagedFile::ReadUncheckedLeaf(
    btree::PageId id) const {
  const StatusOr<btree::Page> page = source_.Read(id);
  if (!page.ok() || !page->is_leaf() || !IsWhollyReadable(page->run()))
    return std::nullopt;
  return *page;
}

StatusOr<DamagedFile::Walked> DamagedFile::Walk(const btree::Bucket& bucket,
                                                const char* step,
                                                const Visit& visit) const {
  return Walker(this, step, &visit).Run(bucket);
}

}  // namespace strata::node::repair
