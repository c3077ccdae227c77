#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/store/object_store.h"
#include "extras/archive/writer/archiver.h"
#include "extras/archive/writer/backlog.h"
#include "extras/archive/writer/barrier_timer.h"
#include "extras/archive/writer/destination.h"
#include "extras/archive/writer/source.h"
#include "node/common/options.h"
#include "node/node.h"
#include "node/stats/archive_stats.h"
#include "strata/archive_options.h"

namespace strata::archive {

// Like OpenObjectStore, but reaches S3 only through `s3.driver`, so that the
// caller links no networking.
StatusOr<std::unique_ptr<ObjectStore>> OpenStoreByDriver(const std::string& url,
                                                         const S3Options& s3,
                                                         Env* env,
                                                         const Loop* clock,
                                                         Logger* logger);

// An Archiver with its threads and object stores, for one node. It must outlive
// that node. The owner calls, in this order:
//
//   New, CheckDestination, Node::Open with observer(), Start, ..., Drain,
//   Node::Stop, Stop
//
// Stats, NewestRevision, RequestBase, Wait and NewUpload are thread-safe, and
// may be called from Start on.
class Service {
 public:
  // Returns null without a URL. Checks the options, reads the key file, and
  // changes nothing. The destination is not contacted, so it may be away.
  // `env` has the data directory, the key file and a file:// archive.
  static StatusOr<std::unique_ptr<Service>> New(const ArchiveOptions& options,
                                                const node::NodeOptions& node,
                                                Env* env, Logger* logger);
  ~Service();

  // Fails if the store has never reached this URL, and the destination is
  // missing, or refuses a listing or a write. One that is merely unreachable or
  // full passes. Blocks for a few seconds at most.
  Status CheckDestination();
  // For a store that is about to be created: fails if the archive has data, or
  // cannot be read. Blocks likewise.
  Status CheckHasNoData();
  node::EntryObserver* observer() { return &backlog_; }
  // If the store has archived before, waits a few seconds at most to learn
  // whether it has been replaced. The node then refuses its clients.
  void Start(node::Node* node);
  // Uploads the backlog, and a base that is needed or in progress. Together
  // with Stop it takes about ten seconds at most, and ends at the first error.
  // With `briefly`, this and Stop each wait only a fraction of a second.
  void Drain(bool briefly = false);
  // Uploads the entries that were applied since Drain.
  void Stop();

  node::ArchiveStats Stats() const { return archiver_->progress().stats; }
  // The last revision in the member's timeline, as of its last look. It needs
  // no quorum, and may be ahead of the member.
  StatusOr<Revision> NewestRevision() const;
  StatusOr<node::BaseCall> RequestBase(uint64_t ticket) {
    return archiver_->RequestBase(ticket);
  }
  // Db::WaitArchived. Returns Canceled soon after `give_up` returns true.
  Status Wait(Revision revision, Duration timeout,
              const std::function<bool()>& give_up);
  // For node::Erasure::SetArchive.
  std::function<StatusOr<bool>(LogIndex)> NewUpload();
  // The loop that uploads the changes.
  Loop* loop() const { return loop_.get(); }
  bool InLoop() const { return loop_->InLoop() || worker_->InLoop(); }

 private:
  // Each loop has its own, so that a base can be canceled separately.
  struct Connection {
    std::unique_ptr<ObjectStore> store = nullptr;
    std::optional<Archive> archive = std::nullopt;
  };

  Service(ArchiveOptions options, node::NodeOptions node, Env* env,
          Logger* logger);

  Status Connect(const Keys& keys, Connection* connection) const;
  // Runs `read` on a connection of its own, which is canceled if it is slow.
  Status Probe(const std::function<void(const Connection&)>& read);
  bool HasTimeline() const;  // according to the bookmark
  void OnChecked(const Status& refusal);
  void AwaitProgress(Duration timeout);
  // Cancels the calls of `connection` if `function` has not ended at deadline_.
  void RunAndWait(Loop* loop, Connection* connection,
                  const std::function<void()>& function);

  const ArchiveOptions options_;
  const node::NodeOptions node_;
  Env* const env_;
  Logger* const logger_;

  Mutex mutex_;  // only for waiting
  CondVar progressed_;
  bool briefly_ = false;
  Time deadline_ = {};  // of RunAndWait
  // As in the data directory. Bound to loop_ from Start on.
  std::optional<Destination> destination_;
  std::atomic<bool> checked_ = false;  // OnChecked has been called

  std::unique_ptr<Loop> loop_ = NewThreadedLoop("archive");
  std::unique_ptr<Loop> worker_ =
      NewThreadedLoop("archive-base", ThreadPriority::kLow);
  std::unique_ptr<Loop> barrier_loop_ = NewThreadedLoop("archive-clock");
  Backlog backlog_{options_.max_backlog_bytes, loop_.get()};
  Connection segments_;
  Connection bases_;
  std::unique_ptr<Source> source_;
  std::optional<BarrierTimer> barriers_;
  std::unique_ptr<Archiver> archiver_;
};

}  // namespace strata::archive
