#include "engine/index/index_file.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstring>
#include <functional>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "engine/index/file_checksum.h"

namespace strata::engine {
namespace {

static_assert(std::endian::native == std::endian::little);

// One entry of the directory; its separator follows.
struct DirectoryEntry {
  uint64_t place;
  uint64_t live;
  uint16_t settled;
  uint16_t size;
  uint32_t separator_bytes;
};
static_assert(sizeof(DirectoryEntry) == 24);

// Bytes of the directory per write; limited because the log needs the disk too.
constexpr size_t kPieceBytes = 1 << 20;

// A scan asks the disk for more each time it has passed so many bytes.
constexpr size_t kReadBytes = 1 << 18;
// A larger leaf has long keys or histories, of which a search reads few.
constexpr size_t kLeafPrefetchBytes = 32 << 10;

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

// Whether all the places are inside the file and in order.
bool IsSound(const IndexFileFooter& footer, uint64_t content_bytes) {
  return footer.notes_place <= footer.directory_place &&
         footer.directory_place <= content_bytes &&
         footer.notes_place % 8 == 0 && footer.directory_place % 8 == 0;
}

// Returns the number of bytes before the footer.
StatusOr<uint64_t> ReadFooter(File* file, IndexFileFooter* footer) {
  const std::string& path = file->path();
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size < sizeof(*footer)) return Useless(path, "the file is truncated");
  const uint64_t content_bytes = size - sizeof(*footer);
  RETURN_IF_ERROR(file->ReadAt(content_bytes, sizeof(*footer),
                               reinterpret_cast<char*>(footer)));
  if (footer->magic != IndexFileFooter::kMagic ||
      footer->own_checksum != OwnChecksum(*footer)) {
    return Useless(path, "the footer is incomplete");
  }
  if (footer->version != IndexFileFooter::kVersion) {
    return Useless(path,
                   "unsupported version " + std::to_string(footer->version));
  }
  if (!IsSound(*footer, content_bytes)) return Useless(path, "invalid footer");
  return content_bytes;
}

}  // namespace

// --- reading ---

IndexFileOpener::IndexFileOpener(Env* env, std::string path, Loop* helper)
    : path_(std::move(path)), begun_(Begin(env, helper)) {}

IndexFileOpener::~IndexFileOpener() = default;

