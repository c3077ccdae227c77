#ifndef STRATA_RPC_GRPC_OUT_QUEUE_H_
#define STRATA_RPC_GRPC_OUT_QUEUE_H_

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "rpc/api/stream.h"
#include "rpc/grpc/message_reader.h"

namespace strata {

// What is in front of each message of a call.
enum class Framing {
  kGrpc,            // gRPC's head
  kGrpcCompressed,  // the same, of messages that are compressed
  kNone,            // nothing: they are pieces of a body
};

// The messages of a call that are to be sent, as a row of bytes: each with its
// head. What a message shares with others is let go as soon as it was taken.
// Not thread-safe.
class OutQueue {
 public:
  explicit OutQueue(Framing framing) : framing_(framing) {}

  // So many bytes a message is in the queue.
  size_t SizeOf(const StreamMessage& message) const {
    return message.size() +
           (framing_ == Framing::kNone ? 0 : kMessageHeadBytes);
  }
  void Push(StreamMessage message);
  // REQUIRES: framing() is kGrpc
  void PushAll(StreamBatch batch);
  // Adds the next `count` bytes to `to`. REQUIRES: count <= bytes()
  void Take(size_t count, std::string* to);
  void Clear();

  // With heads; of messages, also those of which a part was taken.
  size_t bytes() const { return bytes_; }
  size_t messages() const { return count_; }
  Framing framing() const { return framing_; }

 private:
  // Some messages, of which only a single one still gets its head.
  struct Entry {
    StreamMessage message;
    size_t messages = 1;
    bool has_heads = false;
  };

  std::string HeadOf(const Entry& entry) const;
  void Push(Entry entry);
  // Of the first entry, from where it was taken to.
  std::string_view Front() const;
  void Advance(size_t count);

  const Framing framing_;
  // Most calls have one entry, for which a deque would take 600 bytes.
  std::list<Entry> entries_;
  size_t count_ = 0;
  size_t bytes_ = 0;
  // Where in the first entry: its head, which is made when it comes to the
  // front, then its pieces.
  std::string head_;
  size_t piece_ = 0;   // 0: in the head; i: in piece i - 1
  size_t offset_ = 0;  // there
};

}  // namespace strata

#endif  // STRATA_RPC_GRPC_OUT_QUEUE_H_
