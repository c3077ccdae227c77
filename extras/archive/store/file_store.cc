#include "extras/archive/store/file_store.h"

#include <atomic>
#include <cerrno>
#include <charconv>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/mutex.h"
#include "base/posix/owner.h"
#include "base/random.h"
#include "base/shortage.h"
#include "base/strings.h"
#include "extras/archive/store/names.h"

namespace strata::archive {
namespace {

constexpr int64_t kLeftoverSeconds = 3600;
// Cancel takes effect between two writes of this size.
constexpr size_t kWriteBytes = 4 << 20;
// For races with other processes, which are rare and brief.
constexpr int kRaceAttempts = 8;
// The prefix of temporary files and folders in the root.
constexpr char kTemporaryPrefix[] = ".incomplete-";

// One call of List.
struct Listing {
  const std::string& after;
  const size_t limit;
  std::vector<ObjectInfo> found = {};

  bool full() const { return found.size() >= limit; }
};

class FileStore : public ObjectStore {
 public:
  FileStore(Env* env, std::string root, const Loop* clock, uint64_t seed)
      : env_(env), root_(std::move(root)), clock_(clock), random_(seed) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObject(name, bytes.size()));
    return Explain("write", name, Write(name, bytes));
  }

  StatusOr<std::string> Get(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    RETURN_IF_ERROR(Explain("read", name, CheckRoot()));
    auto bytes = ReadFile(env_, PathOf(name), kMaxObjectBytes);
    if (bytes.status().code() == Code::kNotFound && CheckRoot().ok()) {
      return NotFoundError(
          Format("cannot read {}: no such object", UrlOf(name)));
    }
    RETURN_IF_ERROR(Explain("read", name, bytes.status()));
    return bytes;
  }

  StatusOr<std::vector<ObjectInfo>> List(const std::string& folder,
                                         const std::string& after,
                                         size_t limit) override {
    RETURN_IF_ERROR(CheckFolder(folder));
    Listing listing = {.after = after, .limit = limit};
    Status status = CheckRoot();
    if (status.ok()) status = Walk(folder, &listing);
    // Files that vanished with the root were not deleted.
    if (status.ok()) status = CheckRoot();
    RETURN_IF_ERROR(Explain("list", folder, status));
    return std::move(listing.found);
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    return Explain("delete", name, Remove(name));
  }

  void Cancel() override { canceled_ = true; }

  std::string UrlOf(std::string_view name) const override {
    return "file://" + (name.empty() ? root_ : PathOf(name));
  }

 private:
  std::string PathOf(std::string_view name) const {
    return JoinPath(root_, name);
  }
  Status CheckCanceled() const {
    return canceled_ ? Status(Code::kCanceled, "canceled") : Status::Ok();
  }
  Status CheckRoot();
  // Translates an error of the Env into one of ObjectStore's.
  Status Explain(const std::string& verb, std::string_view name, Status status);

