#include "base/posix/file_watch.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "base/posix/posix_file.h"

namespace strata {
namespace {

constexpr Duration kCheckInterval = std::chrono::milliseconds(250);

// Returns what has happened to the file at `path`, or null. An error such as a
// shortage of descriptors says nothing about that.
const char* FateOf(Env* env, const std::string& path,
                   const std::optional<Inode>& known) {
  const StatusOr<std::optional<Inode>> found = InodeAt(env, path);
  if (found.status().code() == Code::kNotFound) return "deleted or moved";
  if (!found.ok() || !found->has_value() || !known.has_value()) return nullptr;
  const bool is_same =
      (*found)->device == known->device && (*found)->number == known->number;
  return is_same ? nullptr : "replaced";
}

}  // namespace

StatusOr<std::optional<Inode>> InodeAt(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  const std::optional<int> descriptor = PosixDescriptor(*file);
  if (!descriptor.has_value()) return std::optional<Inode>();
  struct stat info;
  if (fstat(*descriptor, &info) != 0) return ErrnoError("stat " + path, errno);
  return std::optional(Inode{info.st_dev, info.st_ino, info.st_nlink});
}

void FileWatch::Add(const std::string& path) {
  const StatusOr<std::optional<Inode>> found = InodeAt(env_, path);
  if (found.status().code() == Code::kNotFound) return;
  const MutexLock lock(&mutex_);
  files_[path] = found.ok() ? *found : std::nullopt;
}

void FileWatch::Remove(const std::string& path) {
  const MutexLock lock(&mutex_);
  files_.erase(path);
}

Status FileWatch::Check() {
  const MutexLock lock(&mutex_);
  for (const auto& [path, inode] : files_) {
    if (!loss_.ok()) break;
    const char* const fate = FateOf(env_, path, inode);
    if (fate == nullptr) continue;
    loss_ = AsWriteError(DataLossError(
        path + " was " + fate +
        " while it was in use, so later writes would be lost; stop a program "
        "before you delete, move or replace its files"));
  }
  return loss_;
}

Status FileWatch::CheckIfDue() {
  if (loop_ == nullptr) return Status::Ok();
  const Time now = loop_->Now();
  if (now < due_) [[likely]] {
    return Status::Ok();
  }
  RETURN_IF_ERROR(Check());
  due_ = now + kCheckInterval;
  return Status::Ok();
}

void FileWatch::StartPolling(std::function<void(const Status&)> lost) {
  const MutexLock poll_lock(&poll_mutex_);
  const MutexLock lock(&mutex_);
  const auto is_real = [](const auto& file) { return file.second.has_value(); };
  if (loop_ == nullptr || std::ranges::none_of(files_, is_real)) return;
  lost_ = std::move(lost);
  PollLater();
}

void FileWatch::StopPolling() {
  const MutexLock lock(&poll_mutex_);
  lost_ = nullptr;
}

void FileWatch::PollLater() {
  loop_->After(kCheckInterval, [self = shared_from_this()] {
    const MutexLock lock(&self->poll_mutex_);
    if (self->lost_ == nullptr) return;
    const Status status = self->Check();
    if (status.ok()) return self->PollLater();
    self->lost_(status);
  });
}

}  // namespace strata
