#include "engine/btree/page_file.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/format.h"
#include "base/host/memory_reserve.h"
#include "base/memory.h"
#include "base/posix/disk_reads.h"
#include "base/shortage.h"
#include "engine/btree/image.h"
#include "engine/residence.h"

namespace strata::engine::btree {
namespace {

// The file grows by a little over an eighth, but by no more than this.
// Otherwise one more page would undo half of a truncation.
constexpr uint64_t kGrowthStep = 16 << 20;
constexpr uint64_t kSmallestFile = 32 << 10;
// Pages that are adjacent in the file but not in memory are copied into one
// write, up to this many bytes. Above that, a separate write costs less.
constexpr size_t kCopiedBytes = 64 << 10;
// Writeback starts once this many bytes are unsynced, so that it overlaps the
// work that follows and the disk does not get them all in one burst later.
constexpr uint64_t kWritebackBytes = 4 << 20;
// Under `ulimit -v`, most of the address space is left to the program.
constexpr uint64_t kAddressSpaceShare = 64;
// Also on a system with larger pages, where those would multiply the bytes that
// a small commit writes.
constexpr uint32_t kDefaultPageSize = 4096;

uint64_t GrownSize(uint64_t bytes) {
  const uint64_t step =
      std::clamp(std::bit_floor(bytes / 8), kSmallestFile, kGrowthStep);
  return (bytes + step - 1) / step * step;
}

Status WriteNew(Env* env, const std::string& path, uint32_t page_size) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(file->Lock());
  RETURN_IF_ERROR(file->Resize(0));
  uint64_t at = 0;
  RETURN_IF_ERROR(
      WriteImage(nullptr, page_size, [&](std::string_view piece) -> Status {
        RETURN_IF_ERROR(file->WriteAt(at, piece));
        at += piece.size();
        return Status::Ok();
      }));
  return file->Sync();
}

}  // namespace

StatusOr<std::unique_ptr<PageFile>> PageFile::Open(
    Env* env, const std::string& path, const BtreeOptions& options) {
  if (options.fill_fraction < 0.1 || options.fill_fraction > 1) {
    return InvalidArgumentError(Format("invalid fill fraction {}",
                                       std::to_string(options.fill_fraction)));
  }
  ASSIGN_OR_RETURN(auto file,
                   env->Open(path, options.read_only ? OpenMode::kReadOnly
                                                     : OpenMode::kReadWrite));
  RETURN_IF_ERROR(options.read_only ? file->Lock()
                                    : file->LockAllowingReaders());
  return std::unique_ptr<PageFile>(new PageFile(std::move(file), options));
}

Status PageFile::Create(Env* env, const std::string& path,
                        const BtreeOptions& options) {
  const uint32_t page_size =
      options.page_size != 0 ? options.page_size : kDefaultPageSize;
  if (!std::has_single_bit(page_size) || page_size < kMinPageSize ||
      page_size > kMaxPageSize) {
    return InvalidArgumentError(Format("invalid page size {}", page_size));
  }
  const std::string temporary = path + ".tmp";
  RETURN_IF_ERROR(WriteNew(env, temporary, page_size));
  RETURN_IF_ERROR(env->Rename(temporary, path));
  return env->SyncDir(DirName(path));
}

StatusOr<FoundMeta> PageFile::Load() {
  ASSIGN_OR_RETURN(file_bytes_, file_->Size());
  ASSIGN_OR_RETURN(FoundMeta found,
                   ReadMetas(*file_, file_bytes_, options_.accept_one_meta));
  const Meta& meta = found.meta;
  slot_ = found.slot;
  const uint64_t pages = file_bytes_ / meta.page_size;
  if (pages < meta.high_water) {
    return DataLossError(Format(
        "{} offset {}: the file is truncated; expected {} pages of {} bytes",
        path(), file_bytes_, meta.high_water, meta.page_size));
  }
  // The older meta's pages are not checked; it will be overwritten soon.
  pages_ = {meta.high_water, pages};
  page_size_ = meta.page_size;
  RETURN_IF_ERROR(Map(file_bytes_));
  return found;
}

