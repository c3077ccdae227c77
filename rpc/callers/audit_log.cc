#include "rpc/callers/audit_log.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "base/format.h"
#include "base/loop/detached.h"
#include "base/posix/file_watch.h"
#include "base/text.h"

namespace strata::rpc {
namespace {

// Records are written in batches, so that each does not wake the thread.
constexpr Duration kBatchDelay = std::chrono::milliseconds(10);
constexpr Duration kRetryDelay = std::chrono::seconds(1);
constexpr Duration kCloseTimeout = std::chrono::seconds(2);
constexpr uint64_t kMaxBackups = 1000;

// "2026-03-01T10:00:00.123456Z"
std::string AuditTime(int64_t wall_nanoseconds) {
  const std::string micros =
      std::to_string(1'000'000 + wall_nanoseconds / 1000 % 1'000'000);
  return UtcText(wall_nanoseconds / 1'000'000'000, "%FT%T.") +
         micros.substr(1) + "Z";
}

// "audit.2.log", as the rotation of stratad's own log names its files.
std::string BackupPath(const std::string& path, uint64_t number) {
  if (number == 0) return path;
  const size_t name = path.rfind('/') + 1;  // 0 if there is no slash
  size_t dot = path.rfind('.');
  if (dot == std::string::npos || dot <= name) dot = path.size();
  return path.substr(0, dot) + "." + std::to_string(number) + path.substr(dot);
}

uint64_t CountLines(std::string_view lines) {
  return static_cast<uint64_t>(std::ranges::count(lines, '\n'));
}

}  // namespace

Status AuditLog::CheckOptions(const AuditOptions& options) {
  const std::string& path = options.path;
  if (path == "-" || path == "stdout" || path == "stderr" ||
      path.starts_with("/dev/std") || path.starts_with("/dev/fd/")) {
    return InvalidArgumentError(Format(
        "the audit log must be a file that can be rotated, not {}", path));
  }
  if (options.max_bytes == 0) {
    return InvalidArgumentError("the audit log's maximum size must not be 0");
  }
  if (options.max_backups == 0 || options.max_backups > kMaxBackups) {
    return InvalidArgumentError(
        Format("the audit log must keep from 1 to {} backups", kMaxBackups));
  }
  return Status::Ok();
}

StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const AuditOptions& options,
                                                   Env* env,
                                                   std::unique_ptr<Loop> loop,
                                                   Logger* logger) {
  RETURN_IF_ERROR(CheckOptions(options));
  std::unique_ptr<AuditLog> log(
      new AuditLog(options, env, std::move(loop), logger));
  const Status opened = log->Reopen();
  if (opened.ok() || opened.reason() == Reason::kDiskFull) return log;
  return opened.WithContext("cannot open the audit log");
}

AuditLog::AuditLog(AuditOptions options, Env* env, std::unique_ptr<Loop> loop,
                   Logger* logger)
    : options_(std::move(options)),
      env_(env),
      logger_(logger),
      loop_(loop.get()),
      owned_loop_(std::move(loop)) {}

AuditLog::~AuditLog() {
  {
    const MutexLock lock(&mutex_);
    closing_ = true;
  }
  loop_->Post([this] { Flush(); });
  owned_loop_.reset();
}

void AuditLog::Close(std::unique_ptr<AuditLog> log) {
  const auto flushed = std::make_shared<std::promise<void>>();
  const std::future<void> done = flushed->get_future();
  log->loop_->Post([self = log.get(), flushed] {
    self->Flush();
    flushed->set_value();
  });
  if (done.wait_for(kCloseTimeout) == std::future_status::ready) return;
  {
    const MutexLock lock(&log->logger_mutex_);
    std::exchange(log->logger_, Logger::Null())
        ->Warn(
            "the disk of the audit log does not respond; its last records may "
            "be lost",
            {{"path", log->options_.path}});
  }
  // The destructor would block, because it joins the stalled thread, so it runs
  // on a detached thread. If no thread can be started, the log is leaked.
  TryRunDetached([stalled = log.release()] { delete stalled; }).IgnoreError();
}

std::string AuditLog::LineOf(std::string_view fields) const {
  std::string line = R"({"time":")" + AuditTime(loop_->WallNow());
  return line.append("\",").append(fields).append("}\n");
}

