#include "plugins/postgres/connection.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

constexpr int kBinaryFormat = 1;
constexpr Duration kTlsPollInterval = std::chrono::milliseconds(20);
// An attempt that is older than this is presumed to wait for a silent host.
constexpr Duration kLoginTime = std::chrono::seconds(2);

PGconn* ConnectBlocking(const std::string& conninfo, Duration timeout) {
  const int64_t seconds =
      std::chrono::ceil<std::chrono::seconds>(timeout).count();
  const std::string per_host =
      std::to_string(std::max<int64_t>(2, (seconds + 1) / 2));
  // `conninfo` overrides what precedes it, and is overridden by what follows.
  const std::pair<const char*, const char*> settings[] = {
      {"fallback_application_name", "strata"},
      {"connect_timeout", per_host.c_str()},
      {"keepalives_idle", "10"},
      {"keepalives_interval", "5"},
      {"keepalives_count", "3"},
      {"dbname", conninfo.c_str()},
      {"target_session_attrs", "read-write"},
      {nullptr, nullptr}};
  std::vector<const char*> keywords, values;
  for (const auto& [keyword, value] : settings) {
    keywords.push_back(keyword);
    values.push_back(value);
  }
  return PQconnectdbParams(keywords.data(), values.data(), /*expand_dbname=*/1);
}

std::string_view ErrorField(const Rows& rows, int field) {
  const char* text = PQresultErrorField(rows.get(), field);
  return text == nullptr ? "" : text;
}

}  // namespace

// libpq's non-blocking connect still blocks on DNS, and never gives up on a
// silent host to try the next one. So a thread makes the blocking call.
struct Connection::Attempt {
  const Deadline login_ends = DeadlineAfter(kLoginTime);
  Event done;
  std::mutex mutex;
  Handle handle{nullptr, PQfinish};  // guarded by mutex
};

Connection::Connection(std::string conninfo, Duration timeout,
                       const Event* stop)
    : conninfo_(std::move(conninfo)), timeout_(timeout), stop_(stop) {}

bool Connection::CheckOpen() {
  // A server that shuts down sends an error before it closes the socket.
  for (int reads = 0; handle_ != nullptr && reads < 64; ++reads) {
    if (Await(PQsocket(handle_.get()), false, *stop_, Deadline()) !=
        Wakeup::kReady) {
      break;
    }
    if (PQconsumeInput(handle_.get()) == 0) Close();
  }
  return handle_ != nullptr;
}

Status Connection::StartAttempt() {
  auto attempt = std::make_shared<Attempt>();
  STRATA_RETURN_IF_ERROR(attempt->done.status());
  RunOnDetachedThread([attempt, conninfo = conninfo_, timeout = timeout_] {
    PGconn* const handle = ConnectBlocking(conninfo, timeout);
    const std::lock_guard lock(attempt->mutex);
    attempt->handle.reset(handle);
    attempt->done.Set();
  });
  attempt_ = std::move(attempt);
  return Status::Ok();
}

Status Connection::Open(Deadline deadline) {
  Close();
  if (stop_->IsSet()) return StoppedError();
  const bool resumed = attempt_ != nullptr;
  if (!resumed) STRATA_RETURN_IF_ERROR(StartAttempt());
  const Wakeup wakeup =
      Await(attempt_->done.descriptor(), false, *stop_, deadline);
  if (wakeup == Wakeup::kStopped) {
    // The program may exit next. That frees OpenSSL's state, and a thread that
    // is still logging in would crash.
    Await(attempt_->done.descriptor(), false, attempt_->done,
          attempt_->login_ends);
  }
  if (wakeup != Wakeup::kReady) return Interrupted(wakeup);
  {
    const std::lock_guard lock(attempt_->mutex);
    handle_ = std::move(attempt_->handle);
  }
  attempt_ = nullptr;
  if (PQstatus(handle_.get()) == CONNECTION_OK &&
      PQsetnonblocking(handle_.get(), 1) == 0) {
    // By default libpq prints notices to standard error.
    PQsetNoticeProcessor(
        handle_.get(), [](void*, const char*) {}, nullptr);
    if (CheckOpen()) return Status::Ok();
  }
  // The outcome of an earlier call's attempt may be out of date.
  if (resumed) return Open(deadline);
  if (handle_ == nullptr) return UnavailableError("connection lost at login");
  Status error = ConnectError(PQerrorMessage(handle_.get()));
  Close();
  return error;
}

void Connection::Close() {
  handle_ = nullptr;
  prepared_.clear();
}