Status PageFile::CheckMetas() const {
  return ReadMetas(*file_, file_bytes_, /*accept_one=*/false).status();
}

PageSource PageFile::Source(const Meta& meta) const {
  CHECK_LE(meta.high_water * meta.page_size, mapping_->size());
  return PageSource(mapping_->data(), meta.page_size, PageId(meta.high_water),
                    &path());
}

Status PageFile::Commit(const Meta& meta, const std::optional<Mark>& mark,
                        const std::vector<DirtyRun>& dirty, bool* decided) {
  *decided = true;
  RETURN_IF_ERROR(RewriteNewestMeta());
  RETURN_IF_ERROR(Grow(meta.high_water * meta.page_size));
  RETURN_IF_ERROR(WriteRuns(dirty, meta.page_size));
  *decided = false;
  RETURN_IF_ERROR(Sync());
  if (Status written = WriteMeta(meta, mark); !written.ok()) {
    // A copy-on-write file system needs space even to overwrite the meta.
    *decided = written.code() == Code::kResourceExhausted && HasSameMetas();
    return *decided ? written : AsFinalWriteError(std::move(written));
  }
  RETURN_IF_ERROR(Sync());
  slot_ = 1 - slot_;
  pages_ = {meta.high_water, pages_[0]};
  return Status::Ok();
}

Status PageFile::WriteAhead(const Meta& meta,
                            const std::vector<DirtyRun>& dirty) {
  RETURN_IF_ERROR(RewriteNewestMeta());
  RETURN_IF_ERROR(Grow(meta.high_water * page_size_, /*sync=*/false));
  return dirty.empty() ? Status::Ok() : WriteRuns(dirty, page_size_);
}

Status PageFile::Cut(uint64_t pages) {
  const uint64_t bytes = std::max(pages, meta_pages()) * page_size_;
  if (bytes >= file_bytes_) return Status::Ok();
  RETURN_IF_ERROR(RewriteNewestMeta());
  RETURN_IF_ERROR(file_->Resize(bytes));
  file_bytes_ = bytes;
  LockInMemory();
  return Sync();
}

Status PageFile::Wipe(const std::vector<PageRun>& runs) {
  std::string bytes;
  for (const PageRun& run : runs) {
    const uint64_t offset = run.first.value() * page_size_;
    bytes.resize(run.count * page_size_);
    RETURN_IF_ERROR(file_->ReadAt(offset, bytes.size(), bytes.data()));
    if (bytes.find_first_not_of('\0') == std::string::npos) continue;
    bytes.assign(bytes.size(), '\0');
    RETURN_IF_ERROR(WritePages(offset, bytes));
  }
  return Sync();
}

Status PageFile::Grow(uint64_t bytes, bool sync) {
  if (bytes > file_bytes_) {
    const uint64_t size = GrownSize(bytes);
    RETURN_IF_ERROR(file_->Resize(size));
    file_bytes_ = size;
    if (sync) RETURN_IF_ERROR(Sync());
    if (bytes <= mapping_->size()) LockInMemory();
  }
  if (bytes <= mapping_->size()) return Status::Ok();
  // The limit on locked memory would count the file once for each mapping.
  if (options_.mlock) mapping_->LockFirst(0).IgnoreError();
  Status mapped = Map(bytes);
  LockInMemory();
  return mapped;
}

// A file that outgrows the limit is only slower, so writes continue.
void PageFile::LockInMemory() {
  if (!options_.mlock) return;
  const Status locked = mapping_->LockFirst(file_bytes_);
  if (std::exchange(all_locked_, locked.ok()) && !locked.ok()) {
    lock_failure_ = locked;
  }
}

