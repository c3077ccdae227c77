#include "snapshot/db_snapshot.h"

#include <openssl/evp.h>

#include <algorithm>

#include "base/check.h"
#include "base/format.h"
#include "base/host/allocation.h"

namespace strata::snapshot {
namespace {

constexpr uint64_t kPieceBytes = 1 << 20;
constexpr uint64_t kUnsyncedBytes = 4 << 20;
// A bbolt file consists of whole pages, so the remainder is the checksum.
constexpr uint64_t kSmallestPageBytes = 512;

// Replaces the leftover of a killed process, but not the file of a running one,
// which would then rename this incomplete file instead of its own.
StatusOr<std::unique_ptr<File>> NewPartFile(Env* env, const std::string& path) {
  if (env->Exists(path)) {
    const auto old = env->Open(path, OpenMode::kReadWrite);
    if (old.ok() && (*old)->Lock().code() == Code::kUnavailable) {
      return Status(Code::kAborted,
                    Format("another process is writing {}; wait for it, or "
                           "choose another name",
                           path));
    }
    RETURN_IF_ERROR(env->Remove(path));
  }
  ASSIGN_OR_RETURN(auto file, env->Open(path, OpenMode::kCreateNew));
  // A backup may go to a file system that has no locks.
  if (Status locked = file->Lock(); locked.code() == Code::kUnavailable) {
    return locked;
  }
  return file;
}

}  // namespace

struct Sha256::State {
  EVP_MD_CTX* const context = EVP_MD_CTX_new();
  ~State() { EVP_MD_CTX_free(context); }
};

Sha256::Sha256() : state_(std::make_unique<State>()) {
  CheckAllocation(state_->context != nullptr);
  CheckAllocation(EVP_DigestInit_ex(state_->context, EVP_sha256(), nullptr) ==
                  1);
}

Sha256::~Sha256() = default;

void Sha256::Update(std::string_view piece) {
  CHECK_EQ(EVP_DigestUpdate(state_->context, piece.data(), piece.size()), 1);
}

std::string Sha256::Finish() {
  std::string checksum(kSha256Bytes, '\0');
  unsigned int size = 0;
  CHECK_EQ(EVP_DigestFinal_ex(state_->context,
                              reinterpret_cast<unsigned char*>(checksum.data()),
                              &size),
           1);
  CHECK_EQ(size, kSha256Bytes);
  return checksum;
}

Status StreamDbSnapshot(const DatabaseWriter& database, const ByteSink& sink) {
  Sha256 checksum;
  RETURN_IF_ERROR(database([&](std::string_view piece) {
    checksum.Update(piece);
    return sink(piece);
  }));
  return sink(checksum.Finish());
}

Status WriteThrough(File* file, uint64_t offset, std::string_view piece) {
  RETURN_IF_ERROR(file->WriteAt(offset, piece));
  const uint64_t end = offset + piece.size();
  if (end % kUnsyncedBytes < piece.size()) return file->Sync();
  if (end % kPieceBytes < piece.size()) file->StartWriteback();
  return Status::Ok();
}

Status WriteDbSnapshotFile(Env* env, const std::string& path,
                           const DatabaseWriter& database) {
  const std::string part = path + ".part";
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, NewPartFile(env, part));
  uint64_t offset = 0;
  Status status = StreamDbSnapshot(database, [&](std::string_view piece) {
    const uint64_t at = offset;
    offset += piece.size();
    return WriteThrough(file.get(), at, piece);
  });
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = env->Rename(part, path);
  if (!status.ok()) {
    // Return the original error; the next attempt removes a leftover file.
    env->Remove(part).IgnoreError();
    return status;
  }
  return env->SyncDir(DirName(path));
}

StatusOr<uint64_t> VerifyDbSnapshotFile(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size % kSmallestPageBytes != kSha256Bytes) {
    return DataLossError(Format(
        "{}: not a snapshot with a SHA-256 trailer: {} bytes", path, size));
  }
  const uint64_t database_bytes = size - kSha256Bytes;
  Sha256 checksum;
  std::string piece;
  for (uint64_t at = 0; at < database_bytes; at += piece.size()) {
    piece.resize(std::min(kPieceBytes, database_bytes - at));
    RETURN_IF_ERROR(file->ReadAt(at, piece.size(), piece.data()));
    checksum.Update(piece);
  }
  std::string expected(kSha256Bytes, '\0');
  RETURN_IF_ERROR(file->ReadAt(database_bytes, kSha256Bytes, expected.data()));
  if (checksum.Finish() != expected) {
    return DataLossError(
        Format("{} offset {}: the SHA-256 does not match the database", path,
               database_bytes));
  }
  return database_bytes;
}

}  // namespace strata::snapshot