StatusOr<Rows> Connection::Run(const std::string& sql, Parameters parameters,
                               Deadline deadline) {
  STRATA_RETURN_IF_ERROR(BeginStatement());
  auto statement = prepared_.find(sql);
  if (statement == prepared_.end()) {
    const std::string name = "s" + std::to_string(prepared_.size());
    const int sent =
        PQsendPrepare(handle_.get(), name.c_str(), sql.c_str(), 0, nullptr);
    STRATA_RETURN_IF_ERROR(Finish(sent, deadline).status());
    statement = prepared_.emplace(sql, name).first;
  }
  std::vector<const char*> values;
  std::vector<int> lengths;
  for (const std::string_view parameter : parameters) {
    values.push_back(parameter.empty() ? "" : parameter.data());  // not NULL
    lengths.push_back(static_cast<int>(parameter.size()));
  }
  const std::vector<int> formats(values.size(), kBinaryFormat);
  return Finish(
      PQsendQueryPrepared(handle_.get(), statement->second.c_str(),
                          static_cast<int>(values.size()), values.data(),
                          lengths.data(), formats.data(), kBinaryFormat),
      deadline);
}

Status Connection::RunScript(const std::string& sql, Deadline deadline) {
  STRATA_RETURN_IF_ERROR(BeginStatement());
  return Finish(PQsendQuery(handle_.get(), sql.c_str()), deadline).status();
}

void Connection::AwaitNotification(Deadline deadline) {
  while (handle_ != nullptr && !TakeNotifications() && !HasPassed(deadline) &&
         Await(PQsocket(handle_.get()), false, *stop_, deadline) ==
             Wakeup::kReady) {
    if (PQconsumeInput(handle_.get()) == 0) Close();
  }
}

Status Connection::BeginStatement() {
  sqlstate_.clear();
  if (stop_->IsSet()) return StoppedError();
  if (handle_ == nullptr) return UnavailableError("connection lost");
  TakeNotifications();
  return Status::Ok();
}

StatusOr<Rows> Connection::Finish(int sent, Deadline deadline) {
  if (sent == 0) return Lost();
  Rows last;
  Status error;
  // The commit follows the last result, and may still fail.
  while (true) {
    if (Status waited = AwaitResult(deadline); !waited.ok()) {
      return error.ok() ? waited : error;
    }
    Rows rows(PQgetResult(handle_.get()));
    if (rows.get() == nullptr) break;
    if (PQresultStatus(rows.get()) == PGRES_FATAL_ERROR && error.ok()) {
      // Only the primary message: the details may quote users' data.
      sqlstate_ = ErrorField(rows, PG_DIAG_SQLSTATE);
      error = StatementError(sqlstate_,
                             sqlstate_.empty()
                                 ? PQresultErrorMessage(rows.get())
                                 : ErrorField(rows, PG_DIAG_MESSAGE_PRIMARY));
    }
    last = std::move(rows);
  }
  if (error.ok()) return last;
  // After these the connection may be broken, or lead to a read-only server.
  if (sqlstate_.empty() || sqlstate_.starts_with("25") ||
      PQstatus(handle_.get()) != CONNECTION_OK) {
    Close();
  }
  return error;
}

Status Connection::AwaitResult(Deadline deadline) {
  while (true) {
    const int unsent = PQflush(handle_.get());
    if (unsent < 0) return Lost();
    if (unsent == 0 && PQisBusy(handle_.get()) == 0) return Status::Ok();
    // With TLS, libpq may leave a part of a large record in OpenSSL's buffer,
    // and then the socket does not become readable.
    const Deadline until =
        PQsslInUse(handle_.get()) != 0
            ? std::min(deadline, DeadlineAfter(kTlsPollInterval))
            : deadline;
    const Wakeup wakeup =
        Await(PQsocket(handle_.get()), unsent > 0, *stop_, until);
    if (wakeup == Wakeup::kStopped ||
        (wakeup == Wakeup::kTimeout && until == deadline)) {
      Close();
      return Interrupted(wakeup);
    }
    if (PQconsumeInput(handle_.get()) == 0) return Lost();
  }
}

Status Connection::Interrupted(Wakeup wakeup) const {
  if (wakeup == Wakeup::kStopped) return StoppedError();
  return UnavailableError(
      "the database did not respond within " +
      std::to_string(timeout_ / std::chrono::milliseconds(1)) +
      " ms (PostgresOptions::timeout); check the server and the network");
}

Status Connection::Lost() {
  Status error = StatementError("", PQerrorMessage(handle_.get()));
  Close();
  return error;
}

bool Connection::TakeNotifications() {
  bool any = false;
  while (PGnotify* notification = PQnotifies(handle_.get())) {
    PQfreemem(notification);
    any = true;
  }
  return any;
}

}  // namespace strata::postgres
