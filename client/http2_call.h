#ifndef STRATA_CLIENT_HTTP2_CALL_H_
#define STRATA_CLIENT_HTTP2_CALL_H_

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/connection.h"
#include "rpc/grpc/message_reader.h"

namespace strata::client {

class Http2Stream;

// Messages on their way out, each behind gRPC's head. Not thread-safe.
class Outgoing {
 public:
  // `message` is borrowed until it is taken or cleared.
  void PushBorrowed(std::string_view message);
  void Push(std::string message);
  // No more will come.
  void End() { ended_ = true; }
  void Clear();

  // Copies the next bytes, at most `size`; returns how many.
  size_t Take(char* into, size_t size);
  size_t bytes() const { return bytes_; }
  bool ended() const { return ended_; }

 private:
  struct Message {
    std::array<char, rpc::kMessageHeadBytes> head = {};
    std::string own = {};
    std::string_view borrowed = {};

    std::string_view body() const { return own.empty() ? borrowed : own; }
  };
  void Add(Message message);

  std::vector<Message> messages_;
  size_t next_ = 0;    // of messages_
  size_t offset_ = 0;  // in it, head and all
  size_t bytes_ = 0;
  bool ended_ = false;
};

// One call on a connection: a stream of HTTP/2, as far as gRPC's rules go. What
// comes of it is asked for by the connection, which tells the caller.
class Http2Call {
 public:
  explicit Http2Call(uint64_t max_message_bytes)
      : reader_(max_message_bytes, /*gzip=*/false) {}

  // --- what comes in ---
  void Header(std::string_view name, std::string_view value);
  void Data(std::string_view bytes);
  // The stream of HTTP/2 is over, with its error code.
  void Closed(uint32_t error_code);
  // The connection is, and why.
  void Broken(const Status& why);

  // How it ended. REQUIRES: Closed or Broken
  const Status& status() const { return status_; }
  bool answered() const { return answered_; }
  bool unserved() const { return unserved_; }
  // What has come, and how much of it there is.
  std::deque<std::string>& messages() { return messages_; }

  // --- for the connection ---
  int32_t id = 0;
  Outgoing out;
  bool sent = false;      // its head was
  bool deferred = false;  // it has nothing to send
  // Who waits for it: one of the two, or none if it was cancelled.
  Connection::Done done = nullptr;
  Http2Stream* stream = nullptr;
  bool heard = false;     // it is among those that are to be told something
  size_t unconsumed = 0;  // bytes for which no window was given back

 private:
  Status StatusOfHttp() const;

  rpc::MessageReader reader_;
  std::vector<std::string> complete_;  // reused
  std::deque<std::string> messages_;
  int http_status_ = 0;
  bool is_grpc_ = false;
  int grpc_status_ = -1;  // none yet
  std::string grpc_message_;
  Status wrong_;  // with what came
  Status status_;
  bool answered_ = false;
  bool unserved_ = false;
};

// A status' message as it was before it became a header: %XX are bytes.
std::string PercentDecoded(std::string_view text);

}  // namespace strata::client

#endif  // STRATA_CLIENT_HTTP2_CALL_H_
