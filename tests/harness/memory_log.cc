#include "tests/harness/memory_log.h"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <stdexcept>
#include <utility>

namespace strata {

std::shared_ptr<MemoryReplication> MemoryLog::Connect() {
  return std::make_shared<MemoryReplication>(shared_from_this());
}

void MemoryLog::Set(Fault fault) {
  const MutexLock lock(&mutex_);
  fault_ = fault;
  changed_.NotifyAll();
}

void MemoryLog::CommitDelayed() {
  const MutexLock lock(&mutex_);
  for (std::string& entry : std::exchange(delayed_, {})) {
    content_.entries.push_back(std::move(entry));
  }
  changed_.NotifyAll();
}

MemoryLog::Content MemoryLog::content() const {
  const MutexLock lock(&mutex_);
  return content_;
}

void MemoryLog::Restore(Content content) {
  const MutexLock lock(&mutex_);
  content_ = std::move(content);
  changed_.NotifyAll();
}

void MemoryReplication::Set(MemoryLog::Fault fault) {
  const MutexLock lock(&log_->mutex_);
  fault_ = fault;
  if (fault != MemoryLog::Fault::kNone && log_->leader_ == this) {
    log_->leader_ = nullptr;
  }
  log_->changed_.NotifyAll();
}

void MemoryReplication::SetLeader(std::optional<bool> leader) {
  const MutexLock lock(&log_->mutex_);
  leader_ = leader;
}

void MemoryReplication::SetReadFilter(ReadFilter filter) {
  const MutexLock lock(&log_->mutex_);
  filter_ = std::move(filter);
}

uint64_t MemoryReplication::appends() const {
  const MutexLock lock(&log_->mutex_);
  return appends_;
}

uint64_t MemoryReplication::barriers() const {
  const MutexLock lock(&log_->mutex_);
  return barriers_;
}

Status MemoryReplication::Reach() {
  while (!stopped_ && fault() == MemoryLog::Fault::kHang) {
    log_->changed_.Wait(&log_->mutex_);
  }
  if (stopped_) return UnavailableError("the connection is stopped");
  if (fault() == MemoryLog::Fault::kThrow) {
    std::rethrow_exception(
        std::make_exception_ptr(std::runtime_error("the memory log threw")));
  }
  return fault() == MemoryLog::Fault::kDown
             ? UnavailableError("the memory log is down")
             : Status::Ok();
}

Status MemoryReplication::Append(std::span<const std::string_view> entries) {
  const MutexLock lock(&log_->mutex_);
  ++appends_;
  while (!stopped_ && fault() == MemoryLog::Fault::kHangAppends) {
    log_->changed_.Wait(&log_->mutex_);
  }
  STRATA_RETURN_IF_ERROR(Reach());
  if (fault() == MemoryLog::Fault::kReadOnly) {
    return UnavailableError("the memory log is read-only");
  }
  std::vector<std::string>& to = fault() == MemoryLog::Fault::kDelayAppends
                                     ? log_->delayed_
                                     : log_->content_.entries;
  to.insert(to.end(), entries.begin(), entries.end());
  log_->changed_.NotifyAll();
  return fault() == MemoryLog::Fault::kNone ||
                 fault() == MemoryLog::Fault::kNoElection
             ? Status::Ok()
             : UnavailableError("the memory log did not reply");
}

StatusOr<std::vector<Replication::Entry>> MemoryReplication::Read(
    uint64_t after, uint64_t max_bytes, Duration wait) {
  const MutexLock lock(&log_->mutex_);
  const MemoryLog::Content& content = log_->content_;
  STRATA_RETURN_IF_ERROR(Reach());
  for (bool waits = wait > Duration::zero();
       waits && content.entries.size() <= after;) {
    waits = log_->changed_.WaitFor(&log_->mutex_, wait);
    STRATA_RETURN_IF_ERROR(Reach());
  }
  if (after < content.trimmed) return OutOfRangeError("the entry is trimmed");
  std::vector<Entry> entries;
  uint64_t bytes = 0;
  for (uint64_t i = after; i < content.entries.size(); ++i) {
    entries.push_back({.index = i + 1, .bytes = content.entries[i]});
    bytes += content.entries[i].size();
    if (bytes >= max_bytes) break;
  }
  if (filter_ != nullptr) filter_(&entries);
  return entries;
}

StatusOr<uint64_t> MemoryReplication::LastIndex() {
  const MutexLock lock(&log_->mutex_);
  ++barriers_;
  STRATA_RETURN_IF_ERROR(Reach());
  return log_->content_.entries.size();
}

StatusOr<bool> MemoryReplication::IsLeader() {
  const MutexLock lock(&log_->mutex_);
  STRATA_RETURN_IF_ERROR(Reach());
  if (fault() == MemoryLog::Fault::kNoElection) {
    return UnavailableError("the memory log cannot elect");
  }
  if (leader_) return *leader_;
  if (log_->leader_ == nullptr) log_->leader_ = this;
  return log_->leader_ == this;
}

Status MemoryReplication::StoreSnapshot(
    uint64_t index, const std::function<Status(const Sink&)>& write) {
  std::string snapshot;
  STRATA_RETURN_IF_ERROR(write([&](std::string_view piece) {
    snapshot += piece;
    return Status::Ok();
  }));
  const MutexLock lock(&log_->mutex_);
  STRATA_RETURN_IF_ERROR(Reach());
  if (index >= log_->content_.snapshot_index) {
    log_->content_.snapshot_index = index;
    log_->content_.snapshot = std::move(snapshot);
  }
  return Status::Ok();
}

StatusOr<uint64_t> MemoryReplication::FetchSnapshot(const Sink& sink) {
  constexpr size_t kPieceBytes = 10'000;
  MutexLock lock(&log_->mutex_);
  STRATA_RETURN_IF_ERROR(Reach());
  const uint64_t index = log_->content_.snapshot_index;
  const std::string snapshot = log_->content_.snapshot;
  lock.Unlock();
  if (index == 0) return NotFoundError("there is no snapshot");
  for (size_t at = 0; at < snapshot.size(); at += kPieceBytes) {
    STRATA_RETURN_IF_ERROR(
        sink(std::string_view(snapshot).substr(at, kPieceBytes)));
  }
  return index;
}

Status MemoryReplication::Trim(uint64_t index) {
  const MutexLock lock(&log_->mutex_);
  STRATA_RETURN_IF_ERROR(Reach());
  log_->content_.trimmed = std::max(log_->content_.trimmed, index);
  return Status::Ok();
}

void MemoryReplication::Stop() {
  const MutexLock lock(&log_->mutex_);
  stopped_ = true;
  if (log_->leader_ == this) log_->leader_ = nullptr;
  log_->changed_.NotifyAll();
}

}  // namespace strata
