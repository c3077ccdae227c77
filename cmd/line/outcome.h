#ifndef STRATA_CMD_LINE_OUTCOME_H_
#define STRATA_CMD_LINE_OUTCOME_H_

#include <string>
#include <utility>

#include "base/status.h"

namespace strata::line {

// What etcdctl's exit statuses say. Scripts go by them.
enum class Exit {
  kOk = 0,
  kError = 1,          // whatever has no number of its own
  kBadConnection = 2,  // no client could be made of the global flags
  kInvalidInput = 3,   // of txn and watch, on standard input
  kBadFeature = 4,     // a flag's value that it does not know, as --write-out's
  kInterrupted = 5,    // and an unhealthy cluster
  kIo = 6,
  kBadArguments = 128,
};

// How a command ended. A failure is told on stderr as "Error: <message>" by who
// ran the command, and by nobody else.
class Outcome {
 public:
  Outcome() = default;  // it did what it was told to
  // NOLINTNEXTLINE: implicit, so that a command may return a Status
  Outcome(Status status, Exit exit = Exit::kError)
      : status_(std::move(status)),
        exit_code_(status_.ok() ? 0 : static_cast<int>(exit)) {}

  // "get command needs one argument as key and ...": exit status 128.
  static Outcome BadArguments(std::string message) {
    return {InvalidArgumentError(std::move(message)), Exit::kBadArguments};
  }
  // What there is to say is said already: the command that `lock` ran failed.
  static Outcome Silently(int exit_code) {
    Outcome outcome;
    outcome.exit_code_ = exit_code;
    return outcome;
  }

  const Status& status() const { return status_; }
  int exit_code() const { return exit_code_; }

 private:
  Status status_;
  int exit_code_ = 0;
};

}  // namespace strata::line

#endif  // STRATA_CMD_LINE_OUTCOME_H_
