#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "raft/shell/transport.h"
#include "rpc/http/client.h"
#include "rpc/peer/stats.h"
#include "rpc/peer/transport.h"
#include "rpc/peer/urls.h"

namespace strata::rpc::peer {

// Sends snapshots to one member, one at a time. Each is a POST whose body is
// streamed from the state, on a dedicated thread and connection. Thread-safe.
class SnapshotSender {
 public:
  struct Options {
    HttpClient* client = nullptr;   // dedicated: it may be busy for long
    HttpClient* sampler = nullptr;  // its thread has the normal priority
    Logger* logger = nullptr;
    std::shared_ptr<Urls> urls = {};
    std::function<std::vector<HttpRequest::Header>()> headers = {};
    std::shared_ptr<PeerCounters> counters = {};
    // The rate limit for the database, unless it is overdue or the rate adapts;
    // 0: unlimited.
    uint64_t bytes_per_second = 0;
    bool compress = true;  // for Strata members
  };
  explicit SnapshotSender(Options options) : options_(std::move(options)) {}
  ~SnapshotSender() { Stop(); }

  // `snapshot.done` is called on the sender's thread. `is_strata` means that
  // the receiver is known to be a Strata member, which supports zstd and
  // resumption; otherwise it is queried. With a `probe`, the rate adapts.
  void Send(raft::OutgoingSnapshot snapshot, bool is_strata, LogProbe probe);
  // Aborts the transfers, and blocks until every `done` has been called.
  void Stop();

 private:
  // The error, and whether another attempt may resume the transfer.
  struct Outcome {
    Status status = {};
    bool broken = false;
  };
  // What a receiver reports.
  struct Progress {
    uint64_t bytes = 0;
    uint32_t compressed_format = 0;
  };
  class AdaptiveRate;
  struct Transfer;

  // Returns whether the receiver is a Strata member.
  bool Negotiate(raft::OutgoingSnapshot* snapshot, bool is_strata);
  Status SendAll(const raft::OutgoingSnapshot& snapshot, bool is_strata,
                 const LogProbe& probe);
  FetchRequest MakeRequest(const Transfer& transfer, uint64_t offset) const;
  Outcome SendFrom(Transfer* transfer, uint64_t offset);
  std::optional<Progress> QueryProgress(const std::string& name);
  void Wait(Duration delay);
  bool stopped();
  std::shared_ptr<Fetch> Begin(
      FetchRequest request, std::function<void(StatusOr<HttpResponse>)> done);

  const Options options_;
  Mutex mutex_;
  bool stopped_ GUARDED_BY(mutex_) = false;
  std::shared_ptr<Fetch> fetch_ GUARDED_BY(mutex_);
  std::unique_ptr<Loop> thread_ GUARDED_BY(mutex_);  // created on demand
};

}  // namespace strata::rpc::peer
