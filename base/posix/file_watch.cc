#include "base/posix/file_watch.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/posix/posix_file.h"

namespace strata {
namespace {

constexpr Duration kCheckInterval = std::chrono::milliseconds(250);

// Nothing if it is not one of the operating system's files.
std::optional<struct stat> StatOf(const File& file) {
  const std::optional<int> descriptor = PosixDescriptor(file);
  struct stat info;
  if (!descriptor || fstat(*descriptor, &info) != 0) return std::nullopt;
  return info;
}

std::optional<Inode> InodeOf(const File& file) {
  const std::optional<struct stat> info = StatOf(file);
  if (!info.has_value()) return std::nullopt;
  return Inode{info->st_dev, info->st_ino};
}

StatusOr<std::optional<Inode>> InodeAt(Env* env, const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadOnly));
  return InodeOf(*file);
}

// Returns what has happened to the file at `path`, or null. An error such as a
// shortage of descriptors says nothing about that.
const char* FateOf(Env* env, const std::string& path,
                   const std::optional<Inode>& known) {
  const StatusOr<std::optional<Inode>> found = InodeAt(env, path);
  if (found.status().code() == Code::kNotFound) return "deleted or moved";
  if (!found.ok() || !found->has_value() || !known.has_value()) return nullptr;
  return *found == known ? nullptr : "replaced";
}

}  // namespace

bool StillNames(Env* env, const std::string& path, const File& file) {
  const StatusOr<std::optional<Inode>> found = InodeAt(env, path);
  return found.ok() && found->has_value() && *found == InodeOf(file);
}

std::unique_ptr<File> OpenToReclaim(Env* env, const std::string& path) {
  auto file = env->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return nullptr;
  if (const auto info = StatOf(**file); info && info->st_nlink > 1) {
    return nullptr;
  }
  file = env->Open(path, OpenMode::kReadWrite);
  return file.ok() ? *std::move(file) : nullptr;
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
        Format("{} was {} while it was in use, so later writes would be lost; "
               "stop a program before you delete, move or replace its files",
               path, fate)));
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