Status IndexFileOpener::Begin(Env* env, Loop* helper) {
  ASSIGN_OR_RETURN(file_, env->Open(path_, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t bytes, ReadFooter(file_.get(), &footer_));
  checksum_ = std::make_unique<FileChecksum>(file_.get(), bytes, helper);
  return Status::Ok();
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFileOpener::Finish() {
  RETURN_IF_ERROR(begun_);
  ASSIGN_OR_RETURN(const uint32_t checksum, checksum_->Finish());
  if (checksum != footer_.checksum) return Useless(path_, "checksum mismatch");
  return IndexFile::Map(file_.get(), footer_);
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::Open(
    Env* env, const std::string& path, Loop* helper) {
  return IndexFileOpener(env, path, helper).Finish();
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::OpenOwn(
    Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  IndexFileFooter footer;
  RETURN_IF_ERROR(ReadFooter(file.get(), &footer).status());
  return Map(file.get(), footer);
}

StatusOr<std::shared_ptr<const IndexFile>> IndexFile::Map(
    File* file, const IndexFileFooter& footer) {
  std::shared_ptr<IndexFile> index(new IndexFile);
  index->path_ = file->path();
  index->footer_ = footer;
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  // Leaves are read at random. With readahead each would load half a megabyte,
  // and evict other pages when memory is short.
  ASSIGN_OR_RETURN(index->mapping_,
                   file->Map(size, {.random = true, .zero_on_fault = true}));
  RETURN_IF_ERROR(index->ReadDirectory());
  return std::shared_ptr<const IndexFile>(std::move(index));
}

Status IndexFile::ReadDirectory() {
  const char* at = mapping_->data() + footer_.directory_place;
  const char* const end =
      mapping_->data() + mapping_->size() - sizeof(IndexFileFooter);
  const char* const tail = notes().data();
  if (crc32c::Value({tail, end}) != footer_.tail_checksum) return Damaged(tail);
  leaves_.reserve(footer_.leaves);
  // A leaf ends where the next thing begins.
  const auto end_last_leaf = [this](uint64_t place) {
    if (leaves_.empty()) return;
    const auto* const begin =
        reinterpret_cast<const char*>(leaves_.back().leaf);
    leaves_.back().search_bytes = static_cast<uint16_t>(
        std::min<size_t>(mapping_->data() + place - begin, kLeafPrefetchBytes));
  };
  while (at < end) {
    DirectoryEntry entry;
    std::memcpy(&entry, at, sizeof(entry));
    end_last_leaf(entry.place);
    leaves_.push_back(
        {.leaf = reinterpret_cast<const PackedLeaf*>(mapping_->data() +
                                                     entry.place),
         .live = entry.live,
         .settled = entry.settled != 0,
         .size = static_cast<uint8_t>(entry.size),
         .separator = {at + sizeof(entry), entry.separator_bytes}});
    at += RoundUpTo8(sizeof(entry) + entry.separator_bytes);
  }
  end_last_leaf(footer_.notes_place);
  if (leaves_.size() == footer_.leaves) return Status::Ok();
  return Useless(path_, "the directory has " + std::to_string(leaves_.size()) +
                            " leaves, expected " +
                            std::to_string(footer_.leaves));
}

Status IndexFile::Damaged(const void* address) const {
  return DataLossError(path_ + " offset " + std::to_string(OffsetOf(address)) +
                       ": checksum mismatch");
}

void IndexFile::ReadAhead(const void* address) const {
  const size_t piece = OffsetOf(address) / kReadBytes;
  if (walk_at_.exchange(piece, std::memory_order_relaxed) == piece) return;
  mapping_->Prefetch(piece * kReadBytes, 3 * kReadBytes);
}

void IndexFile::Prefetch(const void* address, size_t bytes) const {
  mapping_->Prefetch(OffsetOf(address), bytes);
}

void IndexFile::PrefetchLeaf(const void* address) const {
  const PackedLeafEntry& entry = *std::prev(std::ranges::upper_bound(
      leaves_, address, std::less<const void*>(), &PackedLeafEntry::leaf));
  Prefetch(entry.leaf, entry.search_bytes);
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

uint32_t IndexFileWriter::AddLeaf(std::span<const KeyRecord* const> records,
                                  uint64_t live) {
  // The shortest separator above the previous leaf's last key.
  const std::string_view first = records.front()->key();
  const std::string_view separator =
      first.substr(0, CommonOfKeys(last_key_, first) + 1);
  const bool settled = std::ranges::all_of(records, [](const KeyRecord* one) {
    return one->history.size() == 1 && one->history.live();
  });
  const DirectoryEntry entry{
      .place = bytes(),
      .live = live,
      .settled = settled,
      .size = static_cast<uint16_t>(records.size()),
      .separator_bytes = static_cast<uint32_t>(separator.size())};
  PackedLeaf::Append(records, footer_.id, entry.place, &pending_);
  last_key_ = records.back()->key();
  directory_.append(BytesOf(entry)).append(separator);
  directory_.resize(RoundUpTo8(directory_.size()));
  footer_.keys += records.size();
  return static_cast<uint32_t>(footer_.leaves++);
}

void IndexFileWriter::BeginNotes() {
  if (!std::exchange(notes_begun_, true)) footer_.notes_place = bytes();
}

void IndexFileWriter::AddTail(std::string_view bytes) {
  footer_.tail_checksum = crc32c::Extend(footer_.tail_checksum, bytes);
  pending_ += bytes;
}

void IndexFileWriter::AddNotes(std::string_view notes) {
  BeginNotes();
  AddTail(notes);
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
  AddTail(std::string(RoundUpTo8(bytes()) - bytes(), '\0'));
  footer_.directory_place = bytes();
  for (size_t at = 0; at < directory_.size(); at += kPieceBytes) {
    AddTail(std::string_view(directory_).substr(at, kPieceBytes));
    RETURN_IF_ERROR(Flush());
  }
  RETURN_IF_ERROR(Flush());
  footer_.own_checksum = OwnChecksum(footer_);
  RETURN_IF_ERROR(file_->WriteAt(written_, BytesOf(footer_)));
  written_ += sizeof(footer_);
  return file_->Sync();
}

}  // namespace strata::engine
