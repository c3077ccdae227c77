#ifndef STRATA_MEMBER_FIRST_DATA_H_
#define STRATA_MEMBER_FIRST_DATA_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "archive/restore/open.h"
#include "archive/restore/plan.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "member/options.h"
#include "server/directory/restore.h"
#include "server/rejoin/founding.h"

namespace strata::member {

// Chooses a new cluster's initial data, on a thread of its own: from its own
// archive, from the --restore-* flags, or none. Only the member whose name
// sorts first restores, as a cluster of one that the others join, so members
// never have to agree on a point of a backup.
class FirstData {
 public:
  using Founding = server::rejoin::Founding;

  // Returns null if the options cannot keep a cluster from starting empty.
  // `node` replaces options.node. Contacts no server.
  static StatusOr<std::unique_ptr<FirstData>> New(
      ServerOptions options, const server::NodeOptions& node, Logger* logger);
  ~FirstData();  // cancels a restore

  // For --auto-rejoin. Any thread.
  void Check(std::function<void(StatusOr<Founding>)> done);

  // For a member without that flag, which fails instead of waiting for an
  // operator. Blocks; `pause` says when to give up.
  Status Prepare(const std::function<bool(Duration)>& pause);

 private:
  FirstData(ServerOptions options, Logger* logger);

  void Cancel();
  // The rest runs on loop_.
  StatusOr<Founding> Decide();
  // Returns no source for an empty cluster, and AlreadyExists for a refusal.
  StatusOr<RestoreSource> ChooseSource();
  Status RestoreSnapshot(server::RestoreOptions member) const;
  Status RestoreArchive(const RestoreSource& source,
                        const server::RestoreOptions& member) const;

  const ServerOptions options_;
  Logger* const logger_;
  std::atomic<bool> canceled_ = false;
  std::optional<archive::OpenedArchive> own_;    // --archive-url
  std::optional<archive::OpenedArchive> given_;  // --restore-archive
  // Bound to loop_.
  StatusOr<RestoreSource> source_ = RestoreSource();
  bool chosen_ = false;  // the next check restores source_
  Time choose_at_ = {};
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("first-data");
};

}  // namespace strata::member

#endif  // STRATA_MEMBER_FIRST_DATA_H_