void AuditLog::Add(std::string_view fields, bool important) {
  const std::string line = LineOf(fields);
  const MutexLock lock(&mutex_);
  if (queue_.size() + line.size() > kMaxQueuedBytes / (important ? 1 : 2)) {
    ++lost_;
  } else {
    queue_ += line;
  }
  ScheduleFlush(kBatchDelay);
}

void AuditLog::ReopenSoon() {
  loop_->Post([this] {
    const Status opened = Reopen();
    const MutexLock lock(&logger_mutex_);
    if (opened.ok()) {
      logger_->Info("reopened the audit log", {{"path", options_.path}});
    } else {
      logger_->Warn("cannot reopen the audit log; keeping the old file",
                    {{"error", opened}});
    }
  });
}

void AuditLog::ScheduleFlush(Duration delay) {
  if (closing_ || std::exchange(scheduled_, true)) return;
  loop_->After(delay, [this] { Flush(); });
}

void AuditLog::Flush() {
  std::string batch;
  {
    const MutexLock lock(&mutex_);
    batch.swap(queue_);
    scheduled_ = false;
  }
  const uint64_t lost = lost_;
  if (batch.empty() && lost == lost_in_file_) return;
  // The old file serves if no descriptor is left for a new one.
  Status status = Reopen();
  if (file_ != nullptr) status = Status::Ok();
  const bool had_lost = lost > lost_in_file_;
  if (status.ok() && had_lost) {
    const std::string line =
        LineOf(R"("lost":)" + std::to_string(lost - lost_in_file_));
    std::string_view notice = line;
    status = Write(&notice);
    if (status.ok()) lost_in_file_ = lost;
  }
  std::string_view rest = batch;
  if (status.ok()) status = Write(&rest);
  const uint64_t unwritten = CountLines(rest);
  lost_ += unwritten;
  written_ += CountLines(batch) - unwritten;
  if ((had_lost || !status.ok()) && loop_->Now() >= next_warning_) {
    next_warning_ = loop_->Now() + std::chrono::minutes(1);
    const MutexLock lock(&logger_mutex_);
    logger_->Warn(
        "records of the audit log were lost; check its disk, or lower its "
        "level",
        {{"path", options_.path},
         {"lost-total", lost_.load()},
         {"error", status.ok() ? "the disk is too slow" : status.message()}});
  }
  if (status.ok()) return;
  const MutexLock lock(&mutex_);
  ScheduleFlush(kRetryDelay);
}

Status AuditLog::Write(std::string_view* lines) {
  while (!lines->empty()) RETURN_IF_ERROR(WriteSome(lines));
  return Status::Ok();
}

// Reads the size each time, because another program may truncate the file.
Status AuditLog::WriteSome(std::string_view* lines) {
  ASSIGN_OR_RETURN(uint64_t size, file_->Size());
  const uint64_t space =
      options_.max_bytes - std::min(size, options_.max_bytes);
  size_t bytes = lines->substr(0, space).rfind('\n') + 1;  // 0: no line fits
  if (bytes == 0 && size > 0) return Rotate();
  if (bytes == 0) bytes = lines->find('\n') + 1;
  // A power loss may have cut the last line.
  char last = '\n';
  if (size > 0) RETURN_IF_ERROR(file_->ReadAt(size - 1, 1, &last));
  if (last != '\n') RETURN_IF_ERROR(file_->WriteAt(size++, "\n"));
  Status written = file_->WriteAt(size, lines->substr(0, bytes));
  if (written.ok()) {
    lines->remove_prefix(bytes);
  } else {
    file_->Resize(size).IgnoreError();
  }
  return written;
}

// Runs before each batch, because another program may have moved the file. A
// file that is still in place stays open: opening it again would replace it by
// a private copy if a reader has made a hard link to it.
Status AuditLog::Reopen() {
  if (file_ != nullptr && StillNames(env_, options_.path, *file_)) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(file_, env_->Open(options_.path, OpenMode::kCreate));
  return Status::Ok();
}

// Shifts the files only up to the first gap, so that a rotation that fails
// halfway, and is repeated, drops no further file.
Status AuditLog::Rotate() {
  uint64_t number = 0;
  while (number < options_.max_backups &&
         env_->Exists(BackupPath(options_.path, number))) {
    ++number;
  }
  for (; number > 0; --number) {
    RETURN_IF_ERROR(env_->Rename(BackupPath(options_.path, number - 1),
                                 BackupPath(options_.path, number)));
  }
  return Reopen();
}

}  // namespace strata::rpc