  Status Write(const std::string& name, std::string_view bytes);
  Status CreateIncomplete();
  // Creates `folder` and its parents. None is ever visible with another owner
  // than that of `model`.
  Status CreateFolderLike(const std::string& model, const std::string& folder);
  int64_t NowSeconds() const { return clock_->WallNow() / 1'000'000'000; }
  std::string TemporaryName();
  StatusOr<std::unique_ptr<File>> CreateTemporary();
  void RemoveLeftovers(const std::string& directory, std::string_view prefix);
  Status Fill(File* file, std::string_view bytes) const;
  Status Publish(const std::string& temporary, const std::string& name,
                 bool for_other_user);
  Status Remove(const std::string& name);
  Status Walk(const std::string& folder, Listing* listing);
  bool IsFile(const std::string& name) const {
    return env_->List(PathOf(name)).status().code() ==
           ErrnoError("", ENOTDIR).code();
  }

  Env* const env_;
  const std::string root_;
  const std::string incomplete_ = JoinPath(root_, ".incomplete");
  const Loop* const clock_;
  std::atomic<bool> canceled_ = false;
  std::atomic<bool> saw_incomplete_ = false;
  std::atomic<int64_t> next_cleanup_seconds_ = 0;

  Mutex mutex_;
  Random random_ GUARDED_BY(mutex_);
};

Status FileStore::CheckRoot() {
  RETURN_IF_ERROR(CheckCanceled());
  const bool saw_incomplete = saw_incomplete_;
  if (env_->Exists(incomplete_)) {
    saw_incomplete_ = true;
    return Status::Ok();
  }
  Status listed = env_->List(root_).status();
  if (listed.code() == Code::kNotFound) {
    return FailedPreconditionError(
        Format("the directory {} does not exist; mount its file system, or "
               "create it for a new archive",
               root_));
  }
  if (!listed.ok() || !saw_incomplete) return listed;
  return UnavailableError(
      Format("{} no longer contains the archive; mount its file system, or "
             "create {} to use the directory as it is",
             root_, incomplete_));
}

Status FileStore::Explain(const std::string& verb, std::string_view name,
                          Status status) {
  if (status.ok()) return status;
  if (Status root = CheckRoot(); !root.ok()) status = std::move(root);
  const bool keeps_code = status.code() == Code::kCanceled ||
                          status.code() == Code::kFailedPrecondition ||
                          status.code() == Code::kPermissionDenied ||
                          status.code() == Code::kOutOfRange ||
                          (status.code() == Code::kResourceExhausted &&
                           verb == "write" && !IsShortage(status));
  const std::string what = Format("cannot {} {}", verb, UrlOf(name));
  // An I/O error of a network file system may pass, so it is not damage.
  return keeps_code
             ? status.WithContext(what)
             : UnavailableError(Format("{}: {}", what, status.message()));
}

Status FileStore::Write(const std::string& name, std::string_view bytes) {
  RETURN_IF_ERROR(CheckRoot());
  if (!saw_incomplete_) RETURN_IF_ERROR(CreateIncomplete());
  saw_incomplete_ = true;
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, CreateTemporary());
  const std::string temporary = file->path();
  const bool for_other_user = CopyOwner(env_, incomplete_, temporary);
  Status status = Fill(file.get(), bytes);
  file = nullptr;
  if (status.ok()) status = Publish(temporary, name, for_other_user);
  if (!status.ok()) env_->Remove(temporary).IgnoreError();
  return status;
}

// A copy of an archive may lack the folder, but it has an owner already.
Status FileStore::CreateIncomplete() {
  ASSIGN_OR_RETURN(const auto entries, env_->List(root_));
  for (const std::string& entry : entries) {
    if (IsObjectName(entry))
      return CreateFolderLike(PathOf(entry), ".incomplete");
  }
  return env_->MakeDirs(incomplete_);
}

Status FileStore::CreateFolderLike(const std::string& model,
                                   const std::string& folder) {
  if (folder == "." || env_->Exists(PathOf(folder))) return Status::Ok();
  RETURN_IF_ERROR(CreateFolderLike(model, DirName(folder)));
  const std::string temporary = PathOf(kTemporaryPrefix + TemporaryName());
  RETURN_IF_ERROR(env_->MakeDirs(temporary));
  const Status status = CopyOwner(env_, model, temporary)
                            ? env_->Rename(temporary, PathOf(folder))
                            : env_->MakeDirs(PathOf(folder));
  env_->Remove(temporary).IgnoreError();
  return env_->Exists(PathOf(folder)) ? Status::Ok() : status;
}

std::string FileStore::TemporaryName() {
  const MutexLock lock(&mutex_);
  return std::to_string(NowSeconds()) + "-" + HexId(random_.Next());
}

StatusOr<std::unique_ptr<File>> FileStore::CreateTemporary() {
  if (NowSeconds() >= next_cleanup_seconds_) {
    next_cleanup_seconds_ = NowSeconds() + kLeftoverSeconds;
    RemoveLeftovers(incomplete_, "");
    RemoveLeftovers(root_, kTemporaryPrefix);
  }
  for (int attempt = 1;; ++attempt) {
    const std::string name = TemporaryName();
    auto file = env_->Open(JoinPath(incomplete_, name), OpenMode::kCreateNew);
    // Another user's command may have created the folder.
    if (file.status().code() == Code::kPermissionDenied) {
      file = env_->Open(PathOf(kTemporaryPrefix + name), OpenMode::kCreateNew);
    }
    if (file.status().code() != Code::kAlreadyExists ||
        attempt == kRaceAttempts) {
      return file;
    }
  }
}

