#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "strata/audit_options.h"

namespace strata::rpc {

// Appends lines to a file that it rotates. Thread-safe.
//
// Add only queues, and a loop of its own writes, so no call waits for the disk.
// A record is queued, then written or lost: it is lost if the queue is full or
// the write fails. The file has only whole lines, and the first one after a
// loss is {"time":...,"lost":N}. Nothing is synced.
class AuditLog {
 public:
  // Half of it is kept for important records.
  static constexpr size_t kMaxQueuedBytes = 16 << 20;

  static Status CheckOptions(const AuditOptions& options);
  // Fails if the file cannot be opened, unless the disk is full. `env` and
  // `logger` outlive the log.
  static StatusOr<std::unique_ptr<AuditLog>> Open(const AuditOptions& options,
                                                  Env* env,
                                                  std::unique_ptr<Loop> loop,
                                                  Logger* logger);
  // Writes the queued records.
  ~AuditLog();
  // Destroys `log`, but waits at most two seconds for its pending writes. After
  // that, the log is destroyed in the background, and may still use `env` but
  // no longer uses `logger`.
  // REQUIRES: the loop has a thread
  static void Close(std::unique_ptr<AuditLog> log);

  // `fields` are the members of a JSON object, without a newline. The time is
  // put before them.
  void Add(std::string_view fields, bool important);

  // Soon closes the file and opens its path again, as each batch does anyway.
  void ReopenSoon();

  Loop* loop() const { return loop_; }
  AuditLevel level() const { return options_.level; }
  uint64_t written() const { return written_; }
  uint64_t lost() const { return lost_; }

 private:
  AuditLog(AuditOptions options, Env* env, std::unique_ptr<Loop> loop,
           Logger* logger);

  std::string LineOf(std::string_view fields) const;
  void ScheduleFlush(Duration delay) REQUIRES(mutex_);
  void Flush();
  // These remove the lines that they have written from `lines`.
  Status Write(std::string_view* lines);
  Status WriteSome(std::string_view* lines);
  Status Reopen();
  Status Rotate();

  const AuditOptions options_;
  Env* const env_;
  std::atomic<uint64_t> written_ = 0;
  std::atomic<uint64_t> lost_ = 0;

  Mutex logger_mutex_;  // held while the logger is in use
  Logger* logger_ GUARDED_BY(logger_mutex_);

  Mutex mutex_;
  std::string queue_ GUARDED_BY(mutex_);
  bool scheduled_ GUARDED_BY(mutex_) = false;
  bool closing_ GUARDED_BY(mutex_) = false;

  // Bound to the loop.
  std::unique_ptr<File> file_;  // null: it could not be opened
  uint64_t lost_in_file_ = 0;   // the sum of its "lost" lines
  Time next_warning_ = Time::min();

  Loop* const loop_;
  std::unique_ptr<Loop> owned_loop_;
};

}  // namespace strata::rpc
