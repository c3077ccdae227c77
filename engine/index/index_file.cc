#include "engine/index/index_file.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstring>
#include <future>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata {
namespace {

static_assert(std::endian::native == std::endian::little);

// One entry of the directory; its separator follows.
struct DirectoryEntry {
  uint64_t place;
  uint64_t live;
  uint32_t settled;
  uint32_t separator_bytes;
};
static_assert(sizeof(DirectoryEntry) == 24);

// Bytes of the directory per write; limited because the log needs the disk too.
constexpr size_t kPieceBytes = 1 << 20;

// Bytes per read while verifying a file; few enough to stay in the CPU cache.
constexpr size_t kReadBytes = 1 << 18;
// A smaller file is not worth a second thread.
constexpr size_t kHalvedBytes = 4 << 20;

template <typename Value>
std::string_view BytesOf(const Value& value) {
  return {reinterpret_cast<const char*>(&value), sizeof(value)};
}

uint32_t OwnChecksum(const IndexFileFooter& footer) {
  return crc32c::Value(
      BytesOf(footer).substr(0, offsetof(IndexFileFooter, own_checksum)));
}

Status Useless(const std::string& path, const std::string& why) {
  return DataLossError(path + ": " + why);
}

// The checksum of the bytes from `begin` to `end`. They are read, not mapped: a
// disk error in a mapping would kill the process.
StatusOr<uint32_t> ChecksumOf(const File& file, uint64_t begin, uint64_t end) {
  std::vector<char> piece(kReadBytes);
  uint32_t checksum = 0;
  for (uint64_t at = begin; at < end; at += piece.size()) {
    const size_t bytes = std::min<uint64_t>(piece.size(), end - at);
    RETURN_IF_ERROR(file.ReadAt(at, bytes, piece.data()));
    checksum = crc32c::Extend(checksum, {piece.data(), bytes});
  }
  return checksum;
}

StatusOr<uint32_t> ChecksumInHalves(const File& file, uint64_t size,
                                    Loop* helper) {
  if (helper == nullptr || size < kHalvedBytes)
    return ChecksumOf(file, 0, size);
  const uint64_t half = size / 2 / kReadBytes * kReadBytes;
  const auto helped = std::make_shared<std::promise<StatusOr<uint32_t>>>();
  auto future = helped->get_future();
  helper->Post(
      [&, helped] { helped->set_value(ChecksumOf(file, half, size)); });
  const StatusOr<uint32_t> first = ChecksumOf(file, 0, half);
  ASSIGN_OR_RETURN(const uint32_t second, future.get());
  RETURN_IF_ERROR(first.status());
  return crc32c::Combine(*first, second, size - half);
}

// Whether all the places are inside the file and in order.
bool IsSound(const IndexFileFooter& footer, uint64_t content_bytes) {
  return footer.notes_place <= footer.directory_place &&
         footer.directory_place <= content_bytes &&
         footer.notes_place % 8 == 0 && footer.directory_place % 8 == 0;
}

}  // namespace

