#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata::rpc {

// The size of the prefix of each gRPC message: a flag, 1 if it is compressed,
// and its length, big-endian. See Length-Prefixed-Message in "gRPC over HTTP2".
inline constexpr size_t kMessageHeadBytes = 5;

// Splits a call's input, which arrives in pieces of any size, into messages.
// Buffers at most one partial message, and stops decompressing at the message
// size limit. A value; for one thread.
class MessageReader {
 public:
  // `gzip`: the call's grpc-encoding is gzip, and its messages may be
  // compressed. Up to `reserved_bytes` of a message are allocated on the word
  // of its prefix, which saves copies. kept_bytes() does not count those, so a
  // server reserves none.
  MessageReader(uint64_t max_message_bytes, bool gzip,
                uint32_t reserved_bytes = 0)
      : max_message_bytes_(max_message_bytes),
        gzip_(gzip),
        reserved_bytes_(reserved_bytes) {}

  // Adds the messages that `bytes` completes to `messages`. An error has a Go
  // server's text and ends the call; do not call Add after it.
  Status Add(std::string_view bytes, std::vector<std::string>* messages);

  // Bytes buffered for an incomplete message.
  size_t kept_bytes() const { return head_bytes_ + partial_.size(); }
  // Bytes by which decompression grew the messages of the last Add.
  int64_t grown_bytes() const { return grown_bytes_; }

 private:
  // Called once the message's prefix is complete.
  Status CheckHead() const;
  // `message` is complete and has no prefix.
  Status Decompress(std::string* message);
  uint64_t length() const;

  const uint64_t max_message_bytes_;
  const bool gzip_;
  const uint32_t reserved_bytes_;
  int64_t grown_bytes_ = 0;
  // The incomplete message.
  std::array<char, kMessageHeadBytes> head_ = {};
  size_t head_bytes_ = 0;
  std::string partial_;
};

}  // namespace strata::rpc
