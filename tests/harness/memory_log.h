#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "strata/replication.h"

namespace strata {

class MemoryReplication;

// A shared log in memory, with switches for failures. Thread-safe. Create it
// with std::make_shared; its connections keep it alive.
class MemoryLog : public std::enable_shared_from_this<MemoryLog> {
 public:
  enum class Fault {
    kNone,
    kDown,          // every call fails
    kHang,          // every call blocks until the fault ends, or Stop
    kHangAppends,   // only Append does
    kThrow,         // every call throws
    kReadOnly,      // Append fails and commits nothing
    kNoElection,    // IsLeader fails
    kLoseReplies,   // Append commits, and then fails
    kDelayAppends,  // Append fails; CommitDelayed commits its entries
  };
  struct Content {
    std::vector<std::string> entries = {};  // entry 1 first, even if trimmed
    uint64_t trimmed = 0;
    uint64_t snapshot_index = 0;  // 0: there is none
    std::string snapshot = {};
  };

  std::shared_ptr<MemoryReplication> Connect();

  // For all connections that have no fault of their own.
  void Set(Fault fault);
  void CommitDelayed();
  // A backup, and its restoration, which no connection notices.
  Content content() const;
  void Restore(Content content);

 private:
  friend class MemoryReplication;

  mutable Mutex mutex_;
  CondVar changed_;
  Content content_;
  std::vector<std::string> delayed_;
  Fault fault_ = Fault::kNone;
  const MemoryReplication* leader_ = nullptr;
};

// One instance's connection. The first to call IsLeader leads, until it is
// stopped or has a fault. The mutex of its log guards all fields.
class MemoryReplication final : public Replication {
 public:
  using ReadFilter = std::function<void(std::vector<Entry>*)>;

  explicit MemoryReplication(std::shared_ptr<MemoryLog> log)
      : log_(std::move(log)) {}
  ~MemoryReplication() override { MemoryReplication::Stop(); }

  void Set(MemoryLog::Fault fault);
  // Overrides the result of IsLeader.
  void SetLeader(std::optional<bool> leader);
  // Changes the results of Read; null: no longer.
  void SetReadFilter(ReadFilter filter);
  // The calls that have begun.
  uint64_t appends() const;
  uint64_t barriers() const;

  Status Append(std::span<const std::string_view> entries) override;
  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override;
  StatusOr<uint64_t> LastIndex() override;
  StatusOr<bool> IsLeader() override;
  Status StoreSnapshot(
      uint64_t index, const std::function<Status(const Sink&)>& write) override;
  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override;
  Status Trim(uint64_t index) override;
  void Stop() override;
  StatusOr<Timestamp> ReadClock() override {
    return read_clock ? read_clock() : Replication::ReadClock();
  }

  std::function<StatusOr<Timestamp>()> read_clock;  // set before the first call

 private:
  MemoryLog::Fault fault() const {
    return fault_ != MemoryLog::Fault::kNone ? fault_ : log_->fault_;
  }
  Status Reach() REQUIRES(log_->mutex_);

  const std::shared_ptr<MemoryLog> log_;
  MemoryLog::Fault fault_ = MemoryLog::Fault::kNone;
  std::optional<bool> leader_;
  ReadFilter filter_;
  uint64_t appends_ = 0;
  uint64_t barriers_ = 0;
  bool stopped_ = false;
};

}  // namespace strata
