#ifndef STRATA_RPC_GRPC_WORKER_H_
#define STRATA_RPC_GRPC_WORKER_H_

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
#include "rpc/grpc/call.h"
#include "rpc/grpc/connection.h"
#include "rpc/grpc/poller_turns.h"
#include "rpc/grpc/shared.h"
#include "rpc/grpc/unary_call.h"

namespace strata {

// The connections of some clients, and their calls. One thread polls them, and
// all here is bound to that one, but for what says otherwise.
//
// Calls that go through the log are carried through by the poller: all that it
// finds in a round make one batch, for which it runs the node's loops, sync and
// all. What comes meanwhile is the next batch. That saves the wake-ups of other
// threads, which take as long as the rest of a call.
// PollerTurns says who polls meanwhile.
//
// A wake-up of the poller is what a reply costs most. So when few calls are
// being served, the replying thread sends; when many are, their replies come in
// batches: those are gathered and sent by the poller.
class GrpcWorker {
 public:
  explicit GrpcWorker(GrpcShared* shared);
  ~GrpcWorker();

  GrpcWorker(const GrpcWorker&) = delete;
  GrpcWorker& operator=(const GrpcWorker&) = delete;

  Status Open();
  // Serves, on `poller`, until Shutdown is through. Both loops have nothing
  // else to do; without `standby` no call is carried through. They must end
  // before the worker does.
  void Run(Loop* poller, Loop* standby);

  // --- Any thread ---

  // A connection to serve. Once it has ended: closed by the destructor.
  void Adopt(GrpcSocket socket);
  // Ends all streams, those to come included.
  void FinishStreams();
  // Ends those that ask for a leader, as there is none.
  void FinishStreamsForLeader();
  // Takes no more calls, and ends as soon as those that there are have; after
  // `grace` they are cut off.
  void Shutdown(Duration grace);
  // Blocks until it has ended. The loops may end after that, not before.
  void WaitUntilDone();

  GrpcShared* shared() const { return shared_; }

  // What follows is for connections and calls.

  // Has the poller tell the calls.
  void Post(std::vector<CallEvent> events);
  // Has the poller flush the connection.
  void AskFlush(std::shared_ptr<GrpcConnection> connection);
  // Whether the caller is the poller, which will flush when it has done what it
  // is at.
  bool InRound() const { return turns_.InRound(); }
  // Whether the calling thread should itself send a message of a stream; or the
  // answer of a call.
  bool SendsNow();
  // Or what was kept of several.
  bool FlushesNow() const;
  bool AnswersNow() const;
  // Whether it should flush the connection for each answer: not if several come
  // together, which the poller then does.
  bool FlushesAnswers() const;
  // The answer of a call that was served has been sent.
  void CountSent() { serving_.fetch_sub(1, std::memory_order_relaxed); }

  // --- The poller ---

  void Serve(GrpcUnaryCall* call);
  void Opened(const std::shared_ptr<GrpcCall>& stream);
  void Closed(const GrpcCall* stream);

 private:
  // What other threads leave for the poller.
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

  // Polls until all has ended, or another thread has become the poller.
  void Poll(uint64_t turn);
  // False if another thread has become the poller: from then on all belongs to
  // that one.
  bool Round(uint64_t turn);
  void HandleEvents();
  void ReadNext();

  void WaitForWork();  // if there is none
  // Waits for sockets and mail, and notes which connections are to be read.
  void Wait(int timeout_ms);
  int WaitTime() const;
  // Leaves `fill` to be found by the poller, which is woken if it waits.
  template <typename Fill>
  void Leave(const Fill& fill);
  void TakeMail();
  void Flush();
  // What was left for the poller to flush. Any thread.
  void FlushLeft();
  void Begin(GrpcSocket socket);
  void End(GrpcConnection* connection);
  void Queue(GrpcConnection* connection);
  // Deadlines of calls, idle connections, and the end.
  void Tick();
  bool HasEnded();

  // Serves the round's calls for the log. The last of a round: another thread
  // may be the poller afterwards.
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
  std::deque<CallEvent> events_;                        // to be told
  std::vector<CallEvent> read_events_;                  // reused
  struct Stream {
    std::shared_ptr<GrpcCall> call;
    Time deadline;
  };
  std::map<const GrpcCall*, Stream> streams_;
  std::set<std::pair<Time, const GrpcCall*>> deadlines_;  // of streams_
  Time next_tick_ = Time::max();                          // of idle connections
  std::vector<GrpcUnaryCall*> for_log_;                   // this round's
  // What this round reads came while the poller carried calls.
  bool kept_waiting_ = false;
  bool finish_streams_ = false;
  bool stopping_ = false;
  Time cut_off_ = Time::max();

  PollerTurns turns_;
  std::latch done_{1};
  std::atomic<int> serving_ = 0;  // single calls whose answer is not yet sent
  std::atomic<Time> sent_now_ = Time();  // when a thread last sent by itself

  Mutex mail_mutex_;
  Mail mail_ GUARDED_BY(mail_mutex_);
  std::atomic<bool> awake_ = false;  // the poller will look at its mail
};

}  // namespace strata

#endif  // STRATA_RPC_GRPC_WORKER_H_
