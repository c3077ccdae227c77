#include "node/limits/space/reserve_env.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shortage.h"

namespace strata::node {
namespace {

// Repeats `attempt`, which needs up to `bytes`, while the reserve has space.
template <typename Attempt>
Status WithReserve(DiskReserve* reserve, uint64_t bytes,
                   const Attempt& attempt) {
  for (;;) {
    Status status = attempt();
    if (status.code() != Code::kResourceExhausted || IsShortage(status) ||
        !reserve->FreeForData(bytes)) {
      return status;
    }
  }
}

class ReserveFile final : public File {
 public:
  ReserveFile(std::unique_ptr<File> file, DiskReserve* reserve)
      : file_(std::move(file)), reserve_(reserve) {}

  Status WriteAt(uint64_t offset, std::string_view data) override {
    return WithReserve(reserve_, data.size(),
                       [&] { return file_->WriteAt(offset, data); });
  }
  Status Resize(uint64_t size) override {
    return WithReserve(reserve_, size, [&] { return file_->Resize(size); });
  }
  Status Allocate(uint64_t size) override {
    return WithReserve(reserve_, size, [&] { return file_->Allocate(size); });
  }

  // A failed sync must not be retried.
  Status Sync() override { return file_->Sync(); }
  Status ReadAt(uint64_t offset, size_t size, char* out) const override {
    return file_->ReadAt(offset, size, out);
  }
  void StartWriteback() override { file_->StartWriteback(); }
  void DropCache(uint64_t offset) override { file_->DropCache(offset); }
  StatusOr<uint64_t> Size() const override { return file_->Size(); }
  StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                         const MapOptions& options) override {
    return file_->Map(size, options);
  }
  Status Lock() override { return file_->Lock(); }
  Status LockAllowingReaders() override { return file_->LockAllowingReaders(); }
  Status AddReadMark(uint64_t mark) override {
    return file_->AddReadMark(mark);
  }
  StatusOr<std::vector<uint64_t>> ReadMarks() const override {
    return file_->ReadMarks();
  }
  StatusOr<bool> HasWriter() const override { return file_->HasWriter(); }
  bool IsLastReference() const override { return file_->IsLastReference(); }
  const std::string& path() const override { return file_->path(); }

 private:
  const std::unique_ptr<File> file_;
  DiskReserve* const reserve_;
};

class ReserveEnv final : public Env {
 public:
  ReserveEnv(Env* base, const std::string& directory, DiskReserve* reserve)
      : base_(base), prefix_(directory + "/"), reserve_(reserve) {}

  StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                       OpenMode mode) override {
    if (mode == OpenMode::kReadOnly || !path.starts_with(prefix_)) {
      return base_->Open(path, mode);
    }
    std::unique_ptr<File> file;
    RETURN_IF_ERROR(WithReserve(reserve_, 0, [&]() -> Status {
      ASSIGN_OR_RETURN(file, base_->Open(path, mode));
      return Status::Ok();
    }));
    return std::unique_ptr<File>(
        std::make_unique<ReserveFile>(std::move(file), reserve_));
  }
  Status Rename(const std::string& from, const std::string& to) override {
    if (!to.starts_with(prefix_)) return base_->Rename(from, to);
    return WithReserve(reserve_, 0, [&] { return base_->Rename(from, to); });
  }

  bool Exists(const std::string& path) override { return base_->Exists(path); }
  StatusOr<std::vector<std::string>> List(const std::string& path) override {
    return base_->List(path);
  }
  Status MakeDirs(const std::string& path) override {
    return base_->MakeDirs(path);
  }
  Status Remove(const std::string& path) override {
    return base_->Remove(path);
  }
  Status RemoveAll(const std::string& path) override {
    return base_->RemoveAll(path);
  }
  Status SyncDir(const std::string& path) override {
    return base_->SyncDir(path);
  }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override {
    return base_->FreeBytes(path);
  }

 private:
  Env* const base_;
  const std::string prefix_;
  DiskReserve* const reserve_;
};

}  // namespace

std::unique_ptr<Env> NewReserveEnv(Env* base, const std::string& directory,
                                   DiskReserve* reserve) {
  return std::make_unique<ReserveEnv>(base, directory, reserve);
}

}  // namespace strata::node
