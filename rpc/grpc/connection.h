#pragma once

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

namespace strata::rpc {

class GrpcWorker;

// One client: a socket, its HTTP/2 session, and the calls on it. nghttp2
// implements HTTP/2; this class implements "gRPC over HTTP2". A non-gRPC
// request is served as plain HTTP if the connection has an HttpSite.
//
// Only the worker's poller reads. Input becomes call events, which are
// delivered with no lock held. Any thread may send: it either writes to the
// socket directly or leaves that to the poller, as GrpcWorker::SendsNow
// decides.
class GrpcConnection : public std::enable_shared_from_this<GrpcConnection> {
 public:
  // Owns the socket from now on.
  GrpcConnection(GrpcWorker* worker, GrpcShared* shared, GrpcSocket socket,
                 Time now);
  ~GrpcConnection();

  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  // --- The poller only ---

  // The poller's state for this connection.
  struct PollState {
    bool queued = false;  // queued for reading
    bool ending = false;  // the client writes no more
    bool jammed = false;  // to be read once Jammed() is false
  };
  PollState poll = {};

  // -1 once it is closed.
  int fd() const { return socket_->fd(); }
  void Start();
  enum class ReadOutcome { kAll, kMore, kEnd };
  // Reads up to `size` bytes through `buffer` and appends the resulting events
  // to `events`. kMore: there may be more to read.
  ReadOutcome Read(char* buffer, size_t size, Time now,
                   std::vector<CallEvent>* events);
  // Whether to stop reading from the client because too much output is queued
  // for it. Further input could only be refused, or would cause more output.
  bool Jammed() const;
  // Whether a unary call may be served now, i.e. the client reads its
  // responses. If not, kMessage is delivered again later, unless the call is
  // over.
  bool MayServe(GrpcCall* call, std::string* request);
  // Called when the socket is writable. Returns true if it was blocked.
  bool CanWrite();
  // Stops accepting calls, and sends GOAWAY.
  void GoAway();
  // Whether no call is left, and all output was sent.
  bool Drained() const;
  // Pings an idle client, and gives up on one that does not respond or read.
  // Returns whether the connection is still good; sets `again` to the next
  // check.
  bool Tick(Time now, Time* again);
  // Ends all calls and appends their kOver events to `events`.
  void Close(std::vector<CallEvent>* events);

  // --- Any thread ---

  // Performs a requested flush: sends as much output as the socket takes.
  void Flush();

  // Nothing is sent once the call is over or ended.
  void Send(GrpcCall* call, StreamMessage message);
  // Queues small messages of a call. SendKept sends those of all calls.
  void SendLater(GrpcCall* call, StreamBatch batch);
  void SendKept();
  void End(GrpcCall* call, const Status& status);
  // Ends a unary call with its response or with an error. A response is never
  // refused here: its request may have been applied.
  void Answer(GrpcCall* call, StatusOr<std::string> answer);
  // Whether the call can queue another message. If not, kWritable will follow.
  bool HasRoom(const GrpcCall* call);
  // The handler has consumed a message, releasing `bytes`, and accepts more.
  void TookMessage(GrpcCall* call, size_t bytes);

  // Sends the headers (lowercase names) and whole body of an HTTP response;
  // call it once. Without `body`, Send and End follow. Drops the response and
  // resets the stream if too much is already queued for the client, unless it
  // is `prepaid`: see HttpResponse.
  void Respond(GrpcCall* call, int status,
               const std::vector<HttpRequest::Header>& headers,
               std::optional<std::string> body, bool prepaid = false);
  // Resets the stream, so that the client knows the response is incomplete.
  void Reset(GrpcCall* call);
  const ConnectionInfo& info() const { return info_; }
  const std::shared_ptr<node::ConnectionBudget>& account() const {
    return account_;
  }
  // Whether the call's stream is closed.
  bool IsOver(const GrpcCall* call) const;
  // Releases the call's budget once its handler has been notified of the end.
  void Forget(GrpcCall* call);

 private:
  class Hold;
  struct Callbacks;

  // Input.
  void Received(const nghttp2_frame* frame) REQUIRES(mutex_);
  void ReceivedHead(int32_t stream, bool ends) REQUIRES(mutex_);
  void ReceivedRequest(int32_t stream, bool ends) REQUIRES(mutex_);
  void ReceivedData(int32_t stream, std::string_view bytes) REQUIRES(mutex_);
  void ReceivedEnd(int32_t stream) REQUIRES(mutex_);
  void ReceivedPing() REQUIRES(mutex_);
  // Ends the connection after a GOAWAY that tells the client `why`.
  void SendAway(std::string_view why) REQUIRES(mutex_);
  // `head_bytes`: memory held by its headers, beyond the fixed cost of a call.
  void Begin(std::shared_ptr<GrpcCall> begun, size_t head_bytes = 0)
      REQUIRES(mutex_);
  GrpcCall* Find(int32_t stream) const REQUIRES(mutex_);
  // Fails a call, and drops its further input.
  void Refuse(GrpcCall* call, const Status& status) REQUIRES(mutex_);
  void GiveWindow(GrpcCall* call) REQUIRES(mutex_);
  // Gives window to the large unary requests that are being received. While
  // they hold much of the budget only the oldest continues, so a burst of them
  // is slowed down and not refused.
  void PaceUploads() REQUIRES(mutex_);
  void Add(GrpcCall* call, GrpcCall::Event event, std::string bytes = {})
      REQUIRES(mutex_);
  // Whether one more unary call may be served.
  bool HasRoomForAnswer() const REQUIRES(mutex_);
  void ReleaseWaiting() REQUIRES(mutex_);
  void Closed(int32_t stream) REQUIRES(mutex_);
  void MarkOver(GrpcCall* call) REQUIRES(mutex_);
  // Notes that a held call's request is no longer kept.
  void LetGo(GrpcCall* call) REQUIRES(mutex_);

