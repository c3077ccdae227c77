#ifndef STRATA_RPC_GRPC_CONNECTION_H_
#define STRATA_RPC_GRPC_CONNECTION_H_

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "rpc/grpc/call.h"
#include "rpc/grpc/head.h"
#include "rpc/grpc/ping_guard.h"
#include "rpc/grpc/rate_guard.h"
#include "rpc/grpc/shared.h"

namespace strata {

class GrpcWorker;

// One client: a socket, its HTTP/2 session, and the calls on it. HTTP/2 is
// nghttp2's work; how gRPC uses it ("gRPC over HTTP2") is ours. What is no call
// of gRPC is an exchange of HTTP, if there is a site for it.
//
// What comes in is read by the worker's poller alone, and becomes events of
// calls, for which no lock is held. What goes out may be sent by any thread, on
// the socket at once, or is left to the poller: GrpcWorker::SendsNow decides.
class GrpcConnection : public std::enable_shared_from_this<GrpcConnection> {
 public:
  // Owns the socket from now on.
  GrpcConnection(GrpcWorker* worker, GrpcShared* shared, GrpcSocket socket,
                 Time now);
  ~GrpcConnection();

  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  // --- The poller only ---

  // What the poller has noted.
  struct PollState {
    bool queued = false;  // it is to be read
    bool ending = false;  // the client writes no more
    bool jammed = false;  // it is to be read when it is not Jammed() any more
  };
  PollState poll = {};

  // -1 once it is closed.
  int fd() const { return socket_->fd(); }
  void Start();
  enum class ReadOutcome { kAll, kMore, kEnd };
  // Reads what has come, up to `size` bytes by way of `buffer`; what happened
  // is added to `events`. kMore: there may be more to read.
  ReadOutcome Read(char* buffer, size_t size, Time now,
                   std::vector<CallEvent>* events);
  // Whether so much waits for a client that reads nothing that nothing more is
  // to be read from it: what it would send could only be refused, or asks for
  // more to be sent.
  bool Jammed() const;
  // Whether a single call is to be served now: its client reads its answers. If
  // not, the event will come again, unless the call is over.
  bool MayServe(GrpcCall* call, std::string* request);
  // The socket takes bytes. True if it had refused some.
  bool CanWrite();
  // Takes no more calls, and says so to the client.
  void GoAway();
  // Whether no call is left, and all was sent.
  bool Drained() const;
  // Pings an idle client, and gives up one that does not answer. Whether the
  // connection is still good, and when to look again.
  bool Tick(Time now, Time* again);
  // All calls are over; adds those events.
  void Close(std::vector<CallEvent>* events);

  // --- Any thread ---

  // As it asked to: sends what there is, as far as the socket takes it.
  void Flush();

  // Nothing is sent once the call is over or ended.
  void Send(GrpcCall* call, StreamMessage message);
  // Keeps small messages of a call until SendKept, for all calls.
  void SendLater(GrpcCall* call, StreamBatch batch);
  void SendKept();
  void End(GrpcCall* call, const Status& status);
  // The one message of a call, and its end; or an error alone.
  void Answer(GrpcCall* call, StatusOr<std::string> answer);
  // Whether there is room for another message. If not, kWritable will follow.
  bool HasRoom(const GrpcCall* call);
  // The handler has taken one of the call's messages, and will take more;
  // `bytes` of it are kept no longer.
  void TookMessage(GrpcCall* call, size_t bytes);

  // Of an exchange of HTTP, once: the head of its response, with names in small
  // letters, and all of its body; without one, Send and End follow. An answer
  // is dropped, and its stream reset, if too much waits for the client already.
  void Respond(GrpcCall* call, int status,
               const std::vector<HttpRequest::Header>& headers,
               std::optional<std::string> body);
  // Instead of an end: the client is to know that it has not got all.
  void Reset(GrpcCall* call);
  const ConnectionInfo& info() const { return info_; }
  // Whether its client waits for nothing any more.
  bool IsOver(const GrpcCall* call) const;
  // Its handler has been told: nothing of it is kept.
  void Forget(GrpcCall* call);

 private:
  class Hold;
  struct Callbacks;

  // What comes in.
  void Received(const nghttp2_frame* frame) REQUIRES(mutex_);
  void ReceivedHead(int32_t stream, bool ends) REQUIRES(mutex_);
  void ReceivedRequest(int32_t stream, bool ends) REQUIRES(mutex_);
  void ReceivedData(int32_t stream, std::string_view bytes) REQUIRES(mutex_);
  void ReceivedEnd(int32_t stream) REQUIRES(mutex_);
  void ReceivedPing() REQUIRES(mutex_);
  // Ends the connection, as soon as it has heard why.
  void SendAway(std::string_view why) REQUIRES(mutex_);
  // `head_bytes`: what is kept of its head, but for what all calls have.
  void Begin(std::shared_ptr<GrpcCall> begun, size_t head_bytes = 0)
      REQUIRES(mutex_);
  GrpcCall* Find(int32_t stream) const REQUIRES(mutex_);
  // Ends a call by an error, and drops what still comes in on it.
  void Refuse(GrpcCall* call, const Status& status) REQUIRES(mutex_);
  void GiveWindow(GrpcCall* call) REQUIRES(mutex_);
  void Add(GrpcCall* call, GrpcCall::Event event, std::string bytes = {})
      REQUIRES(mutex_);
  // Whether one more single call may be served.
  bool HasRoomForAnswer() const REQUIRES(mutex_);
  void ReleaseWaiting() REQUIRES(mutex_);
  void Closed(int32_t stream) REQUIRES(mutex_);
  void MarkOver(GrpcCall* call) REQUIRES(mutex_);
  // The request of a call that was held is gone.
  void LetGo(GrpcCall* call) REQUIRES(mutex_);

