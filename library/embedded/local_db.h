#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/loop/combining_loop.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "extras/archive/writer/service.h"
#include "library/embedded/db_options.h"
#include "library/embedded/node_db.h"
#include "library/embedded/session_times.h"
#include "node/node.h"
#include "strata/db.h"

namespace strata::embed {

// The Db behind Db::Open: it owns its node and the node's threads.
class LocalDb final : public NodeDb {
 public:
  explicit LocalDb(DbOptions options)
      : NodeDb(WithDefaultLimits(std::move(options))) {}
  ~LocalDb() override { Stop().IgnoreError(); }

  // With a hook, only WriteGroup and CommitGroup may write.
  Status Start(const std::string& directory, node::ApplyHook* hook = nullptr);
  Status Close() override;
  // Close, for a caller that is not a callback.
  Status Stop(Closing closing = Closing::kThoroughly);

  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override;
  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override;
  // See SessionTimes. Without a hook, this class calls both.
  void NoteRenewal(LeaseId id);
  void AgeLocks();

  using NodeDb::node;

 private:
  struct Threads {
    bool IncludeCaller() const;

    CombiningLoop node{NewLazyLoop("strata")};
    std::unique_ptr<Loop> flush = NewLazyLoop("strata-flush");
    std::unique_ptr<Loop> log = NewLazyLoop("strata-log");
    std::unique_ptr<Loop> compaction;  // only for LevelDB
    std::unique_ptr<Loop> watch = NewLazyLoop("strata-watch");
    std::unique_ptr<archive::Service> archive;  // null: none
  };

  Status CheckLocalCopy() const override;
  void OnFatal(const Status& status);

  std::unique_ptr<Env> memory_env_;   // the files of an in-memory store
  std::atomic<bool> failed_ = false;  // on_fatal has been called

  Mutex close_mutex_;  // held while the store is closing
  Status close_status_ GUARDED_BY(close_mutex_);

  // Guards the pointer against Close, which ends the threads once own_node_ is
  // gone: a program may keep a closed Db for long.
  Mutex threads_mutex_;
  std::unique_ptr<Threads> threads_ = std::make_unique<Threads>();
  std::optional<SessionTimes> sessions_;  // unset: in memory, or replicated
  // Destroyed first, because it runs on the loops.
  std::unique_ptr<node::Node> own_node_;
};

}  // namespace strata::embed
