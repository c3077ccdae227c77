#ifndef STRATA_PLUGINS_POSTGRES_CONNECTION_H_
#define STRATA_PLUGINS_POSTGRES_CONNECTION_H_

#include <postgresql/libpq-fe.h>

#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "plugins/postgres/system.h"
#include "plugins/postgres/values.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::postgres {

using Parameters = std::initializer_list<std::string_view>;

// A libpq connection to a primary on which every wait ends at a deadline, or
// when `stop` is set. It is closed after a timeout or a network error, so a
// late response is never taken for the next one. Used by one thread at a time.
class Connection {
 public:
  // `timeout` is that of a call, from which the limits for TCP are derived.
  Connection(std::string conninfo, Duration timeout, const Event* stop);

  // False also if the server has closed the connection while it was idle.
  bool CheckOpen();
  // An attempt that outlasts `deadline` continues, and the next call waits for
  // it again. So libpq reaches the last host of a long list. On stop, an
  // attempt that began less than two seconds ago gets that long to end.
  Status Open(Deadline deadline);
  void Close();

  // Runs one statement, which is prepared at its first use. Parameters and
  // results are binary. No method reconnects.
  StatusOr<Rows> Run(const std::string& sql, Parameters parameters,
                     Deadline deadline);
  // Sends statements without parameters as one message.
  Status RunScript(const std::string& sql, Deadline deadline);

  // The server's code for the last error; empty if it did not come from there.
  const std::string& sqlstate() const { return sqlstate_; }

  // Returns at a notification that arrived since the last statement was sent,
  // at the deadline, on stop, or when the connection is lost.
  void AwaitNotification(Deadline deadline);

 private:
  using Handle = std::unique_ptr<PGconn, decltype(&PQfinish)>;
  struct Attempt;

  Status StartAttempt();
  Status BeginStatement();
  // `sent` is the result of a PQsend function.
  StatusOr<Rows> Finish(int sent, Deadline deadline);
  Status AwaitResult(Deadline deadline);
  Status Interrupted(Wakeup wakeup) const;
  Status Lost();
  bool TakeNotifications();

  const std::string conninfo_;
  const Duration timeout_;
  const Event* const stop_;

  Handle handle_{nullptr, PQfinish};
  std::shared_ptr<Attempt> attempt_;  // shared with the thread that connects
  std::map<std::string, std::string> prepared_;  // names by SQL text
  std::string sqlstate_;
};

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_CONNECTION_H_
