#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/testing/power_loss.h"

namespace strata {

// A reserved range of zeros that takes memory only where it is written.
class FakeRegion {
 public:
  explicit FakeRegion(size_t size);
  ~FakeRegion();
  FakeRegion(const FakeRegion&) = delete;
  FakeRegion& operator=(const FakeRegion&) = delete;

  char* data() const { return data_; }
  size_t size() const { return size_; }

 private:
  char* data_;
  const size_t size_;
};

// The content of a file on the fake disk: its bytes as programs see them, and
// the states that each sector and the length have had since the last sync.
// Not thread-safe; FakeEnv guards it.
//
// Bytes from size() on are zero.
class FakeContent {
 public:
  static constexpr uint64_t kSectorBytes = 512;
  static constexpr uint64_t kBlockBytes = 4096;  // the unit of allocation

  // REQUIRES: bytes_max is a multiple of kBlockBytes
  explicit FakeContent(uint64_t bytes_max);

  uint64_t size() const { return sizes_.back(); }
  uint64_t bytes_max() const { return region_->size(); }
  const std::shared_ptr<FakeRegion>& region() const { return region_; }

  // REQUIRES: offset + data.size() <= bytes_max(), likewise below.
  void Write(uint64_t offset, std::string_view data);
  void Resize(uint64_t size);

  // Blocks of [offset, offset + size) that have no space yet.
  uint64_t BlocksMissing(uint64_t offset, uint64_t size) const;
  void AddBlocks(uint64_t offset, uint64_t size);
  uint64_t block_count() const { return block_count_; }

  void Sync();
  // As on Linux, unsynced data stays in memory but is marked clean, so a later
  // Sync() skips it unless it has been written again.
  void FailSync();
  uint64_t failed_syncs() const { return failed_syncs_; }

  // Flips a bit on the medium; does not count as a write.
  void FlipBit(uint64_t offset, int bit);

  size_t UnsyncedThings() const;
  // Simulates a power loss. Whatever survives counts as synced.
  void LosePower(PowerLoss* loss);
  std::unique_ptr<FakeContent> Copy() const;
  // Whether a mapping shares the bytes.
  bool shared() const { return region_.use_count() > 1; }

 private:
  struct Sector {
    uint64_t number = 0;
    // Its contents before the present one, one after another; the first is the
    // synced one.
    std::string older = {};
    bool doomed = false;

    size_t states() const { return older.size() / kSectorBytes; }
    std::string_view State(size_t at) const {
      return std::string_view(older).substr(at * kSectorBytes, kSectorBytes);
    }
  };
  using Sectors = std::vector<Sector>;  // in the order of their numbers

  std::string_view SectorBytes(uint64_t sector) const;
  // The place of `sector` in unsynced_, or where it would be.
  Sectors::iterator Place(uint64_t sector);
  bool IsUnsynced(Sectors::const_iterator place, uint64_t sector) const {
    return place != unsynced_.end() && place->number == sector;
  }
  void Remember(uint64_t sector, Sectors::iterator place);
  void WriteInSector(uint64_t offset, std::string_view data);
  void SetSize(uint64_t size);
  void Cut(uint64_t size);
  void CutBlocks(uint64_t size);
  void PutSector(uint64_t sector, std::string_view bytes);
  void Clear(uint64_t from, uint64_t to);

  std::shared_ptr<FakeRegion> region_;
  uint64_t written_end_ = 0;  // no byte from here on was ever written
  // No sector from here on was ever anything but zeros: its memory is left
  // alone, as the first touch of a page is slow.
  uint64_t touched_end_ = 0;
  std::vector<uint64_t> sizes_ = {0};  // the synced one first, the present last
  bool size_doomed_ = false;
  uint64_t failed_syncs_ = 0;
  Sectors unsynced_;
  // Synced content of sectors cut off by an unsynced truncation. All of them
  // come back if the truncation is lost; otherwise none does.
  std::map<uint64_t, std::string> cut_;
  std::vector<bool> blocks_;  // true if allocated; grows on demand
  uint64_t block_count_ = 0;
};

}  // namespace strata