  bool Charge(GrpcCall* call, uint64_t bytes) REQUIRES(mutex_);
  void Uncharge(GrpcCall* call, uint64_t bytes) REQUIRES(mutex_);

  // What goes out. Of a call that is Open:
  bool Open(const GrpcCall* call) const REQUIRES(mutex_);
  void SubmitAnswer(GrpcCall* call, StatusOr<std::string> answer)
      REQUIRES(mutex_);
  void SubmitMessage(GrpcCall* call, StreamMessage message) REQUIRES(mutex_);
  void SubmitEnd(GrpcCall* call, const Status& status) REQUIRES(mutex_);
  void SubmitData(GrpcCall* call) REQUIRES(mutex_);
  void SubmitReset(GrpcCall* call) REQUIRES(mutex_);
  // An end without a beginning, also where there is no call.
  void SubmitRefusal(int32_t stream, int http_status, const Status& status)
      REQUIRES(mutex_);
  void SubmitContinue(int32_t stream) REQUIRES(mutex_);
  // Whether what waits of its answer is in unsent_.
  static bool CountsUnsent(const GrpcCall* call);
  // How much of a call's messages is to be sent next: nghttp2's data source.
  ssize_t Offer(GrpcCall* call, size_t room, uint32_t* flags) REQUIRES(mutex_);
  static ssize_t OfferOf(nghttp2_session*, int32_t, uint8_t*, size_t room,
                         uint32_t* flags, nghttp2_data_source* source,
                         void* data);
  void SendData(GrpcCall* call, std::string_view frame_head, size_t size)
      REQUIRES(mutex_);
  void Sent(const nghttp2_frame* frame) REQUIRES(mutex_);
  // Sends what there is, or has the poller do it.
  void SendSoon(bool now) REQUIRES(mutex_);
  // A turn's worth of it; the poller goes on.
  void FlushHeld() REQUIRES(mutex_);
  void AskFlush() REQUIRES(mutex_);
  // How many bytes the socket took.
  size_t WriteOut() REQUIRES(mutex_);

  GrpcWorker* const worker_;
  GrpcShared* const shared_;
  const Time begun_;
  const ConnectionInfo info_;
  const HttpSite* const http_;  // none: gRPC alone
  // Written and closed under the mutex. The poller, which alone closes it,
  // reads without.
  const std::unique_ptr<Socket> socket_;

  mutable Mutex mutex_;
  nghttp2_session* session_ GUARDED_BY(mutex_);  // none: closed
  std::vector<std::shared_ptr<GrpcCall>> calls_ GUARDED_BY(mutex_);
  HeadReader head_ GUARDED_BY(mutex_);           // whose headers are coming in
  std::string out_ GUARDED_BY(mutex_);           // for the socket
  bool blocked_ GUARDED_BY(mutex_) = false;      // which takes no more for now
  bool failed_ GUARDED_BY(mutex_) = false;       // or never again
  bool flush_asked_ GUARDED_BY(mutex_) = false;  // of the poller
  bool settled_ GUARDED_BY(mutex_) = false;  // the client's settings have come
  bool over_ GUARDED_BY(mutex_) = false;     // the client is to be sent away
  PingGuard ping_guard_ GUARDED_BY(mutex_);
  RateGuard settings_guard_ GUARDED_BY(mutex_);
  Time now_ GUARDED_BY(mutex_);          // of the last read
  Time pinged_ GUARDED_BY(mutex_) = {};  // by us, if `awaits_pong_`
  bool awaits_pong_ GUARDED_BY(mutex_) = false;
  // Bytes of answers, but of gRPC's streams.
  size_t unsent_ GUARDED_BY(mutex_) = 0;
  size_t serving_ GUARDED_BY(mutex_) = 0;  // single calls
  // Bytes of one; 0: none was given.
  size_t usual_answer_ GUARDED_BY(mutex_) = 0;
  // Single calls that are not served yet.
  std::deque<CallEvent> waiting_ GUARDED_BY(mutex_);
  std::vector<CallEvent> events_ GUARDED_BY(mutex_);
  std::vector<std::string> messages_ GUARDED_BY(mutex_);  // reused
};

}  // namespace strata

#endif  // STRATA_RPC_GRPC_CONNECTION_H_
