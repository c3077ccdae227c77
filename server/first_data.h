#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/restore/open.h"
#include "node/cluster/rejoin/founding.h"
#include "node/directory/restore.h"
#include "node/directory/start_plan.h"
#include "server/options.h"

namespace strata::server {

// The flags that decide a new cluster's first data, for a member whose `node`
// replaces options.node.
StatusOr<node::StartFacts::Flags> FirstDataFlags(const ServerOptions& options,
                                                 const node::NodeOptions& node);

// Gives a new cluster the initial data that node::DecideStart chooses, on a
// thread of its own: from its own archive, from the --restore-* flags, or none.
// A restore makes a cluster of one, which the others join.
class FirstData {
 public:
  using Founding = node::rejoin::Founding;

  // Returns null if the options cannot keep a cluster from starting empty.
  // `node` replaces options.node. Contacts no server.
  static StatusOr<std::unique_ptr<FirstData>> New(ServerOptions options,
                                                  const node::NodeOptions& node,
                                                  Logger* logger);
  ~FirstData();  // cancels a restore

  // For --auto-rejoin. Any thread.
  void Check(std::function<void(StatusOr<Founding>)> done);

  // For a member without that flag, which fails instead of waiting for an
  // operator: AlreadyExists if the archive has data. Blocks; `pause` says when
  // to give up. `peer_runs` may block, and is called on another thread.
  Status Prepare(const std::function<bool(Duration)>& pause,
                 std::function<bool()> peer_runs = nullptr);

 private:
  FirstData(ServerOptions options, Logger* logger);

  void Cancel();
  // The rest runs on loop_.
  StatusOr<Founding> CheckNow();
  Status PrepareNow();
  StatusOr<node::StartPlan> Plan();
  StatusOr<node::StartFacts::Archive> InspectArchive() const;
  Status Restore(node::StartPlan::Cause cause) const;
  Status RestoreSnapshot(node::RestoreOptions member) const;
  Status RestoreArchive(const RestoreSource& source,
                        const node::RestoreOptions& member) const;

  const ServerOptions options_;
  Logger* const logger_;
  std::atomic<bool> canceled_ = false;
  std::optional<archive::OpenedArchive> own_;    // --archive-url
  std::optional<archive::OpenedArchive> given_;  // --restore-archive
  ArchiveOptions archive_;  // with --archive-url, even if options_ ignores it
  // Bound to loop_.
  node::StartFacts facts_;
  std::function<bool()> peer_runs_;
  Time inspect_at_ = {};  // facts_.archive is outdated from then on
  std::optional<node::StartPlan::Cause> chosen_;  // the next check restores
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("first-data");
};

}  // namespace strata::server
