#include "wal/program/space.h"

#include <array>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::wal {
namespace {

// The file begins with a position and its checksum, in eight bytes each.
constexpr char kDroppedFile[] = "0.dropped";
constexpr size_t kDropBytes = 16;
constexpr uint64_t kReserveBytes = 64 << 10;

}  // namespace

bool HasDroppedFile(Env* env, const std::string& directory) {
  return env->Exists(JoinPath(directory, kDroppedFile));
}

StatusOr<uint64_t> ReadDroppedFile(Env* env, const std::string& directory) {
  const auto file =
      env->Open(JoinPath(directory, kDroppedFile), OpenMode::kReadOnly);
  std::array<char, kDropBytes> bytes;
  const Status read =
      file.ok() ? (*file)->ReadAt(0, kDropBytes, bytes.data()) : file.status();
  if (read.code() == Code::kNotFound || read.code() == Code::kOutOfRange) {
    return 0;
  }
  RETURN_IF_ERROR(read);
  const bool valid =
      LoadLittle64(&bytes[8]) == crc32c::Value({bytes.data(), 8});
  return valid ? LoadLittle64(bytes.data()) : 0;
}

Status ProgramSpace::OpenFile() {
  if (file_ != nullptr) return Status::Ok();
  ASSIGN_OR_RETURN(
      file_, env_->Open(JoinPath(directory_, kDroppedFile), OpenMode::kCreate));
  return Status::Ok();
}

void ProgramSpace::Refresh() {
  if (!has_reserve_) {
    has_reserve_ = OpenFile().ok() && file_->Allocate(kReserveBytes).ok();
  }
  if (!low_) return;
  // If the Env cannot tell, the next preallocation does.
  const StatusOr<uint64_t> free = env_->FreeBytes(directory_);
  low_ = free.ok() && *free < 3 * segment_bytes_;
}

void ProgramSpace::FreeReserve() {
  if (file_ != nullptr) file_->Resize(kDropBytes).IgnoreError();
  has_reserve_ = false;
}

Status ProgramSpace::RecordDrop(uint64_t first) {
  std::string bytes;
  AppendLittle64(&bytes, first);
  AppendLittle64(&bytes, crc32c::Value(bytes));
  RETURN_IF_ERROR(OpenFile());
  if (!file_->WriteAt(0, bytes).ok()) {
    // A copy-on-write file system needs space even to overwrite.
    FreeReserve();
    RETURN_IF_ERROR(file_->WriteAt(0, bytes));
  }
  RETURN_IF_ERROR(AsFinalWriteError(file_->Sync()));
  return AsFinalWriteError(env_->SyncDir(directory_));
}

bool ProgramSpace::FreeForLog(uint64_t /*bytes*/) {
  if (std::exchange(low_, true)) return false;
  if (remove_spare_ != nullptr) remove_spare_();
  return true;
}

}  // namespace strata::wal
