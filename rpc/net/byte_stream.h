#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// Identifies the peer of a connection. A value.
struct ConnectionInfo {
  std::string peer;  // "127.0.0.1:34567", "@" on a unix socket
  bool tls = false;
  // The common name of the client's verified certificate; empty: none.
  std::string certificate_name = {};
};

// An established connection, plain or TLS. Nothing here blocks: the caller
// tries to read or write, and is notified when to try again. So an idle
// connection holds no buffer. Bound to an IoThread. Closed by its destructor.
class ByteStream {
 public:
  enum class Outcome {
    kDone,    // `bytes` were transferred, at least one
    kWait,    // nothing now: await
    kEnd,     // reading: end of file
    kFailed,  // the connection is unusable
  };
  struct Result {
    Outcome outcome = Outcome::kFailed;
    size_t bytes = 0;
  };
  using Ready = std::function<void()>;

  virtual ~ByteStream() = default;

  virtual Result Read(char* into, size_t size) = 0;
  // Any thread may write, one at a time, concurrently with reads and waits but
  // not with Close. The next call must begin with all bytes this one did not
  // take.
  virtual Result Write(std::string_view bytes) = 0;

  // After kFailed or kEnd: why, as an Unavailable error for the user. With TLS
  // 1.3, this is where a client learns that its certificate was rejected.
  virtual Status failure() const = 0;

  // Calls `ready` once, never inline, when reading (writing) is worth another
  // try. One wait of each kind may be pending. Close drops pending waits.
  virtual void AwaitRead(Ready ready) = 0;
  virtual void AwaitWrite(Ready ready) = 0;

  // Half-closes the connection: the other end reads end-of-file after the data.
  virtual void EndWrite() = 0;
  virtual void Close() = 0;
};

// A socket without TLS.
class PlainStream : public ByteStream {
 public:
  // Like Read, but does not consume the bytes that have arrived so far. While
  // they are unread, AwaitRead fires immediately.
  virtual Result Peek(char* into, size_t size) = 0;
  // Releases ownership of the socket. No other method may be called afterwards.
  virtual int Release() = 0;
};

// A connected socket of any family, owned from now on. Made non-blocking.
std::unique_ptr<PlainStream> NewPlainStream(IoThread* thread, int fd);

// One try on a bare socket. Neither blocks, nor raises a signal. After kFailed,
// errno says why.
ByteStream::Result ReadSocket(int fd, char* into, size_t size);
ByteStream::Result WriteSocket(int fd, std::string_view bytes);
// Go's text for such an errno ("connection reset by peer"); "EOF" for 0.
std::string SocketErrorText(int error);

}  // namespace strata::rpc
