#include "strata/postgres.h"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <shared_mutex>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "plugins/postgres/errors.h"
#include "plugins/postgres/exit.h"
#include "plugins/postgres/log.h"
#include "plugins/postgres/plugin.h"
#include "plugins/postgres/session.h"
#include "plugins/postgres/snapshots.h"

namespace strata {
namespace postgres {
namespace {

// Each method has its own session, because they are called concurrently. Those
// for snapshots are rarely used, and are closed after each call.
class PostgresReplication final : public Replication, public Disconnectable {
 public:
  PostgresReplication(const std::string& connection,
                      const PostgresOptions& options, Logger* logger)
      : database_(connection, options, logger) {}

  Status Append(std::span<const std::string_view> entries) override {
    const std::shared_lock call(calls_);
    return Named(log_.Append(entries));
  }

  StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                    Duration wait) override {
    const std::shared_lock call(calls_);
    return Named(log_.Read(after, max_bytes, wait));
  }

  StatusOr<uint64_t> LastIndex() override {
    const std::shared_lock call(calls_);
    return Named(log_.LastIndex());
  }

  StatusOr<bool> IsLeader() override { return Named(ClaimLeadership()); }

  Status StoreSnapshot(uint64_t index, const SnapshotWriter& write) override {
    const std::shared_lock call(calls_);
    const Status status = Upload(index, write);
    uploader_.Close();
    return Named(status);
  }

  StatusOr<uint64_t> FetchSnapshot(const Sink& sink) override {
    const std::shared_lock call(calls_);
    StatusOr<uint64_t> index = Download(sink);
    downloader_.Close();
    return Named(std::move(index));
  }

  Status Trim(uint64_t index) override {
    const std::shared_lock call(calls_);
    const Status status = TrimLog(sql(), &trimmer_, index);
    trimmer_.Close();
    return Named(status);
  }

  void Stop() override {
    database_.stop.Set();
    // The next instance need not wait for the lease to end.
    const std::lock_guard lock(elector_mutex_);
    if (std::exchange(leads_, false)) {
      elector_.RunAfterStop(sql().release_leadership, {instance_id_});
    }
  }

  // A stopped plug-in makes no new connection.
  void Disconnect(Deadline deadline) override {
    Stop();
    const Event never;
    std::unique_lock alone(calls_, std::try_to_lock);
    while (!alone && !HasPassed(deadline)) {
      AwaitAny({}, never, DeadlineAfter(std::chrono::milliseconds(1)));
      static_cast<void>(alone.try_lock());
    }
    if (!alone) return;
    log_.Close();  // the sessions for snapshots are closed between calls
    const std::lock_guard lock(elector_mutex_);
    elector_.Close();
  }

 private:
  const Statements& sql() const { return database_.sql; }

  Status Upload(uint64_t index, const SnapshotWriter& write) {
    STRATA_ASSIGN_OR_RETURN(const uint64_t last, log_.LastIndex(&uploader_));
    if (index <= last) return UploadSnapshot(sql(), &uploader_, index, write);
    return InvalidArgumentError("cannot store a snapshot of entry " +
                                std::to_string(index) + ": the log ends at " +
                                std::to_string(last));
  }

  StatusOr<uint64_t> Download(const Sink& sink) {
    STRATA_ASSIGN_OR_RETURN(const uint64_t index,
                            DownloadSnapshot(sql(), &downloader_, sink));
    // An instance of an earlier release may have stored it without a proof.
    STRATA_RETURN_IF_ERROR(log_.LastIndex(&downloader_).status());
    return index;
  }

  StatusOr<bool> ClaimLeadership() {
    const std::lock_guard lock(elector_mutex_);
    if (instance_id_.empty()) {
      STRATA_ASSIGN_OR_RETURN(const Rows id,
                              elector_.Run(sql().new_instance_id));
      instance_id_ = id.Bytes(0, 0);
    }
    const StatusOr<Rows> claim =
        elector_.Run(sql().claim_leadership, {instance_id_});
    if (elector_.sqlstate() == kNoReplicaIdentity && HasPassed(next_repair_)) {
      next_repair_ = DeadlineAfter(database_.options.timeout);
      elector_.Close();  // a new session repairs the tables
    }
    STRATA_RETURN_IF_ERROR(claim.status());
    leads_ = claim->Number(0, 0) != 0;
    STRATA_RETURN_IF_ERROR(CheckNoFailover(claim->Number(0, 1)));
    return leads_;
  }

  // Fails once for each promotion. Behind a pooler, no connection need break.
  Status CheckNoFailover(uint64_t server_start) {
    if (server_start == server_start_) return Status::Ok();
    const StatusOr<Rows> rows = elector_.Run(sql().timeline);
    if (elector_.sqlstate().empty()) STRATA_RETURN_IF_ERROR(rows.status());
    // If the server hides its timeline, any restart may be a failover.
    const uint64_t timeline = rows.ok() ? rows->Number(0, 0) : 0;
    const bool same =
        std::exchange(timeline_, timeline) == timeline && rows.ok();
    if (std::exchange(server_start_, server_start) == 0 || same)
      return Status::Ok();
    return DataLossError(
        "the database has failed over, and may have lost its last commits");
  }

  Status Named(const Status& status) const {
    if (status.ok()) return status;
    // An invalid name may be a misplaced connection string.
    return status.WithContext(database_.validity.ok()
                                  ? "PostgreSQL log " + database_.options.name
                                  : "PostgreSQL");
  }
  template <typename T>
  StatusOr<T> Named(StatusOr<T> result) const {
    if (result.ok()) return result;
    return Named(result.status());
  }

  std::shared_mutex calls_;  // shared by the calls that use the next sessions
  Database database_;
  Log log_{&database_};
  Session uploader_{&database_};
  Session downloader_{&database_};
  Session trimmer_{&database_};

  std::mutex elector_mutex_;  // guards the rest
  Session elector_{&database_};
  std::string instance_id_;
  bool leads_ = false;
  Deadline next_repair_;
  uint64_t server_start_ = 0;
  uint64_t timeline_ = 0;
};

}  // namespace

std::shared_ptr<Replication> NewPlugin(const std::string& connection,
                                       const PostgresOptions& options,
                                       Logger* logger) {
  auto plugin =
      std::make_shared<PostgresReplication>(connection, options, logger);
  DisconnectAtExit(plugin);
  return plugin;
}

}  // namespace postgres

std::shared_ptr<Replication> NewPostgresReplication(
    const std::string& connection, const PostgresOptions& options) {
  return postgres::NewPlugin(connection, options, nullptr);
}

}  // namespace strata
