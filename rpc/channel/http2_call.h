#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "rpc/channel/connection.h"
#include "rpc/grpc/message_reader.h"

namespace strata::client {

class Http2Stream;

// A queue of outgoing messages, each with gRPC's length prefix. Not
// thread-safe.
class Outgoing {
 public:
  // `message` is borrowed until it is taken or cleared.
  void PushBorrowed(std::string_view message);
  void Push(std::string message);
  // Marks the end of the messages.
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
  size_t offset_ = 0;  // in it, including the prefix
  size_t bytes_ = 0;
  bool ended_ = false;
};

// One gRPC call, which is an HTTP/2 stream. The connection reads its results
// and notifies the caller.
class Http2Call {
 public:
  explicit Http2Call(uint64_t max_message_bytes)
      : reader_(max_message_bytes, /*gzip=*/false, /*reserved_bytes=*/4 << 20) {
  }

  // --- input ---
  void Header(std::string_view name, std::string_view value);
  void Data(std::string_view bytes);
  // The HTTP/2 stream was closed with `error_code`.
  void Closed(uint32_t error_code);
  // The connection failed.
  void Broken(const Status& why);
  // Fails the call because its headers cannot be sent on any connection.
  void Unsendable();

  // The outcome. REQUIRES: Closed, Broken or Unsendable was called
  const Status& status() const { return status_; }
  bool answered() const { return answered_; }
  bool unserved() const { return unserved_; }
  // The messages received and not yet consumed.
  std::deque<std::string>& messages() { return messages_; }

  // --- for the connection ---
  int32_t id = 0;
  Outgoing out;
  bool sent = false;      // its headers were sent
  bool deferred = false;  // it has nothing to send
  // The receiver: one of these two, or neither if the call was canceled.
  Connection::Done done = nullptr;
  Http2Stream* stream = nullptr;
  bool heard = false;     // queued for a notification
  size_t unconsumed = 0;  // bytes not yet returned to the window

 private:
  Status StatusOfHttp() const;

  rpc::MessageReader reader_;
  std::vector<std::string> complete_;  // reused
  std::deque<std::string> messages_;
  int http_status_ = 0;
  bool is_grpc_ = false;
  int grpc_status_ = -1;  // none yet
  std::string grpc_message_;
  Status wrong_;  // an error in the received data
  Status status_;
  bool answered_ = false;
  bool unserved_ = false;
};

}  // namespace strata::client
