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
#include "plugins/postgres/presence.h"
#include "plugins/postgres/session.h"
#include "plugins/postgres/snapshots.h"

namespace strata {
namespace postgres {
namespace {

// Each method has its own session, because they are called concurrently. Those
// for snapshots are rarely used, and are closed after each call.
class PostgresReplication final : public Plugin, public Disconnectable {
 public:
  PostgresReplication(const std::string& connection,
                      const PostgresOptions& options)
      : database_(connection, options) {}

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

  StatusOr<bool> IsLeader() override { return Named(presence_.IsLeader()); }
  StatusOr<Timestamp> ReadClock() override {
    return Named(presence_.ReadClock());
  }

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

  StatusOr<std::vector<Announcement>> Announce(
      std::string_view bytes) override {
    const std::shared_lock call(calls_);
    std::vector<Announcement> others;
    STRATA_RETURN_IF_ERROR(Named(log_.WithAppender([&](Session* session) {
      STRATA_ASSIGN_OR_RETURN(others, presence_.Announce(session, bytes));
      return Status::Ok();
    })));
    return others;
  }

  StatusOr<Usage> Measure() override {
    const std::shared_lock call(calls_);
    Usage usage;
    STRATA_RETURN_IF_ERROR(Named(log_.WithAppender([&](Session* session) {
      if (presence_.leads())
        STRATA_RETURN_IF_ERROR(DropReplacedSnapshots(sql(), session));
      STRATA_ASSIGN_OR_RETURN(const Rows rows, session->Run(sql().usage));
      usage = {.log_bytes = rows.Number(0, 0),
               .snapshot_bytes = rows.Number(0, 1),
               .snapshot_age = std::chrono::seconds(rows.Number(0, 2))};
      return Status::Ok();
    })));
    return usage;
  }

  void Stop() override {
    database_.stop.Set();
    presence_.Leave();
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
  Presence presence_{&database_};
};

}  // namespace

std::shared_ptr<Plugin> NewPlugin(const std::string& connection,
                                  const PostgresOptions& options) {
  auto plugin = std::make_shared<PostgresReplication>(connection, options);
  DisconnectAtExit(plugin);
  return plugin;
}

}  // namespace postgres

std::shared_ptr<Replication> NewPostgresReplication(
    const std::string& connection, const PostgresOptions& options) {
  return postgres::NewPlugin(connection, options);
}

}  // namespace strata
