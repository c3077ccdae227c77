#include "plugins/postgres/connection.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "plugins/postgres/errors.h"

namespace strata::postgres {
namespace {

constexpr int kBinaryFormat = 1;
// With TLS, libpq may leave a part of a large record in OpenSSL's buffer, and
// then the socket does not become readable.
constexpr Duration kTlsPollInterval = std::chrono::milliseconds(20);
// How often a waiting statement checks for progress that wakes no poll.
constexpr Duration kProgressInterval = std::chrono::milliseconds(50);
// The timeout once the instance has reconnected to the primary.
constexpr Duration kSupersededTimeout = std::chrono::seconds(1);

std::string_view ErrorField(const PGresult* result, int field) {
  const char* text = PQresultErrorField(result, field);
  return text == nullptr ? "" : text;
}

}  // namespace

// The warning for a cancelled wait has no SQLSTATE of its own. If a pooler has
// dropped the function's name, any warning may be that one.
void Connection::OnNotice(void* connection, const PGresult* notice) {
  auto* const self = static_cast<Connection*>(connection);
  const auto severity = ErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
  const auto function = ErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
  const std::string text =
      std::string(severity) + ": " +
      std::string(ErrorField(notice, PG_DIAG_MESSAGE_PRIMARY));
  if (severity == "FATAL") self->farewell_ = text;
  if (severity == "WARNING" &&
      (function == "SyncRepWaitForLSN" || function.empty())) {
    self->unconfirmed_ = text;
  }
}

Connection::Connection(std::string conninfo, Duration timeout, Primary* primary,
                       const Event* stop)
    : dialer_(std::move(conninfo)),
      timeout_(timeout),
      primary_(primary),
      stop_(stop) {}

bool Connection::CheckOpen() {
  if (!primary_->IsCurrent(epoch_)) Close();
  return DrainInput();
}

bool Connection::DrainInput() {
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

Status Connection::Open() {
  Close();
  STRATA_ASSIGN_OR_RETURN(Dialer::Winner winner,
                          dialer_.Dial(primary_->order(), timeout_, *stop_));
  handle_ = std::move(winner.handle);
  address_ = winner.address;
  PQsetNoticeReceiver(handle_.get(), OnNotice, this);
  farewell_.clear();
  return PQsetnonblocking(handle_.get(), 1) == 0 ? Status::Ok() : Lost();
}

Status Connection::Adopt(uint64_t timeline) {
  STRATA_ASSIGN_OR_RETURN(epoch_, primary_->Adopt(address_, timeline));
  return Status::Ok();
}

void Connection::Close() {
  handle_ = nullptr;
  epoch_ = 0;
  prepares_ = false;
  prepared_.clear();
}

void Connection::Abandon() {
  primary_->Abandon(epoch_);
  Close();
}

StatusOr<Rows> Connection::Run(const std::string& sql, Parameters parameters) {
  STRATA_RETURN_IF_ERROR(BeginStatement());
  std::vector<const char*> values;
  std::vector<int> lengths;
  for (const std::string_view parameter : parameters) {
    values.push_back(parameter.empty() ? "" : parameter.data());  // not NULL
    lengths.push_back(static_cast<int>(parameter.size()));
  }
  const int count = static_cast<int>(values.size());
  const std::vector<int> formats(count, kBinaryFormat);
  if (!prepares_) {
    return Finish(PQsendQueryParams(handle_.get(), sql.c_str(), count, nullptr,
                                    values.data(), lengths.data(),
                                    formats.data(), kBinaryFormat));
  }
  auto statement = prepared_.find(sql);
  if (statement == prepared_.end()) {
    const std::string name = "s" + std::to_string(prepared_.size());
    const int sent =
        PQsendPrepare(handle_.get(), name.c_str(), sql.c_str(), 0, nullptr);
    STRATA_RETURN_IF_ERROR(Finish(sent).status());
    statement = prepared_.emplace(sql, name).first;
  }
  return Finish(PQsendQueryPrepared(handle_.get(), statement->second.c_str(),
                                    count, values.data(), lengths.data(),
                                    formats.data(), kBinaryFormat));
}

Status Connection::RunScript(const std::string& sql) {
  STRATA_RETURN_IF_ERROR(BeginStatement());
  return Finish(PQsendQuery(handle_.get(), sql.c_str())).status();
}

Status Connection::BeginStatement() {
  sqlstate_.clear();
  unconfirmed_.clear();
  if (stop_->IsSet()) return StoppedError();
  if (handle_ == nullptr) return UnavailableError("connection lost");
  return Status::Ok();
}

StatusOr<Rows> Connection::Finish(int sent) {
  if (sent == 0) return Lost();
  Rows last;
  Status error;
  // The commit follows the last result, and may still fail.
  while (true) {
    if (Status waited = AwaitResult(); !waited.ok()) {
      return error.ok() ? waited : error;
    }
    Rows rows(PQgetResult(handle_.get()));
    if (rows.get() == nullptr) break;
    if (PQresultStatus(rows.get()) == PGRES_FATAL_ERROR && error.ok()) {
      // Only the primary message: the details may quote users' data.
      sqlstate_ = ErrorField(rows.get(), PG_DIAG_SQLSTATE);
      error =
          sqlstate_.empty()
              ? LostError(PQresultErrorMessage(rows.get()))
              : StatementError(sqlstate_,
                               ErrorField(rows.get(), PG_DIAG_MESSAGE_PRIMARY));
    }
    last = std::move(rows);
  }
  if (error.ok()) return last;
  // After these the connection may be broken, or lead to a read-only server.
  if (sqlstate_.empty() || sqlstate_.starts_with("25") ||
      PQstatus(handle_.get()) != CONNECTION_OK) {
    Abandon();
  }
  return error;
}

Status Connection::AwaitResult() {
  Deadline moved_at = Now();
  int unacknowledged = 0;
  while (true) {
    const int unsent = PQflush(handle_.get());
    if (unsent < 0) return Lost();
    if (unsent == 0 && PQisBusy(handle_.get()) == 0) return Status::Ok();
    const int socket = PQsocket(handle_.get());
    const Duration interval =
        PQsslInUse(handle_.get()) != 0 ? kTlsPollInterval : kProgressInterval;
    const Wakeup wakeup =
        Await(socket, unsent > 0, *stop_, DeadlineAfter(interval));
    if (wakeup == Wakeup::kStopped) {
      Close();
      return StoppedError();
    }
    // The kernel may take seconds to send what libpq has flushed.
    const int before = unacknowledged;
    if (wakeup == Wakeup::kTimeout) {
      unacknowledged = UnacknowledgedBytes(socket);
    }
    if (wakeup == Wakeup::kReady || unacknowledged != before) moved_at = Now();
    if (HasPassed(moved_at + timeout_)) {
      Abandon();
      return SilenceError(address_.ToString(), timeout_);
    }
    if (epoch_ != 0 && HasPassed(moved_at + kSupersededTimeout) &&
        primary_->IsSuperseded(epoch_)) {
      Close();
      return UnavailableError(address_.ToString() +
                              " stopped responding; the instance has "
                              "reconnected to the primary");
    }
    if (PQconsumeInput(handle_.get()) == 0) return Lost();
  }
}

Status Connection::LostError(std::string_view message) const {
  return StatementError("", farewell_.empty() ? message : farewell_);
}

Status Connection::Lost() {
  // libpq may have received the server's last message without parsing it.
  PQisBusy(handle_.get());
  Status error = LostError(PQerrorMessage(handle_.get()));
  Abandon();
  return error;
}

}  // namespace strata::postgres