Status PageFile::Map(uint64_t bytes) {
  // Read-ahead stays on: a cold start walks the whole file. Maps twice as much
  // as is needed, so that remapping is rare.
  const uint64_t least = GrownSize(bytes);
  uint64_t size =
      std::max(least, std::min(options_.initial_mmap_bytes,
                               AddressSpaceLimit() / kAddressSpaceShare));
  if (mapping_ != nullptr) size = std::max<uint64_t>(size, 2 * bytes);
  const Residence residence = Residence::Of(options_);
  MapOptions options = {.populate = residence.Populates(file_bytes_),
                        .lock = residence.lock,
                        .random = false};
  auto mapped = file_->Map(size, options);
  if (IsShortage(mapped.status())) {
    // Only an open fails for the limit on locked memory.
    options.lock = options.lock && mapping_ == nullptr;
    mapped = file_->Map(least, options);
  }
  ASSIGN_OR_RETURN(mapping_, std::move(mapped));
  return Status::Ok();
}

Status PageFile::WriteRuns(const std::vector<DirtyRun>& dirty,
                           uint32_t page_size) {
  std::string_view waiting;  // to be written at `offset`
  uint64_t offset = 0;
  for (const DirtyRun& run : dirty) {
    const uint64_t at = run.first.value() * page_size;
    const uint64_t bytes = waiting.size() + run.bytes.size();
    const bool follows = !waiting.empty() && at == offset + waiting.size();
    if (follows && run.bytes.data() == waiting.data() + waiting.size()) {
      waiting = {waiting.data(), bytes};
    } else if (follows && bytes <= kCopiedBytes) {
      if (waiting.data() != together_.data()) together_.assign(waiting);
      together_ += run.bytes;
      waiting = together_;
    } else {
      if (!waiting.empty()) RETURN_IF_ERROR(WritePages(offset, waiting));
      waiting = run.bytes;
      offset = at;
    }
  }
  return WritePages(offset, waiting);
}

// A long write is cut at aligned offsets, which splits no huge page.
Status PageFile::WritePages(uint64_t offset, std::string_view pages) {
  do {
    if (cached_bytes_ >= kWritebackBytes) {
      file_->StartWriteback();
      cached_bytes_ = 0;
    }
    const auto piece =
        pages.substr(0, kHugeReadBytes - offset % kHugeReadBytes);
    cached_bytes_ += piece.size();
    RETURN_IF_ERROR(file_->WriteAt(offset, piece));
    offset += piece.size();
    pages.remove_prefix(piece.size());
  } while (!pages.empty());
  return Status::Ok();
}

// Overwrites the older of the two metas.
Status PageFile::WriteMeta(const Meta& meta, const std::optional<Mark>& mark) {
  const int slot = 1 - slot_;
  return file_->WriteAt(uint64_t{meta.page_size} * slot,
                        EncodeMeta(meta, slot, mark));
}

// Whether a failed WriteMeta has left the older meta in its slot.
bool PageFile::HasSameMetas() const {
  const auto found = ReadMetas(*file_, file_bytes_, /*accept_one=*/false);
  return found.ok() && found->slot == slot_;
}

// The meta that an open finds may be only in the kernel's cache: its writer was
// killed before the sync, or the sync failed. The disk then has the meta
// before, whose pages count as free. A sync alone would not help, because Linux
// marks the page clean after a failed one.
Status PageFile::RewriteNewestMeta() {
  if (meta_is_durable_ || !options_.fsync) return Status::Ok();
  const uint64_t offset = uint64_t{page_size_} * slot_;
  std::string page(page_size_, '\0');
  RETURN_IF_ERROR(file_->ReadAt(offset, page.size(), page.data()));
  RETURN_IF_ERROR(file_->WriteAt(offset, page));
  RETURN_IF_ERROR(Sync());
  meta_is_durable_ = true;
  return Status::Ok();
}

Status PageFile::Sync() {
  if (!options_.fsync) return Status::Ok();
  cached_bytes_ = 0;
  return AsFinalWriteError(file_->Sync());
}

}  // namespace strata::engine::btree
