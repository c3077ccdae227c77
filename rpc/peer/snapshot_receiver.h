#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/logger.h"
#include "base/long_step.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "rpc/http/handler.h"
#include "rpc/peer/identity.h"
#include "rpc/peer/receiver_gate.h"
#include "rpc/peer/stats.h"
#include "rpc/peer/zstd_stream.h"

namespace strata::rpc::peer {

class SnapshotReceiver;

// Keeps at most one interrupted snapshot for a while, so that its sender, a
// Strata member, can resume it. A complete snapshot is remembered just as long,
// because its sender may have missed the response. Bound to the disk's loop.
class BrokenSnapshots : public std::enable_shared_from_this<BrokenSnapshots> {
 public:
  struct Broken {
    MemberId from = {};
    std::string name = {};  // chosen by the sender
    std::unique_ptr<raft::IncomingSnapshot> snapshot =
        {};              // null: it was complete
    uint64_t bytes = 0;  // database bytes received
  };
  explicit BrokenSnapshots(Loop* disk) : disk_(disk) {}

  // Registers a transfer that can be resumed if its connection breaks.
  void Begun(std::weak_ptr<SnapshotReceiver> receiver) {
    begun_ = std::move(receiver);
  }
  // The sender has lost the snapshot's connection. Ends that transfer, even if
  // this member has not noticed yet.
  void Break(MemberId from, const std::string& name);
  void Keep(Broken broken);
  // Returns 0 for an unknown snapshot.
  uint64_t BytesOf(MemberId from, const std::string& name) const;
  std::optional<Broken> Take(MemberId from, const std::string& name);
  // Call before another transfer begins.
  void Drop() { kept_.reset(); }

 private:
  Loop* const disk_;
  std::weak_ptr<SnapshotReceiver> begun_;  // the last one
  std::optional<Broken> kept_;
  uint64_t kept_so_far_ = 0;
};

// Receives the POST of a SnapshotSender and writes its body to the receiver's
// disk, on `disk`, with bounded read-ahead.
class SnapshotReceiver : public HttpHandler,
                         public std::enable_shared_from_this<SnapshotReceiver> {
 public:
  struct Options {
    PeerIdentity self = {};
    const ReceiverGate* gate = nullptr;
    Loop* disk = nullptr;
    Logger* logger = nullptr;
    bool compressed = false;  // the body is zstd
    // If the sender can resume: its name for the snapshot, and the resume
    // offset.
    std::string name = {};
    uint64_t offset = 0;
    uint64_t expected_bytes = 0;  // the sender's estimate; 0: none
    // The sender slows down if the cluster's writes do.
    bool sender_adapts = false;
    std::shared_ptr<BrokenSnapshots> broken = {};
    // Returns the sender's counters; null if it is not a member.
    std::function<std::shared_ptr<PeerCounters>(MemberId from)> counters = {};
  };
  SnapshotReceiver(Options options, std::shared_ptr<HttpSink> sink)
      : options_(std::move(options)), sink_(std::move(sink)) {}

  bool OnBody(std::string_view bytes) override;
  void OnBodyEnd() override;
  void OnWritable() override {}
  void OnDone() override;

  // On the disk's loop:
  bool Is(MemberId from, const std::string& name) const {
    return from == from_ && name == options_.name;
  }
  // Acts as if the connection had ended, and ignores further input.
  void Break();

 private:
  enum class Next : uint8_t { kBytes, kEnd, kNothing };

  // On the disk's loop:
  void Work();
  // Takes the new input, once the previous input is processed.
  Next More();
  // Processes part of the input. Returns how long that took.
  Duration Step();
  // `bytes` is raw input, possibly compressed.
  Status Unpack(std::string_view bytes);
  Status Take(std::string_view bytes);
  // Removes the message from the front of the input. OK if it is incomplete.
  Status TakeHead();
  Status Resume();
  // The connection has ended.
  void Over();
  void End();
  Status Finish();
  void Refuse(const Status& why);
  void Count(bool ok);  // once

  const Options options_;
  const std::shared_ptr<HttpSink> sink_;

  Mutex mutex_;
  std::string unread_ GUARDED_BY(mutex_);    // for Work
  bool working_ GUARDED_BY(mutex_) = false;  // Work is posted
  bool paused_ GUARDED_BY(mutex_) = false;   // needs a ReadMore
  bool body_ended_ GUARDED_BY(mutex_) = false;
  bool over_ GUARDED_BY(mutex_) = false;

  // Used on the disk's loop.
  std::string taken_;
  size_t stepped_ = 0;  // of taken_
  std::unique_ptr<ZstdReader> unpacker_;
  std::string head_;
  bool begun_ = false;
  bool refused_ = false;
  bool is_over_ = false;  // completed or interrupted
  bool whole_ = false;    // finished, now or on an earlier connection
  MemberId from_;
  std::shared_ptr<PeerCounters> counters_;  // null: not counted
  Time began_ = {};
  std::optional<LongStep> step_;
  std::unique_ptr<raft::IncomingSnapshot> snapshot_;
  uint64_t bytes_ = 0;  // of the database, including the offset
};

}  // namespace strata::rpc::peer