// --- reading ---

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::Open(
    Env* env, const std::string& path, Loop* helper) {
  return Open(env, path, /*check=*/true, helper);
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::OpenOwn(
    Env* env, const std::string& path) {
  return Open(env, path, /*check=*/false, /*helper=*/nullptr);
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::Open(
    Env* env, const std::string& path, bool check, Loop* helper) {
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::shared_ptr<IndexFile> index(new IndexFile);
  IndexFileFooter* const footer = &index->footer_;
  if (size < sizeof(*footer)) return Useless(path, "it is cut off");
  const uint64_t content_bytes = size - sizeof(*footer);
  RETURN_IF_ERROR(file->ReadAt(content_bytes, sizeof(*footer),
                               reinterpret_cast<char*>(footer)));
  if (footer->magic != IndexFileFooter::kMagic ||
      footer->own_checksum != OwnChecksum(*footer)) {
    return Useless(path, "it has no whole footer");
  }
  if (footer->version != IndexFileFooter::kVersion) {
    return Useless(path, "it is of version " + std::to_string(footer->version));
  }
  if (!IsSound(*footer, content_bytes)) return Useless(path, "bad footer");
  if (check) {
    ASSIGN_OR_RETURN(const uint32_t checksum,
                     ChecksumInHalves(*file, content_bytes, helper));
    if (checksum != footer->checksum)
      return Useless(path, "its checksum is wrong");
  }
  // Leaves are read at random. With readahead each would load half a megabyte,
  // and evict other pages when memory is short.
  ASSIGN_OR_RETURN(index->mapping_, file->Map(size, {.random = true}));
  RETURN_IF_ERROR(index->ReadDirectory(path));
  return std::shared_ptr<const IndexFile>(std::move(index));
}

Status IndexFile::ReadDirectory(const std::string& path) {
  const char* at = mapping_->data() + footer_.directory_place;
  const char* const end =
      mapping_->data() + mapping_->size() - sizeof(IndexFileFooter);
  leaves_.reserve(footer_.leaves);
  while (at < end) {
    DirectoryEntry entry;
    std::memcpy(&entry, at, sizeof(entry));
    leaves_.push_back(
        {.leaf = reinterpret_cast<const PackedLeaf*>(mapping_->data() +
                                                     entry.place),
         .live = entry.live,
         .settled = entry.settled != 0,
         .separator = {at + sizeof(entry), entry.separator_bytes}});
    at += RoundUpTo8(sizeof(entry) + entry.separator_bytes);
  }
  if (leaves_.size() == footer_.leaves) return Status::Ok();
  return Useless(path, "its directory has " + std::to_string(leaves_.size()) +
                           " leaves, not " + std::to_string(footer_.leaves));
}

void IndexFile::ReadAhead(const void* address) const {
  const size_t piece =
      (static_cast<const char*>(address) - mapping_->data()) / kReadBytes;
  if (walk_at_.exchange(piece, std::memory_order_relaxed) == piece) return;
  mapping_->Prefetch(piece * kReadBytes, 3 * kReadBytes);
}

std::string_view IndexFile::notes() const {
  return {mapping_->data() + footer_.notes_place,
          footer_.directory_place - footer_.notes_place};
}

// --- writing ---

StatusOr<std::unique_ptr<IndexFileWriter>> IndexFileWriter::Create(
    Env* env, const std::string& path, uint64_t id, Revision revision) {
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreateNew));
  return std::unique_ptr<IndexFileWriter>(
      new IndexFileWriter(std::move(file), id, revision));
}

IndexFileWriter::IndexFileWriter(std::unique_ptr<File> file, uint64_t id,
                                 Revision revision)
    : file_(std::move(file)) {
  footer_.id = id;
  footer_.revision = revision.value();
}

void IndexFileWriter::Align() { pending_.resize(RoundUpTo8(pending_.size())); }

void IndexFileWriter::BeginLeaf(std::string_view first_key) {
  leaf_place_ = bytes();
  // The shortest separator above the previous leaf's last key.
  const size_t common = CommonOfKeys(last_key_, first_key);
  separator_ = first_key.substr(0, common + 1);
}

uint32_t IndexFileWriter::EndLeaf(size_t size, uint64_t live, bool settled,
                                  std::string_view last_key) {
  last_key_ = last_key;
  const DirectoryEntry entry{
      .place = leaf_place_,
      .live = live,
      .settled = settled ? 1u : 0u,
      .separator_bytes = static_cast<uint32_t>(separator_.size())};
  directory_.append(BytesOf(entry)).append(separator_);
  directory_.resize(RoundUpTo8(directory_.size()));
  footer_.keys += size;
  return static_cast<uint32_t>(footer_.leaves++);
}

void IndexFileWriter::BeginNotes() {
  if (!std::exchange(notes_begun_, true)) footer_.notes_place = bytes();
}

void IndexFileWriter::AddNotes(std::string_view notes) {
  BeginNotes();
  pending_ += notes;
}

Status IndexFileWriter::Flush() {
  if (pending_.empty()) return Status::Ok();
  footer_.checksum = crc32c::Extend(footer_.checksum, pending_);
  RETURN_IF_ERROR(file_->WriteAt(written_, pending_));
  written_ += pending_.size();
  pending_.clear();
  return file_->Sync();
}

Status IndexFileWriter::Finish() {
  BeginNotes();
  Align();
  footer_.directory_place = bytes();
  for (size_t at = 0; at < directory_.size(); at += kPieceBytes) {
    pending_.append(directory_, at, kPieceBytes);
    RETURN_IF_ERROR(Flush());
  }
  RETURN_IF_ERROR(Flush());
  footer_.own_checksum = OwnChecksum(footer_);
  RETURN_IF_ERROR(file_->WriteAt(written_, BytesOf(footer_)));
  written_ += sizeof(footer_);
  return file_->Sync();
}

}  // namespace strata
