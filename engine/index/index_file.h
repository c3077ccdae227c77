#ifndef STRATA_ENGINE_INDEX_INDEX_FILE_H_
#define STRATA_ENGINE_INDEX_INDEX_FILE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/index/packed_leaf.h"

namespace strata::engine {

class FileChecksum;  // engine/index/file_checksum.h

// The key index in a file, so that a start need not make it anew:
//
//   file      = leaf* notes directory footer      ; each at a multiple of 8
//   leaf      = PackedLeaf
//   notes     = other data that the writer wants to keep
//   directory = (place:u64 live:u64 settled:u16 size:u16
//                separator_bytes:u32 separator)*
//   footer    = IndexFileFooter                   ; with a checksum of all
//
// Opening rejects a file that is torn, damaged, or from another version or
// machine. Leaves and records are verified again whenever they are used. No
// data is lost with a file: it only copies what the backend has.

// What is known of a leaf without reading it.
struct PackedLeafEntry {
  const PackedLeaf* leaf = nullptr;
  uint64_t live = 0;  // bit i: record i exists
  // Each record is one put, so that no compaction finds anything to remove.
  bool settled = false;
  uint8_t size = 0;  // records
  // How many of its first bytes are worth reading ahead for a search.
  uint16_t search_bytes = 0;
  // <= all keys of this leaf, and > all keys of the one before.
  std::string_view separator = {};
};

// At the end of the file.
struct IndexFileFooter {
  static constexpr uint64_t kMagic = 0x3178644961727453;  // "StraIdx1"
  // Increment on every change to the file's layout: this footer, PackedLeaf,
  // KeyRecord, KeyHistory, or the notes.
  static constexpr uint32_t kVersion = 2;

  uint64_t magic = kMagic;
  uint32_t version = kVersion;
  uint32_t checksum = 0;  // CRC-32C of all before the footer
  uint64_t id = 0;
  int64_t revision = 0;
  uint64_t leaves = 0;
  uint64_t keys = 0;
  uint64_t notes_place = 0;
  uint64_t directory_place = 0;
  uint32_t tail_checksum = 0;  // of the notes and the directory
  uint32_t own_checksum = 0;   // of the footer up to here
};
static_assert(sizeof(IndexFileFooter) == 72);

// An index in a file, mapped and verified. Immutable and thread-safe. What it
// returns stays valid while the object lives, even if the file is removed.
class IndexFile {
 public:
  // NotFound if the file is missing; DataLoss, naming the file, if it is
  // unusable. `helper`, another thread, checks a part of a large file.
  static StatusOr<std::shared_ptr<const IndexFile>> Open(
      Env* env, const std::string& path, Loop* helper = nullptr);
  // Like Open(), for a file that this process has just written: its leaves are
  // not read again.
  static StatusOr<std::shared_ptr<const IndexFile>> OpenOwn(
      Env* env, const std::string& path);

  uint64_t id() const { return footer_.id; }
  // The file has all changes up to this revision, and perhaps some later ones.
  Revision revision() const { return Revision(footer_.revision); }
  uint64_t keys() const { return footer_.keys; }
  const std::vector<PackedLeafEntry>& leaves() const { return leaves_; }
  std::string_view notes() const;
  bool Has(const void* address) const {
    const auto* const at = static_cast<const char*>(address);
    return at >= mapping_->data() && at < mapping_->data() + mapping_->size();
  }
  uint64_t bytes() const { return mapping_->size(); }

  // See the methods of PackedLeaf and KeyRecord. REQUIRES: the pointer comes
  // from leaves(), or from a verified leaf of this file
  bool Verify(const PackedLeaf* leaf, size_t size) const {
    return leaf->Verify(ChecksumSeed(id(), OffsetOf(leaf)), size);
  }
  bool Verify(const KeyRecord* record) const {
    return record->Verify(ChecksumSeed(id(), OffsetOf(record)),
                          mapping_->data() + footer_.notes_place);
  }
  // DataLoss that names the file and the offset of `address`.
  Status Damaged(const void* address) const;

  // Prefetches the bytes after `address` for a sequential scan. Otherwise each
  // page that is not in memory would need a separate read, under the index's
  // lock.
  // REQUIRES: Has(address)
  void ReadAhead(const void* address) const;
  // Prefetches so many bytes from `address` on. REQUIRES: Has(address)
  void Prefetch(const void* address, size_t bytes) const;
  // Prefetches the leaf in which `address` lies. REQUIRES: there is one
  void PrefetchLeaf(const void* address) const;

 private:
  friend class IndexFileOpener;

  IndexFile() = default;
  static StatusOr<std::shared_ptr<const IndexFile>> Map(
      File* file, const IndexFileFooter& footer);
  Status ReadDirectory();
  size_t OffsetOf(const void* address) const {
    return static_cast<const char*>(address) - mapping_->data();
  }

  std::string path_;
  std::unique_ptr<Mapping> mapping_;
  IndexFileFooter footer_;
  std::vector<PackedLeafEntry> leaves_;
  mutable std::atomic<size_t> walk_at_ =
      SIZE_MAX;  // the piece of the file that the scan has reached
};

// IndexFile::Open in two steps, between which `helper` verifies the file. Used
// by one thread.
class IndexFileOpener {
 public:
  IndexFileOpener(Env* env, std::string path, Loop* helper);
  ~IndexFileOpener();

  const std::string& path() const { return path_; }
  StatusOr<std::shared_ptr<const IndexFile>> Finish();

 private:
  Status Begin(Env* env, Loop* helper);

  const std::string path_;
  std::unique_ptr<File> file_;
  IndexFileFooter footer_;
  std::unique_ptr<FileChecksum> checksum_;
  const Status begun_;
};

// Writes an index file from front to back. Used by one thread.
class IndexFileWriter {
 public:
  static StatusOr<std::unique_ptr<IndexFileWriter>> Create(
      Env* env, const std::string& path, uint64_t id, Revision revision);

  uint64_t id() const { return footer_.id; }
  // Adds a leaf behind all others and returns its number. Memory only.
  uint32_t AddLeaf(std::span<const KeyRecord* const> records, uint64_t live);
  // Call after the last leaf.
  void AddNotes(std::string_view notes);

  // Bytes that wait to be written.
  size_t pending_bytes() const { return pending_.size(); }
  uint64_t bytes() const { return written_ + pending_.size(); }
  // Writes the pending bytes and syncs the file.
  Status Flush();
  // Writes the rest. On OK the file is complete and durable, but its directory
  // entry may not be.
  Status Finish();

 private:
  IndexFileWriter(std::unique_ptr<File> file, uint64_t id, Revision revision);
  void BeginNotes();
  void AddTail(std::string_view bytes);

  const std::unique_ptr<File> file_;
  IndexFileFooter footer_;
  std::string pending_;
  uint64_t written_ = 0;
  std::string directory_;
  std::string last_key_;  // of the leaf before
  bool notes_begun_ = false;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_INDEX_FILE_H_
