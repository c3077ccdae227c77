#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <latch>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/limits/load/call_origin.h"
#include "rpc/grpc/call.h"
#include "rpc/grpc/connection.h"
#include "rpc/grpc/poller_turns.h"
#include "rpc/grpc/shared.h"
#include "rpc/grpc/unary_call.h"

namespace strata::rpc {

// The connections of some clients, and their calls. One thread polls them;
// everything here is bound to that thread unless noted otherwise.
//
// The poller itself runs the log inline: the calls of one round form a batch,
// for which it runs the node's loops, including the sync. Calls that arrive
// during that form the next batch. This saves waking other threads, which takes
// as long as the rest of a call. PollerTurns decides which thread polls in that
// time.
//
// Waking the poller is the main cost of a response. So with few calls being
// served, the responding thread sends. With many, responses come in batches,
// which the poller gathers and sends.
class GrpcWorker final : public node::CallOrigin {
 public:
  explicit GrpcWorker(GrpcShared* shared);
  ~GrpcWorker() override;

  GrpcWorker(const GrpcWorker&) = delete;
  GrpcWorker& operator=(const GrpcWorker&) = delete;

  Status Open();
  // Serves on `poller` until Shutdown completes. Both loops are dedicated;
  // without `standby` the log is never run inline. They must end before the
  // worker does.
  void Run(Loop* poller, Loop* standby);

  // --- Any thread ---

  // Serves `socket`. If the worker has ended, the destructor closes the socket.
  void Adopt(GrpcSocket socket);
  // Ends all current and future streams.
  void FinishStreams();
  // Ends the streams that require a leader, because there is none.
  void FinishStreamsForLeader();
  // Stops accepting calls, and exits when the current ones have ended. They are
  // aborted after `grace`.
  void Shutdown(Duration grace);
  // Blocks until the worker has ended. The loops must not end before that.
  void WaitUntilDone();

  GrpcShared* shared() const { return shared_; }

  // The remaining methods are for connections and calls.

  // Has the poller deliver `events` to their calls.
  void Post(std::vector<CallEvent> events);
  void Resume(std::function<void()> rest) override;
  // Has the poller flush the connection.
  void AskFlush(std::shared_ptr<GrpcConnection> connection);
  // Whether the caller is the poller, which will flush after its current work.
  bool InRound() const { return turns_.InRound(); }
  // Whether the calling thread should itself send a stream message or an HTTP
  // response.
  bool SendsNow();
  // Likewise for messages queued by SendLater, and for a unary response.
  bool FlushesNow() const;
  bool AnswersNow() const;
  // Whether the caller should flush after each response. False for a batch of
  // several calls, which the poller flushes together.
  bool FlushesAnswers() const;
  // Records that a call's response has been sent.
  void CountSent() { serving_.fetch_sub(1, std::memory_order_relaxed); }

  // --- The poller ---

  void Serve(GrpcUnaryCall* call);
  void Opened(const std::shared_ptr<GrpcCall>& stream);
  void Closed(const GrpcCall* stream);

 private:
  // The work that other threads queue for the poller.
  struct Mail {
    std::vector<GrpcSocket> sockets = {};  // to be served
    std::vector<CallEvent> events = {};
    std::vector<std::shared_ptr<GrpcConnection>> flushes = {};
    std::vector<std::function<void()>> tasks = {};

    bool empty() const {
      return sockets.empty() && events.empty() && flushes.empty() &&
             tasks.empty();
    }
  };

  // Polls until shutdown is complete, or another thread has become the poller.
  void Poll(uint64_t turn);
  // Returns false if another thread has become the poller, and so owns all of
  // the poller's state.
  bool Round(uint64_t turn);
  void HandleEvents();
  void ReadNext();

  void WaitForWork();  // if there is none
  // Waits for sockets and mail, and notes which connections are to be read.
  void Wait(int timeout_ms);
  int WaitTime() const;
  // Has `fill` add to the poller's mail, and wakes the poller if it waits.
  template <typename Fill>
  void Leave(const Fill& fill);
  void TakeMail();
  void Flush();
  // Flushes the connections that were left in the poller's mail. Any thread.
  void FlushLeft();
  void Begin(GrpcSocket socket);
  void End(GrpcConnection* connection);
  void Queue(GrpcConnection* connection);
  // Handles the deadlines of streams and the keepalive of connections.
  void Tick();
  bool HasEnded();

  // Serves the round's calls for the log. Must come last in a round: another
  // thread may be the poller afterwards.
  void ServeForLog();

  GrpcShared* const shared_;
  // Constant once it runs.
  Loop* clock_ = nullptr;

  int epoll_ = -1;
  int wake_ = -1;  // an eventfd
  const std::unique_ptr<char[]> buffer_;

  std::unordered_map<GrpcConnection*, std::shared_ptr<GrpcConnection>>
      connections_;
  std::deque<std::shared_ptr<GrpcConnection>> readable_;
  std::vector<std::shared_ptr<GrpcConnection>> dirty_;  // to be flushed
  std::deque<CallEvent> events_;                        // to be delivered
  std::vector<CallEvent> read_events_;                  // reused
  struct Stream {
    std::shared_ptr<GrpcCall> call;
    Time deadline;
  };
  std::map<const GrpcCall*, Stream> streams_;
  std::set<std::pair<Time, const GrpcCall*>> deadlines_;  // of streams_
  Time next_tick_ = Time::max();                          // of idle connections
  std::vector<GrpcUnaryCall*> for_log_;                   // this round's
  // This round's input arrived while the poller ran the log inline.
  bool kept_waiting_ = false;
  bool finish_streams_ = false;
  bool stopping_ = false;
  Time cut_off_ = Time::max();

  PollerTurns turns_;
  std::latch done_{1};
  std::atomic<int> serving_ = 0;         // unary calls without a response yet
  std::atomic<Time> sent_now_ = Time();  // when a thread last sent by itself

  Mutex mail_mutex_;
  Mail mail_ GUARDED_BY(mail_mutex_);
  std::atomic<bool> awake_ = false;  // the poller will check its mail
};

}  // namespace strata::rpc
