#include "cmd/common/postgres_log.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "node/common/log_services.h"
#include "plugins/postgres/plugin.h"
#include "plugins/postgres/system.h"

namespace strata::line {
namespace {

constexpr Duration kMeasureInterval = std::chrono::seconds(15);

class FlagNamingLog final : public Replication, public node::LogServices {
 public:
  explicit FlagNamingLog(std::shared_ptr<postgres::Plugin> log)
      : log_(std::move(log)) {}

  Status Append(std::span<const std::string_view> entries) override {
    return WithReplicationFlags(log_->Append(entries));
  }
  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override {
    return Named(log_->Read(after, max_bytes, wait));
  }
  StatusOr<uint64_t> LastIndex() override { return Named(log_->LastIndex()); }
  StatusOr<bool> IsLeader() override { return Named(log_->IsLeader()); }
  Status StoreSnapshot(
      uint64_t index,
      const std::function<Status(const Sink&)>& write) override {
    return Counted(log_->StoreSnapshot(index, write));
  }
  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    return Named(log_->FetchSnapshot(sink));
  }
  Status Trim(uint64_t index) override { return Counted(log_->Trim(index)); }
  void Stop() override { log_->Stop(); }
  StatusOr<Timestamp> ReadClock() override { return Named(log_->ReadClock()); }

  StatusOr<std::vector<Announcement>> Announce(
      std::string_view bytes) override {
    auto others = Named(log_->Announce(bytes));
    if (others.ok() || others.status().code() == Code::kUnimplemented)
      MeasureIfDue();
    RETURN_IF_ERROR(others.status());
    std::vector<Announcement> converted;
    for (auto& other : *others)
      converted.push_back({std::move(other.bytes), other.age});
    return converted;
  }
  Usage usage() const override {
    const MutexLock lock(&mutex_);
    return usage_;
  }

 private:
  void MeasureIfDue() {
    {
      const MutexLock lock(&mutex_);
      if (!postgres::HasPassed(next_measurement_)) return;
      next_measurement_ = postgres::DeadlineAfter(kMeasureInterval);
    }
    const auto measured = log_->Measure();
    if (!measured.ok()) return;
    const MutexLock lock(&mutex_);
    usage_.log_bytes = measured->log_bytes;
    usage_.snapshot_bytes = measured->snapshot_bytes;
    usage_.snapshot_age = measured->snapshot_age;
  }

  Status Counted(const Status& status) {
    const MutexLock lock(&mutex_);
    next_measurement_ = {};
    if (!status.ok()) ++usage_.snapshot_failures;
    return WithReplicationFlags(status);
  }

  template <typename T>
  static StatusOr<T> Named(StatusOr<T> result) {
    if (result.ok()) return result;
    return WithReplicationFlags(result.status());
  }

  const std::shared_ptr<postgres::Plugin> log_;
  mutable Mutex mutex_;
  Usage usage_ GUARDED_BY(mutex_);
  postgres::Deadline next_measurement_ GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<Replication> NewPostgresLog(const std::string& url,
                                            const PostgresOptions& options,
                                            Logger* logger) {
  PostgresOptions logged = options;
  logged.logger = logger;
  return std::make_shared<FlagNamingLog>(postgres::NewPlugin(url, logged));
}

Status WithReplicationFlags(const Status& status) {
  if (status.ok()) return status;
  constexpr std::pair<std::string_view, std::string_view> kFlags[] = {
      {"PostgresOptions::", "--replication-"},
      {"DbOptions::replication_timeout", "--replication-timeout"},
      {"DbOptions::level", "--etcd-level"}};
  std::string text = status.message();
  for (const auto& [option, flag] : kFlags) {
    for (size_t at = text.find(option); at != std::string::npos;
         at = text.find(option, at)) {
      text.replace(at, option.size(), flag);
    }
  }
  return status.WithMessage(std::move(text));
}

}  // namespace strata::line
