#include "rpc/discovery/discovery.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/numbers.h"
#include "base/strings.h"

namespace strata::discovery {
namespace {

constexpr std::string_view kPrefix = "/_etcd/registry/";
// The interval for polling the registry while other members register.
constexpr Duration kLook = std::chrono::milliseconds(500);
// As in etcd, back off 2 s, 4 s and so on after failed calls.
constexpr int kMaxDoublings = 8;

class Joiner {
 public:
  Joiner(Registry* registry, const std::string& token, MemberId id,
         const Pause& pause, Logger* logger)
      : registry_(registry),
        size_key_(std::string(kPrefix) + token + "/_config/size"),
        members_(std::string(kPrefix) + token + "/members/"),
        self_key_(members_ + HexId(id.value())),
        pause_(pause),
        logger_(logger) {}

  StatusOr<std::string> Join(const std::string& self) {
    RETURN_IF_ERROR(Check());
    RETURN_IF_ERROR(Again("register member itself",
                          [&] { return registry_->Put(self_key_, self); }));
    RETURN_IF_ERROR(Check());
    logger_->Info("waiting for peers from discovery service",
                  {{"clusterSize", size_}, {"found-peers", rows_.size()}});
    while (rows_.size() < size_) {
      if (pause_(kLook)) return Stopped();
      RETURN_IF_ERROR(Again("cluster status check", [&] { return List(); }));
    }
    std::string cluster;
    for (size_t i = 0; i < size_; ++i) {
      cluster += (i == 0 ? "" : ",") + rows_[i].value;
    }
    return cluster;
  }

 private:
  static Status Stopped() {
    return UnavailableError("discovery: stopped while waiting for others");
  }

  // Retries `attempt` with exponential backoff, except after
  // FailedPrecondition.
  Status Again(const std::string& what,
               const std::function<Status()>& attempt) {
    for (int doublings = 1;;
         doublings = std::min(doublings + 1, kMaxDoublings)) {
      Status status = attempt();
      if (status.ok() || status.code() == Code::kFailedPrecondition) {
        return status;
      }
      const Duration backoff = std::chrono::seconds(1 << doublings);
      logger_->Warn("retry connecting to discovery service",
                    {{"reason", what},
                     {"error", status},
                     {"backoff-seconds", uint64_t{1} << doublings}});
      if (pause_(backoff)) return Stopped();
    }
  }

  // Checks that this member is in the cluster, or can still join it.
  Status Check() {
    RETURN_IF_ERROR(Again("cluster status check", [&]() -> Status {
      RETURN_IF_ERROR(ReadSize());
      return List();
    }));
    const auto end =
        rows_.begin() + static_cast<ptrdiff_t>(std::min(size_, rows_.size()));
    const bool among = std::any_of(rows_.begin(), end, [&](const auto& row) {
      return row.key == self_key_;
    });
    if (!among && rows_.size() >= size_) {
      return FailedPreconditionError("discovery: cluster is full");
    }
    return Status::Ok();
  }

  Status ReadSize() {
    ASSIGN_OR_RETURN(const auto rows, registry_->Range(size_key_, ""));
    if (rows.empty()) {
      return FailedPreconditionError("discovery: size key not found");
    }
    size_ = ParseInteger<size_t>(rows.front().value).value_or(0);
    if (size_ == 0) {
      return FailedPreconditionError("discovery: size key is bad");
    }
    return Status::Ok();
  }

  Status List() {
    ASSIGN_OR_RETURN(auto rows,
                     registry_->Range(members_, PathPrefixEnd(members_)));
    rows_.clear();
    for (Registry::Row& row : rows) {
      row.value = Trimmed(std::move(row.value));
      if (!row.value.contains('=')) {
        logger_->Warn("invalid peer info returned from discovery service",
                      {{"memberKey", row.key}, {"memberInfo", row.value}});
        continue;
      }
      rows_.push_back(std::move(row));
    }
    std::ranges::sort(rows_, {}, &Registry::Row::create_revision);
    return Status::Ok();
  }

  Registry* const registry_;
  const std::string size_key_;
  const std::string members_;
  const std::string self_key_;
  const Pause& pause_;
  Logger* const logger_;
  size_t size_ = 0;
  std::vector<Registry::Row> rows_;  // in order of registration
};

}  // namespace

StatusOr<std::string> JoinByDiscovery(Registry* registry,
                                      const std::string& token, MemberId id,
                                      const std::string& self,
                                      const Pause& pause, Logger* logger) {
  return Joiner(registry, token, id, pause, logger).Join(self);
}

}  // namespace strata::discovery
