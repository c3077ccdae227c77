#include "cmd/line/postgres_log.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "plugins/postgres/plugin.h"

namespace strata::line {
namespace {

class FlagNamingLog final : public Replication {
 public:
  explicit FlagNamingLog(std::shared_ptr<Replication> log)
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
    return WithReplicationFlags(log_->StoreSnapshot(index, write));
  }
  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    return Named(log_->FetchSnapshot(sink));
  }
  Status Trim(uint64_t index) override {
    return WithReplicationFlags(log_->Trim(index));
  }
  void Stop() override { log_->Stop(); }

 private:
  template <typename T>
  static StatusOr<T> Named(StatusOr<T> result) {
    if (result.ok()) return result;
    return WithReplicationFlags(result.status());
  }

  const std::shared_ptr<Replication> log_;
};

}  // namespace

std::shared_ptr<Replication> NewPostgresLog(const std::string& url,
                                            const PostgresOptions& options,
                                            Logger* logger) {
  return std::make_shared<FlagNamingLog>(
      postgres::NewPlugin(url, options, logger));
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
