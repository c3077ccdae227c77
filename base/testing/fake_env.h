#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/testing/fake_disk.h"
#include "base/testing/power_loss.h"

namespace strata {

struct FakeEnvOptions {
  // Space for files' blocks (of 4 KiB); a write that needs more is partial, and
  // fails as with ENOSPC.
  uint64_t capacity_bytes = UINT64_MAX;
  // The maximum file size; a multiple of 4096. Each file reserves this much
  // address space, not memory. A lower value speeds up tests that make
  // thousands of disks, especially under a sanitizer.
  uint64_t file_bytes_max = uint64_t{1} << 30;
};

// Operations that can be made to fail. All but kRead change the disk and are
// counted.
enum class DiskOperation {
  kRead,
  kWrite,
  kResize,
  kAllocate,
  kSync,
  kMakeDir,
  kCreate,
  kRename,
  kRemove,
  kSyncDir,
};

struct DiskAccess {
  DiskOperation operation;
  std::string path;  // for a rename, the old path
  uint64_t offset = 0;
  uint64_t size = 0;
};

// A failure to inject. A failed kSync or kSyncDir leaves unsynced data in
// memory but marked clean, as Linux does: the data may be lost even if a later
// sync returns OK.
struct DiskFault {
  DiskOperation operation;
  std::string path_part = {};  // substring to match; "" matches every path
  uint64_t skip = 0;           // matching operations that succeed first
  uint64_t count = 1;          // matching operations that then fail
  uint64_t bytes = 0;          // bytes that a failing write still writes
  Status status = ErrnoError("injected", 5);  // EIO: DataLoss
  // Where a write's bytes go instead of its own offset.
  std::optional<uint64_t> offset = std::nullopt;

  // A write that returns OK, and changes nothing.
  static DiskFault LostWrite(const std::string& path_part, uint64_t skip = 0) {
    return {.operation = DiskOperation::kWrite,
            .path_part = path_part,
            .skip = skip,
            .status = Status::Ok()};
  }
  // A write that returns OK, and goes to `offset` of the same file.
  static DiskFault MisdirectedWrite(const std::string& path_part,
                                    uint64_t offset, uint64_t skip = 0) {
    DiskFault fault = LostWrite(path_part, skip);
    fault.bytes = UINT64_MAX;
    fault.offset = offset;
    return fault;
  }
};

// An in-memory disk with only the guarantees of env.h. It can lose power, fill
// up, fail and corrupt data. Thread-safe.
//
// Unsynced state is tracked separately. Each 512-byte sector, each file's
// length and each directory change is one "thing" that a power loss may keep or
// drop (power_loss.h); a rename is atomic. A lost truncation restores the cut
// bytes. Removed files also reappear if their directory was not synced.
//
// A test of all crash points of some work:
//
//   for (uint64_t point = 1;; ++point) {
//     FakeEnv env;
//     env.PowerOffAt(point);
//     const Acknowledged acknowledged = Work(&env);  // errors end it early
//     if (!env.powered_off()) break;                 // it had fewer operations
//     const size_t things = env.UnsyncedThings();
//     for (uint64_t mask = 0; mask < (1 << std::min(things, 6ul)); ++mask) {
//       auto after = env.AfterPowerLoss(PowerLoss::Mask(mask));
//       OpenAndCheck(after.get(), acknowledged);
//     }
//     for (uint64_t seed = 0; seed < 20; ++seed) {
//       OpenAndCheck(env.AfterPowerLoss(PowerLoss::Random(seed)).get(), ...);
//     }
//   }
//
// Files must be closed before their FakeEnv is destroyed; mappings may outlive
// it.
class FakeEnv : public Env {
 public:
  FakeEnv() : FakeEnv(FakeEnvOptions{}) {}
  explicit FakeEnv(const FakeEnvOptions& options);
  ~FakeEnv() override;

  // See env.h. A relative path starts at the root, which always exists.
  StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                       OpenMode mode) override;
  bool Exists(const std::string& path) override;
  StatusOr<std::vector<std::string>> List(const std::string& path) override;
  Status MakeDirs(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Status RemoveAll(const std::string& path) override;
  Status SyncDir(const std::string& path) override;
  StatusOr<uint64_t> FreeBytes(const std::string& path) override;

  // Returns a copy of the disk as it would come up after losing power now:
  // everything is synced, nothing is locked, no fault is set.
  std::unique_ptr<FakeEnv> AfterPowerLoss(const PowerLoss& loss) const;
  // Like AfterPowerLoss, but in place; power is back immediately. Files opened
  // before fail with Unavailable, old mappings show nothing new, and faults
  // stay set.
  void Crash(const PowerLoss& loss);
  // The number of things that a PowerLoss would keep or drop.
  size_t UnsyncedThings() const;

  // Power goes off in the middle of the n-th operation from now (all but reads
  // count; 1 is the next): its change is applied but not synced, and it and all
  // that follow fail with Unavailable "powered off", until Crash().
  void PowerOffAt(uint64_t n);
  bool powered_off() const;
  // Operations so far, without reads.
  uint64_t operations() const;
  // Calls of Mapping::Prefetch so far.
  uint64_t prefetches() const { return *prefetches_; }

  // Faults. Each operation triggers the first one that matches it.
  void Inject(const DiskFault& fault);
  void ClearFaults();
  // `observer` is called without a lock before each operation, reads included,
  // and may delay or record it. Set it before using the env.
  void SetObserver(std::function<void(const DiskAccess&)> observer);

  void SetCapacity(uint64_t bytes);
  uint64_t UsedBytes() const;

  // Flips a bit on the medium, without a write (bit rot).
  // REQUIRES: the file has the byte
  void FlipBit(const std::string& path, uint64_t offset, int bit);

 private:
  friend class FakeFile;

  // Whether an operation takes effect, and what it returns.
  struct Verdict {
    Status status;
    bool acts = true;  // it changes the disk, whatever the status
    bool is_fault = false;
    uint64_t bytes_max = UINT64_MAX;                // of a write
    std::optional<uint64_t> offset = std::nullopt;  // see DiskFault
  };
  Verdict Admit(const DiskAccess& access);
  Verdict TakeFault(const DiskAccess& access);
  void Observe(const DiskAccess& access) const;
  // The length of the longest prefix of [offset, offset + size) that fits on
  // the disk.
  uint64_t Room(const FakeContent& content, uint64_t offset,
                uint64_t size) const;
  StatusOr<std::shared_ptr<FakeNode>> FindDirectory(
      const std::string& what, const std::string& path) const;
  bool IsThere(const std::string& path) const;
  StatusOr<std::shared_ptr<FakeNode>> Create(const std::string& path);
  Status MakeDir(const std::string& path);

  // Set before use.
  std::function<void(const DiskAccess&)> observer_;

  // Shared with the mappings.
  const std::shared_ptr<std::atomic<uint64_t>> prefetches_ =
      std::make_shared<std::atomic<uint64_t>>();

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  FakeEnvOptions options_;
  std::unique_ptr<FakeDisk> disk_;
  std::vector<DiskFault> faults_;
  uint64_t operations_ = 0;
  uint64_t power_off_at_ = UINT64_MAX;
  bool powered_off_ = false;
  uint64_t boots_ = 0;  // a File of an earlier boot is dead
  uint64_t open_files_ = 0;
};

}  // namespace strata
