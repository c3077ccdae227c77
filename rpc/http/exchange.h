#pragma once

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

// A handler's sink. Serializes the response on the handler's thread, and queues
// it for the connection's thread. To save a wakeup, a small piece of a started
// response is written directly, if nothing is queued and the stream allows
// writes from any thread. Thread-safe.
class HttpExchange : public HttpSink {
 public:
  // The pending work for the connection.
  struct Output {
    std::deque<std::string> bytes = {};
    bool begun = false;
    bool ended = false;
    bool prepaid = false;  // see HttpResponse
    bool aborted = false;
    bool read_more = false;
    bool close = false;  // the connection ends with the response
  };

  // `wake` makes the connection call Take() on `thread`. `stream` is not used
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
  // Counts `bytes` that the connection itself sends before the handler's
  // output. Sent() reports them too.
  void Precede(uint64_t bytes) { queued_bytes_ += bytes; }
  // Reports that `bytes` of the taken or preceding output were sent. Returns
  // true if the exchange has become writable again.
  bool Sent(uint64_t bytes);
  // The request body is complete, so the connection may be reused.
  void BodyEnded();
  // Closes the connection after the response, unless its headers are already
  // formatted.
  void CloseAfter();
  // Ends the exchange. Returns false instead if a response has started.
  bool EndUnanswered();
  // Turns all HttpSink methods into no-ops. Call before the stream is closed.
  void End();

 private:
  bool over() const REQUIRES(mutex_) { return thread_ == nullptr; }
  ResponseForm Form() const REQUIRES(mutex_);
  // Returns the bytes that could not be written now.
  std::string WriteNow(std::string bytes) REQUIRES(mutex_);
  void Queue(std::string bytes) REQUIRES(mutex_);
  void Wake() REQUIRES(mutex_);

  ByteStream* const stream_;
  const uint64_t write_buffer_bytes_;
  const std::function<void()> wake_;
  mutable std::atomic<bool> was_full_ = false;
  std::atomic<uint64_t> queued_bytes_ = 0;  // not yet sent

  mutable Mutex mutex_;
  IoThread* thread_ GUARDED_BY(mutex_);  // null after End
  ResponseForm form_ GUARDED_BY(mutex_);
  bool body_ended_ GUARDED_BY(mutex_) = false;
  bool chunked_ GUARDED_BY(mutex_) = false;
  bool waking_ GUARDED_BY(mutex_) = false;
  Output output_ GUARDED_BY(mutex_);
};

}  // namespace strata::rpc
