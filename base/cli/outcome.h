#pragma once

#include <string>
#include <utility>

#include "base/status.h"

namespace strata::line {

// etcdctl's exit statuses, on which scripts depend.
enum class Exit {
  kOk = 0,
  kError = 1,          // any error without a code of its own
  kBadConnection = 2,  // the global flags gave no usable client
  kInvalidInput = 3,   // of txn and watch, on standard input
  kBadFeature = 4,     // an unknown flag value, as for --write-out
  kInterrupted = 5,    // and an unhealthy cluster
  kIo = 6,
  kBadArguments = 128,
};

// A command's result. Only the code that ran the command prints a failure, to
// stderr, as "Error: <message>".
class Outcome {
 public:
  Outcome() = default;  // success
  // NOLINTNEXTLINE: implicit, so that a command may return a Status
  Outcome(Status status, Exit exit = Exit::kError)
      : status_(std::move(status)),
        exit_code_(status_.ok() ? 0 : static_cast<int>(exit)) {}

  // "get command needs one argument as key and ...": exit status 128.
  static Outcome BadArguments(std::string message) {
    return {InvalidArgumentError(std::move(message)), Exit::kBadArguments};
  }
  // A failure without a message, as when the command that `lock` ran has
  // failed.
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
