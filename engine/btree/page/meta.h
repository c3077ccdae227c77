#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/env.h"
#include "engine/btree/page/link.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kVersion = 2;
// Of a file that may have compressed rows. Far from bbolt's own numbers.
inline constexpr uint32_t kCompressedVersion = 1003;
// Of such a file that has no groups of rows. It is read, and upgraded.
inline constexpr uint32_t kUngroupedVersion = 1002;
// In place of the freelist's page: there is none, scan the tree.
inline constexpr uint64_t kNoFreelist = ~uint64_t{0};

// The contents of a meta page after its header. Pages 0 and 1 are metas; the
// one with the higher transaction is the state of the file.
struct Meta {
  uint32_t magic = kMagic;
  uint32_t version = kVersion;
  uint32_t page_size = 0;
  uint32_t flags = 0;
  BucketHeader root = {0, 0};  // of the bucket that holds the buckets
  uint64_t freelist = kNoFreelist;
  uint64_t high_water = 0;  // pages from here on were never used
  uint64_t tx = 0;
  uint64_t checksum = 0;  // FNV-1a, 64 bits, of the bytes before it

  bool compressed() const {
    return version == kCompressedVersion || version == kUngroupedVersion;
  }
};
static_assert(sizeof(Meta) == 64);

// The mark follows a meta, in the same sector, and says that every page of that
// meta's state has a checksum. It also holds counts that the state cannot give
// without a walk through the tree.
struct Mark {
  uint64_t used_pages = 0;  // metas included; 0: not counted
  // Pages that the file grew by since its free pages were known last.
  uint64_t grown_pages = 0;
  uint32_t root_link = 0;  // link.h
  uint32_t freelist_link = 0;

  friend bool operator==(const Mark&, const Mark&) = default;
};
static_assert(sizeof(Mark) == 24);

inline PageRef RootOf(const Meta& meta, const Mark& mark) {
  return {PageId(meta.root.root), mark.root_link};
}

uint64_t MetaChecksum(const Meta& meta);

// A whole page for slot 0 or 1, checksum set.
std::string EncodeMeta(const Meta& meta, int slot,
                       const std::optional<Mark>& mark);

// Reads the meta that starts at the front of `bytes` (at least 80 of them).
// Returns "" if the meta is valid, and otherwise its fault.
std::string DecodeMeta(const char* bytes, int slot, Meta* meta);

// Both metas of a file, valid or not.
struct MetaPair {
  Meta metas[2];
  std::string faults[2];  // each one's fault; empty if it is valid
  // A meta's mark applies only to its own state: bbolt may have written the
  // other, and with it pages without checksums.
  std::optional<Mark> marks[2];
  uint64_t offsets[2] = {0, 0};  // where they are, or should be

  // The newer of the valid ones; -1 if there is none.
  int Newest() const;
};

// Not OK only if the file cannot be read. If meta 0 has no valid page size,
// meta 1 is looked for at every possible page size.
StatusOr<MetaPair> ReadBothMetas(const File& file, uint64_t file_bytes);

struct FoundMeta {
  Meta meta;
  int slot = 0;  // this meta's slot; the next meta goes to the other
  std::optional<Mark> mark;
};

// The newest meta of a file of `file_bytes`. Both metas, and the rest of their
// pages, must be valid: a meta is one sector, so a crash leaves the old or the
// new, and a bad one is damage that may hide the last commit. With
// `accept_one`, one valid meta is enough.
StatusOr<FoundMeta> ReadMetas(const File& file, uint64_t file_bytes,
                              bool accept_one);

}  // namespace strata::engine::btree
