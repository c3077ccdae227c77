#include "engine/btree/pinned_backend.h"

#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/posix/mapping_faults.h"
#include "engine/btree/checker.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/reader/copying_view.h"
#include "engine/btree/state.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/plain_image.h"
#include "engine/btree/zstd/plain_view.h"

namespace strata::engine::btree {
namespace {

StatusOr<FoundMeta> NewestMeta(const File& file) {
  ASSIGN_OR_RETURN(const uint64_t bytes, file.Size());
  return ReadMetas(file, bytes, /*accept_one=*/false);
}

bool HasMarkMagic(const char* meta_page) {
  return IsReadable(meta_page) &&
         Load<uint32_t>(meta_page + kHeaderBytes + sizeof(Meta)) == kMarkMagic;
}

// Records a checksum of each page that has none in the file, so that a later
// change of any page is detected.
Status RememberChecksums(const PageSource& source, const Meta& meta,
                         PageNotes* notes) {
  Status fault;
  Checker checker(source, meta, CheckDepth::kAll, [&](const Status& found) {
    fault = found;
    return false;
  });
  checker.Walk();
  // The other pages have a checksum, and must not be accepted without one.
  for (uint64_t page = 0; page < meta.high_water; ++page) {
    notes->MatchesFirstRead(PageId(page), UINT32_MAX);
  }
  return fault;
}

// Publishes a read mark, which lasts until the file is closed.
StatusOr<FoundMeta> PinNewestState(File* file) {
  ASSIGN_OR_RETURN(FoundMeta found, NewestMeta(*file));
  const Status marked = file->AddReadMark(found.meta.tx);
  if (marked.code() == Code::kUnavailable) {
    return FailedPreconditionError(
        Format("{}, which does not allow readers: it is an older Strata, or "
               "its Env has no read marks; upgrade or stop it",
               marked.message()));
  }
  RETURN_IF_ERROR(marked);
  // The writer looks for marks before each commit, and a commit never touches
  // the newest state. So the mark is in time if that state is still the newest.
  ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
  ASSIGN_OR_RETURN(const FoundMeta now, NewestMeta(*file));
  if (now.meta.tx != found.meta.tx) {
    return Status(
        Code::kAborted,
        Format("{}: the writer committed meanwhile; try again", file->path()));
  }
  if (bytes / found.meta.page_size < found.meta.high_water) {
    return DataLossError(
        Format("{} offset {}: the file is truncated; expected {} pages",
               file->path(), bytes, found.meta.high_water));
  }
  return found;
}

}  // namespace

PinnedBackend::PinnedBackend(std::unique_ptr<File> file)
    : file_(std::move(file)) {}

PinnedBackend::~PinnedBackend() = default;

StatusOr<std::unique_ptr<PinnedBackend>> PinnedBackend::Open(
    Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const FoundMeta found, PinNewestState(file.get()));
  std::unique_ptr<PinnedBackend> backend(new PinnedBackend(std::move(file)));
  RETURN_IF_ERROR(backend->Load(found));
  return backend;
}

Status PinnedBackend::Load(const FoundMeta& found) {
  const Meta& meta = found.meta;
  ASSIGN_OR_RETURN(
      const std::shared_ptr<const Mapping> mapping,
      file_->Map(meta.high_water * meta.page_size, {.random = false}));
  const auto notes = std::make_shared<PageNotes>(
      meta.high_water, found.mark ? 0 : meta.high_water);
  const PageSource source =
      PageSource(mapping->data(), meta.page_size, PageId(meta.high_water),
                 &file_->path())
          .WithChecksums(
              found.mark ? ChecksumRule::kEverywhere : ChecksumRule::kIfThere,
              notes.get());
  if (found.mark) {
    for (int slot = 0; slot < 2; ++slot) {
      const char* const page = source.at(PageId(slot));
      if (slot == found.slot || HasMarkMagic(page)) {
        marked_metas_.push_back(page);
      }
    }
  } else {
    RETURN_IF_ERROR(RememberChecksums(source, meta, notes.get()));
  }
  ASSIGN_OR_RETURN(
      state_,
      State::Make(source, meta, found.mark.value_or(Mark()), mapping, notes));
  if (!meta.compressed()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto catalog, CompressionCatalog::Read(source, meta));
  decompressor_ = catalog.decompressor;
  return Status::Ok();
}

StatusOr<bool> PinnedBackend::IsNewestStateOf(const File& file) const {
  ASSIGN_OR_RETURN(const FoundMeta newest, NewestMeta(file));
  return newest.meta.checksum == state_->meta().checksum;
}

Status PinnedBackend::CheckNoForeignCommit() const {
  for (const char* const page : marked_metas_) {
    if (HasMarkMagic(page)) continue;
    return FailedPreconditionError(Format(
        "{}: etcd or another program that does not know of readers has changed "
        "the file; stop it, then call Refresh or open the store again",
        file_->path()));
  }
  return Status::Ok();
}

Status PinnedBackend::WriteImageWith(std::span<const Batch> batches,
                                     const Sink& sink) const {
  Status written =
      WriteMergedImage(*PlainRows(), batches, state_->meta().page_size, sink);
  RETURN_IF_ERROR(CheckNoForeignCommit());
  return written;
}

std::shared_ptr<const View> PinnedBackend::PlainRows() const {
  std::shared_ptr<const View> stored = NewCopyingView(state_.get());
  if (decompressor_ == nullptr) return stored;
  return std::make_shared<const PlainView>(std::move(stored), state_.get(),
                                           decompressor_);
}

BackendSizes PinnedBackend::Sizes() const {
  const Meta& meta = state_->meta();
  const uint64_t used = state_->mark().used_pages;
  return {.file_bytes = meta.high_water * meta.page_size,
          .in_use_bytes = (used > 0 ? used : meta.high_water) * meta.page_size};
}

Status PinnedBackend::ReadOnly() const {
  return FailedPreconditionError(Format("{}: opened read-only", file_->path()));
}

}  // namespace strata::engine::btree
