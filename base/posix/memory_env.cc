#include "base/posix/memory_env.h"

#include <sys/mman.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/mutex.h"
#include "base/posix/posix_file.h"

namespace strata {
namespace {

// One open handle. The content is shared with other handles and with the name.
class MemoryFile final : public File {
 public:
  MemoryFile(std::string path, std::shared_ptr<File> content)
      : path_(std::move(path)), content_(std::move(content)) {}

  Status ReadAt(uint64_t offset, size_t size, char* out) const override {
    return content_->ReadAt(offset, size, out);
  }
  Status WriteAt(uint64_t offset, std::string_view data) override {
    return content_->WriteAt(offset, data);
  }
  Status Resize(uint64_t size) override { return content_->Resize(size); }
  Status Allocate(uint64_t size) override { return content_->Allocate(size); }
  Status Sync() override { return Status::Ok(); }
  StatusOr<uint64_t> Size() const override { return content_->Size(); }
  StatusOr<std::unique_ptr<Mapping>> Map(size_t size,
                                         const MapOptions& options) override {
    return content_->Map(size, options);
  }
  Status Lock() override { return Status::Ok(); }
  const std::string& path() const override { return path_; }

 private:
  const std::string path_;
  const std::shared_ptr<File> content_;
};

class MemoryEnv final : public Env {
 public:
  StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                       OpenMode mode) override;
  bool Exists(const std::string& path) override {
    const MutexLock lock(&mutex_);
    return entries_.contains(path);
  }
  StatusOr<std::vector<std::string>> List(const std::string& path) override;
  Status MakeDirs(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override {
    const MutexLock lock(&mutex_);
    if (entries_.erase(path) == 0)
      return ErrnoError(Format("remove {}", path), ENOENT);
    return Status::Ok();
  }
  Status RemoveAll(const std::string& path) override {
    const MutexLock lock(&mutex_);
    Extract(path);
    return Status::Ok();
  }
  Status SyncDir(const std::string&) override { return Status::Ok(); }

 private:
  // By path; a directory has no content.
  using Entries = std::map<std::string, std::shared_ptr<File>>;

  // Removes and returns `path` and everything below it.
  Entries Extract(const std::string& path) REQUIRES(mutex_);

  Mutex mutex_;
  Entries entries_ GUARDED_BY(mutex_);
};

StatusOr<std::unique_ptr<File>> MemoryEnv::Open(const std::string& path,
                                                OpenMode mode) {
  const MutexLock lock(&mutex_);
  auto entry = entries_.find(path);
  if (entry == entries_.end()) {
    if (mode == OpenMode::kReadOnly || mode == OpenMode::kReadWrite) {
      return ErrnoError(Format("open {}", path), ENOENT);
    }
    const int descriptor =
        NewDescriptor([] { return memfd_create("strata", MFD_CLOEXEC); });
    if (descriptor < 0)
      return ErrnoError(Format("memfd_create {}", path), errno);
    entry = entries_.emplace(path, NewPosixFile(path, descriptor)).first;
  } else if (mode == OpenMode::kCreateNew) {
    return ErrnoError(Format("open {}", path), EEXIST);
  }
  if (entry->second == nullptr)
    return ErrnoError(Format("open {}", path), EISDIR);
  return std::unique_ptr<File>(
      std::make_unique<MemoryFile>(path, entry->second));
}

StatusOr<std::vector<std::string>> MemoryEnv::List(const std::string& path) {
  const MutexLock lock(&mutex_);
  if (!entries_.contains(path))
    return ErrnoError(Format("list {}", path), ENOENT);
  std::vector<std::string> names;
  for (const auto& [other, content] : entries_) {
    if (other != path && DirName(other) == path) {
      names.push_back(other.substr(other.rfind('/') + 1));
    }
  }
  return names;
}

Status MemoryEnv::MakeDirs(const std::string& path) {
  const MutexLock lock(&mutex_);
  std::string missing = path;
  while (entries_.emplace(missing, nullptr).second) missing = DirName(missing);
  return Status::Ok();
}

Status MemoryEnv::Rename(const std::string& from, const std::string& to) {
  const MutexLock lock(&mutex_);
  if (!entries_.contains(from))
    return ErrnoError(Format("rename {}", from), ENOENT);
  for (auto& [path, content] : Extract(from)) {
    entries_[to + path.substr(from.size())] = std::move(content);
  }
  return Status::Ok();
}

MemoryEnv::Entries MemoryEnv::Extract(const std::string& path) {
  const std::string below = path + "/";
  Entries taken;
  taken.insert(entries_.extract(path));
  for (auto entry = entries_.lower_bound(below);
       entry != entries_.end() && entry->first.starts_with(below);) {
    taken.insert(entries_.extract(entry++));
  }
  return taken;
}

}  // namespace

std::unique_ptr<Env> NewMemoryEnv() { return std::make_unique<MemoryEnv>(); }

}  // namespace strata
