#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/cli/outcome.h"
#include "cmd/utl/common/command.h"
#include "cmd/utl/common/progress.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/replay_options.h"
#include "strata/archive_options.h"

namespace strata::utl {

// The state that the `archive` commands share: the open archive and its
// catalog, a progress bar, warnings, and cancellation by a signal. Used by one
// thread.
class ArchiveSession {
 public:
  using Work = std::function<line::Outcome(ArchiveSession* session)>;

  // Adds the URL argument and the flags for reaching an archive.
  static void AddFlags(ArchiveOptions* options, Command* command);
  // After SIGINT or SIGTERM, the archive's calls and replays return Canceled.
  static line::Outcome Run(const Context& context,
                           const ArchiveOptions& options, const Work& work);

  const archive::Archive& archive() const { return opened_->archive; }
  const archive::Catalog& catalog() const { return catalog_; }
  int64_t WallNow() const { return clock_->WallNow(); }
  archive::ReplayOptions replay_options();

  // Call before printing.
  void HideProgress() { bar_.reset(); }
  void Warn(const std::string& warning);
  // Prints the problems on stderr. An error if there are any.
  Status ReportProblems(const std::vector<Status>& problems);

 private:
  explicit ArchiveSession(const Context& context);
  Status ShowProgress(const archive::Progress& progress);

  const Context& context_;
  const std::unique_ptr<Loop> clock_;
  std::optional<archive::OpenedArchive> opened_;
  archive::Catalog catalog_;
  std::atomic<bool> interrupted_ = false;
  std::optional<Progress> bar_;
};

}  // namespace strata::utl
