#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/cli/outcome.h"
#include "base/status.h"
#include "cmd/utl/common/command.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "node/directory/restore.h"
#include "node/directory/scratch_dir.h"
#include "node/replication/seed/seed.h"
#include "plugins/postgres/system.h"
#include "strata/postgres.h"
#include "strata/replication.h"

namespace strata::utl {

struct TransferOptions {
  std::string url = {};
  PostgresOptions postgres = {};
  std::string scratch_dir = {};
};

// What the `replication` commands share: the log, a temporary directory, a
// progress line, and cancellation by a signal. Used by one thread at a time.
class Transfer {
 public:
  using Work = std::function<Status(Transfer* transfer)>;

  static void AddFlags(TransferOptions* options, Command* command);
  // Does not contact the database before `work` does.
  static line::Outcome Run(const Context& context, TransferOptions options,
                           const Work& work);

  const std::shared_ptr<Replication>& log() const { return log_; }
  std::string ScratchPath(const std::string& name) const {
    return scratch_->Path(name);
  }
  // Set by SIGINT or SIGTERM.
  const postgres::Event* stop() const { return &stop_; }
  // `total` is 0 if it is not known. Canceled after SIGINT or SIGTERM.
  Status Report(std::string_view phase, uint64_t done, uint64_t total);
  // Call before printing.
  void HideProgress() { progress_.reset(); }

  // Checks a copy of `source.snapshot`, and seeds the log with it. Prints the
  // result, with `extra` as the first fields.
  Status Import(node::RestoreOptions source, node::SeedOptions seed,
                Json extra);

 private:
  explicit Transfer(const Context& context) : context_(context) {}

  const Context& context_;
  std::shared_ptr<Replication> log_;
  std::unique_ptr<node::ScratchDir> scratch_;
  std::optional<Progress> progress_;
  postgres::Event stop_;
  std::atomic<bool> interrupted_ = false;
};

}  // namespace strata::utl
