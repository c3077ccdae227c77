#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "plugins/postgres/dial.h"
#include "plugins/postgres/libpq_api.h"
#include "plugins/postgres/primary.h"
#include "plugins/postgres/system.h"
#include "plugins/postgres/values.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::postgres {

using Parameters = std::initializer_list<std::string_view>;

// A libpq connection to the primary. Every wait ends when no byte has moved for
// `timeout`, or when `stop` is set. The connection is closed after a timeout or
// a network error, so a late response is never taken for the next one, and the
// instance then looks for the primary again. Used by one thread at a time.
class Connection {
 public:
  Connection(std::string conninfo, Duration timeout, Primary* primary,
             const Event* stop);

  // False also if the server has closed the connection while it was idle, or if
  // the instance has left that server.
  bool CheckOpen();
  Status Open();
  // Makes the server that Open has reached the instance's primary.
  Status Adopt(uint64_t timeline);
  void Close();
  // Closes this connection and the instance's others.
  void Abandon();

  // The server process, as announced at login. A pooler makes one up.
  uint64_t announced_pid() const { return PQbackendPID(handle_.get()); }
  // Until Close, statements are prepared at their first use.
  // REQUIRES: no other client shares the server's session
  void PrepareStatements() { prepares_ = true; }
  void SetLimits(Duration timeout, const Event* stop) {
    timeout_ = timeout;
    stop_ = stop;
  }

  // Runs one statement. Parameters and results are binary. No method
  // reconnects.
  StatusOr<Rows> Run(const std::string& sql, Parameters parameters = {});
  // Sends statements without parameters as one message.
  Status RunScript(const std::string& sql);

  // The server's code for the last error; empty if it did not come from there.
  const std::string& sqlstate() const { return sqlstate_; }
  // The server's warning that the last statement has committed without the
  // synchronous standbys, or empty.
  const std::string& unconfirmed() const { return unconfirmed_; }

 private:
  static void OnNotice(void* connection, const PGresult* notice);

  bool DrainInput();
  Status BeginStatement();
  // `sent` is the result of a PQsend function.
  StatusOr<Rows> Finish(int sent);
  Status AwaitResult();
  Status LostError(std::string_view message) const;
  Status Lost();

  Dialer dialer_;
  Duration timeout_;
  Primary* const primary_;
  const Event* stop_;

  Handle handle_{nullptr, PQfinish};
  Address address_;
  uint64_t epoch_ = 0;  // of Primary; 0 until Adopt
  bool prepares_ = false;
  std::map<std::string, std::string> prepared_;  // names by SQL text
  std::string sqlstate_;
  std::string unconfirmed_;
  std::string farewell_;  // why the server ended the session between statements
};

}  // namespace strata::postgres
