#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "rpc/api/stream.h"
#include "rpc/grpc/message_reader.h"

namespace strata::rpc {

// The prefix of each message of a call.
enum class Framing {
  kGrpc,            // gRPC's length prefix
  kGrpcCompressed,  // the same, with the compressed flag set
  kNone,            // nothing: they are pieces of a body
};

// A call's outgoing messages as a sequence of bytes, each message with its
// prefix. A shared piece of a message is released as soon as it has been taken.
// Not thread-safe.
class OutQueue {
 public:
  explicit OutQueue(Framing framing) : framing_(framing) {}

  // Bytes that `message` occupies in the queue.
  size_t SizeOf(const StreamMessage& message) const {
    return message.size() + (NeedsHead(message) ? kMessageHeadBytes : 0);
  }
  void Push(StreamMessage message);
  // REQUIRES: framing() is kGrpc
  void PushAll(StreamBatch batch);
  // Adds the next `count` bytes to `to`. REQUIRES: count <= bytes()
  void Take(size_t count, std::string* to);
  void Clear();

  // bytes() includes the prefixes; messages() includes partly taken messages.
  size_t bytes() const { return bytes_; }
  size_t messages() const { return count_; }
  Framing framing() const { return framing_; }

 private:
  // One message that still needs its prefix, or a batch that has its prefixes.
  struct Entry {
    StreamMessage message;
    size_t messages = 1;
    bool has_heads = false;
  };

  bool NeedsHead(const StreamMessage& message) const {
    return framing_ != Framing::kNone &&
           (!message.part() || message.part()->first);
  }
  std::string HeadOf(const Entry& entry) const;
  void Push(Entry entry);
  // The untaken rest of the first entry's current prefix or piece.
  std::string_view Front() const;
  void Advance(size_t count);

  const Framing framing_;
  // Most calls have one entry, for which a deque would take 600 bytes.
  std::list<Entry> entries_;
  size_t count_ = 0;
  size_t bytes_ = 0;
  // The read position in the first entry. Its prefix, built when the entry
  // reaches the front, comes before its pieces.
  std::string head_;
  size_t piece_ = 0;   // 0: in the prefix; i: in piece i - 1
  size_t offset_ = 0;  // within that prefix or piece
};

}  // namespace strata::rpc