// If a wrong clock makes this remove a file in use, that Put fails.
void FileStore::RemoveLeftovers(const std::string& directory,
                                std::string_view prefix) {
  const int64_t now = NowSeconds();
  const auto names = env_->List(directory);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    if (!name.starts_with(prefix)) continue;
    int64_t created = now;
    std::from_chars(name.data() + prefix.size(), name.data() + name.size(),
                    created);
    if (created <= now - kLeftoverSeconds) {
      env_->Remove(JoinPath(directory, name)).IgnoreError();
    }
  }
}

Status FileStore::Fill(File* file, std::string_view bytes) const {
  for (size_t offset = 0; offset < bytes.size(); offset += kWriteBytes) {
    RETURN_IF_ERROR(CheckCanceled());
    RETURN_IF_ERROR(file->WriteAt(offset, bytes.substr(offset, kWriteBytes)));
  }
  return file->Sync();
}

Status FileStore::Publish(const std::string& temporary, const std::string& name,
                          bool for_other_user) {
  const std::string path = PathOf(name);
  Status status = env_->Rename(temporary, path);
  // A concurrent Delete may remove the new folder while it is still empty.
  for (int i = 0; i < kRaceAttempts && status.code() == Code::kNotFound; ++i) {
    RETURN_IF_ERROR(CheckRoot());
    status = for_other_user ? CreateFolderLike(incomplete_, DirName(name))
                            : env_->MakeDirs(DirName(path));
    if (status.ok()) status = env_->Rename(temporary, path);
  }
  RETURN_IF_ERROR(status);
  // Every folder, because the process that created one may have crashed before
  // it synced the parent.
  for (std::string each = name; each != "."; each = DirName(each)) {
    RETURN_IF_ERROR(env_->SyncDir(DirName(PathOf(each))));
  }
  return Status::Ok();
}

Status FileStore::Remove(const std::string& name) {
  RETURN_IF_ERROR(CheckRoot());
  Status status = env_->Remove(PathOf(name));
  if (status.ok()) status = env_->SyncDir(DirName(PathOf(name)));
  if (status.code() == Code::kNotFound) return CheckRoot();
  RETURN_IF_ERROR(status);
  // Removing a folder fails unless it is empty.
  std::string folder = DirName(name);
  while (folder != "." && env_->Remove(PathOf(folder)).ok()) {
    folder = DirName(folder);
  }
  return Status::Ok();
}

Status FileStore::Walk(const std::string& folder, Listing* listing) {
  RETURN_IF_ERROR(CheckCanceled());
  const auto entries = env_->List(folder.empty() ? root_ : PathOf(folder));
  if (entries.status().code() == Code::kNotFound) return Status::Ok();
  RETURN_IF_ERROR(entries.status());
  // The folder "a" is listed before the file "a.b", but "a/x" sorts after it.
  // So folders wait here, the first in order at the back.
  std::vector<std::string> waiting;
  const auto walk_before = [&](const std::string& name) {
    for (; !waiting.empty() && waiting.back() < name; waiting.pop_back()) {
      if (!listing->full()) RETURN_IF_ERROR(Walk(waiting.back(), listing));
    }
    return Status::Ok();
  };
  for (const std::string& entry : *entries) {
    const std::string name = folder + entry;
    if (PathPrefixEnd(name + "/") <= listing->after) continue;
    if (!IsObjectName(name)) continue;
    RETURN_IF_ERROR(walk_before(name));
    if (listing->full()) return Status::Ok();
    const auto file = env_->Open(PathOf(name), OpenMode::kReadOnly);
    if (file.ok()) {
      ASSIGN_OR_RETURN(const uint64_t bytes, (*file)->Size());
      if (name > listing->after) listing->found.push_back({name, bytes});
    } else if (file.status().code() == Code::kPermissionDenied &&
               IsFile(name)) {
      if (name > listing->after) listing->found.push_back({name, 0});
    } else if (file.status().code() == Code::kUnknown) {
      waiting.push_back(name + "/");  // Walk fails unless it is a folder
    } else if (file.status().code() != Code::kNotFound) {
      return file.status();
    }
  }
  return walk_before("\x7f");
}

}  // namespace

std::unique_ptr<ObjectStore> NewFileStore(Env* env, const std::string& root,
                                          const Loop* clock,
                                          uint64_t random_seed) {
  return std::make_unique<FileStore>(env, root, clock, random_seed);
}

}  // namespace strata::archive