  // Whether the client has not read its output for too long.
  bool Stalled(Time now) REQUIRES(mutex_);
  // The part of Tick that pings.
  bool KeepAlive(Time now, Time* again) REQUIRES(mutex_);

  bool Charge(GrpcCall* call, uint64_t bytes) REQUIRES(mutex_);
  void Uncharge(GrpcCall* call, uint64_t bytes) REQUIRES(mutex_);

  // Output. The Submit functions are for calls that are Open().
  bool Open(const GrpcCall* call) const REQUIRES(mutex_);
  void SubmitAnswer(GrpcCall* call, StatusOr<std::string> answer)
      REQUIRES(mutex_);
  void SubmitMessage(GrpcCall* call, StreamMessage message) REQUIRES(mutex_);
  void SubmitEnd(GrpcCall* call, const Status& status) REQUIRES(mutex_);
  void SubmitData(GrpcCall* call) REQUIRES(mutex_);
  void SubmitReset(GrpcCall* call) REQUIRES(mutex_);
  // Sends a trailers-only response. The stream need not have a call.
  void SubmitRefusal(int32_t stream, int http_status, const Status& status)
      REQUIRES(mutex_);
  void SubmitContinue(int32_t stream) REQUIRES(mutex_);
  // Whether the call's queued output counts toward unsent_.
  static bool CountsUnsent(const GrpcCall* call);
  // How much of a call's messages is to be sent next: nghttp2's data source.
  ssize_t Offer(GrpcCall* call, size_t room, uint32_t* flags) REQUIRES(mutex_);
  static ssize_t OfferOf(nghttp2_session*, int32_t, uint8_t*, size_t room,
                         uint32_t* flags, nghttp2_data_source* source,
                         void* data);
  // Returns false once enough is gathered for a write to the socket.
  bool SendData(GrpcCall* call, std::string_view frame_head, size_t size)
      REQUIRES(mutex_);
  void Sent(const nghttp2_frame* frame) REQUIRES(mutex_);
  // Sends the pending output, or leaves that to the poller.
  void SendSoon(bool now) REQUIRES(mutex_);
  // Sends about kTurnBytes at most and leaves the rest to the poller.
  void FlushHeld() REQUIRES(mutex_);
  void AskFlush() REQUIRES(mutex_);
  // Returns the number of bytes that the socket accepted.
  size_t WriteOut() REQUIRES(mutex_);

  GrpcWorker* const worker_;
  GrpcShared* const shared_;
  const std::shared_ptr<node::ConnectionBudget>
      account_;  // shared with the calls
  const Time begun_;
  const ConnectionInfo info_;
  const HttpSite* const http_;  // null: only gRPC
  // Written and closed under the mutex. Only the poller closes it, so the
  // poller reads without the mutex.
  const std::unique_ptr<Socket> socket_;

  mutable Mutex mutex_;
  nghttp2_session* session_ GUARDED_BY(mutex_);  // none: closed
  std::vector<std::shared_ptr<GrpcCall>> calls_ GUARDED_BY(mutex_);
  HeadReader head_ GUARDED_BY(mutex_);           // parses incoming headers
  std::string out_ GUARDED_BY(mutex_);           // for the socket
  bool blocked_ GUARDED_BY(mutex_) = false;      // the socket is full
  bool failed_ GUARDED_BY(mutex_) = false;       // a permanent send error
  bool flush_asked_ GUARDED_BY(mutex_) = false;  // the poller will flush
  bool settled_ GUARDED_BY(mutex_) = false;  // the client's SETTINGS arrived
  bool over_ GUARDED_BY(mutex_) = false;     // a GOAWAY is due
  bool paced_ GUARDED_BY(mutex_) = false;    // an upload waits for window
  size_t last_flush_bytes_ GUARDED_BY(mutex_) = 0;
  PingGuard ping_guard_ GUARDED_BY(mutex_);
  node::StallGuard stall_guard_ GUARDED_BY(mutex_);
  RateGuard settings_guard_ GUARDED_BY(mutex_);
  Time now_ GUARDED_BY(mutex_);          // of the last read
  Time pinged_ GUARDED_BY(mutex_) = {};  // by us, if `awaits_pong_`
  bool awaits_pong_ GUARDED_BY(mutex_) = false;
  // Bytes of queued responses, except those of gRPC streams.
  size_t unsent_ GUARDED_BY(mutex_) = 0;
  size_t serving_ GUARDED_BY(mutex_) = 0;  // unary calls
  // Estimated size of a unary response; 0 before the first.
  size_t usual_answer_ GUARDED_BY(mutex_) = 0;
  // Unary calls that are not served yet.
  std::deque<CallEvent> waiting_ GUARDED_BY(mutex_);
  std::vector<CallEvent> events_ GUARDED_BY(mutex_);
  std::vector<std::string> messages_ GUARDED_BY(mutex_);  // reused
};

}  // namespace strata::rpc
