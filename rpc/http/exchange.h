#ifndef STRATA_RPC_HTTP_EXCHANGE_H_
#define STRATA_RPC_HTTP_EXCHANGE_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "rpc/http/format.h"
#include "rpc/http/handler.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// A handler's way out: makes bytes of what it says, on the handler's thread,
// and has the connection take them on its own. A small piece of a begun
// response is written at once, if nothing waits before it and the stream lets
// any thread write: another would have to wake for it. Thread-safe.
class HttpExchange : public HttpSink {
 public:
  // What the connection has to do.
  struct Output {
    std::deque<std::string> bytes = {};
    bool begun = false;
    bool ended = false;
    bool prepaid = false;  // see HttpResponse
    bool aborted = false;
    bool read_more = false;
    bool close = false;  // the connection ends with the response
  };

  // `wake` has the connection call Take() on `thread`. `stream` is not used
  // after End.
  HttpExchange(IoThread* thread, ByteStream* stream, const ResponseForm& form,
               uint64_t write_buffer_bytes, std::function<void()> wake);

  // HttpSink
  void Reply(HttpResponse response) override;
  void Begin(int status, std::vector<HttpRequest::Header> headers) override;
  bool Writable() const override;
  void Write(std::string bytes) override;
  void Finish() override;
  void Abort() override;
  void ReadMore() override;

  // For the connection.

  Output Take();
  // So many bytes of the connection's own are sent before what the handler
  // says; Sent() will tell of them, too.
  void Precede(uint64_t bytes) { queued_bytes_ += bytes; }
  // So many bytes are on their way, of those that were taken or came before
  // them; true: Writable() was false and is not any more.
  bool Sent(uint64_t bytes);
  // The body is whole: the connection may go on after the response.
  void BodyEnded();
  // From now on the response, if its head is not made yet, ends the connection.
  void CloseAfter();
  // Ends it, unless a response has begun already (false).
  bool EndUnanswered();
  // All of HttpSink does nothing from now on. Before the stream is closed.
  void End();

 private:
  bool over() const REQUIRES(mutex_) { return thread_ == nullptr; }
  ResponseForm Form() const REQUIRES(mutex_);
  // Returns what could not be written now.
  std::string WriteNow(std::string bytes) REQUIRES(mutex_);
  void Queue(std::string bytes) REQUIRES(mutex_);
  void Wake() REQUIRES(mutex_);

  ByteStream* const stream_;
  const uint64_t write_buffer_bytes_;
  const std::function<void()> wake_;
  mutable std::atomic<bool> was_full_ = false;
  std::atomic<uint64_t> queued_bytes_ = 0;  // and not sent

  mutable Mutex mutex_;
  IoThread* thread_ GUARDED_BY(mutex_);  // null once it is over
  ResponseForm form_ GUARDED_BY(mutex_);
  bool body_ended_ GUARDED_BY(mutex_) = false;
  bool chunked_ GUARDED_BY(mutex_) = false;
  bool waking_ GUARDED_BY(mutex_) = false;
  Output output_ GUARDED_BY(mutex_);
};

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_EXCHANGE_H_
