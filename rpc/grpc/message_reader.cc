#include "rpc/grpc/message_reader.h"

#include <algorithm>
#include <utility>

#include "rpc/http/gzip.h"

namespace strata::rpc {
namespace {

Status TooLargeError(uint64_t size, uint64_t max) {
  return ResourceExhaustedError(
      "grpc: received message after decompression larger than max (" +
      std::to_string(size) + " vs. " + std::to_string(max) + ")");
}

}  // namespace

uint64_t MessageReader::length() const {
  uint64_t length = 0;
  for (size_t i = 1; i < kMessageHeadBytes; ++i) {
    length = length << 8 | static_cast<uint8_t>(partial_[i]);
  }
  return length;
}

Status MessageReader::CheckHead() const {
  if (length() > max_message_bytes_) {
    return ResourceExhaustedError("grpc: received message larger than max (" +
                                  std::to_string(length()) + " vs. " +
                                  std::to_string(max_message_bytes_) + ")");
  }
  if (partial_[0] == 0) return Status::Ok();
  if (partial_[0] != 1) {
    return InternalError("grpc: received unexpected payload format " +
                         std::to_string(static_cast<uint8_t>(partial_[0])));
  }
  if (gzip_) return Status::Ok();
  return InternalError(
      "grpc: compressed flag set with identity or empty encoding");
}

Status MessageReader::Decompress(std::string* message) {
  // Trust the size that the gzip trailer claims only to refuse a message early.
  const uint32_t claimed = GzipClaimedSize(*message);
  if (claimed > max_message_bytes_) {
    return TooLargeError(claimed, max_message_bytes_);
  }
  StatusOr<std::string> whole = GzipDecompress(*message, max_message_bytes_);
  if (!whole.ok()) {
    return InternalError("grpc: failed to decompress the received message: " +
                         whole.status().message());
  }
  if (whole->size() > max_message_bytes_) {
    return TooLargeError(whole->size(), max_message_bytes_);
  }
  grown_bytes_ += static_cast<int64_t>(whole->size()) -
                  static_cast<int64_t>(message->size());
  *message = std::move(*whole);
  return Status::Ok();
}

Status MessageReader::Add(std::string_view bytes,
                          std::vector<std::string>* messages) {
  grown_bytes_ = 0;
  while (!bytes.empty()) {
    const bool has_head = partial_.size() >= kMessageHeadBytes;
    const size_t wanted =
        has_head ? kMessageHeadBytes + length() : kMessageHeadBytes;
    const size_t taken = std::min(bytes.size(), wanted - partial_.size());
    partial_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    if (partial_.size() < wanted) break;
    if (!has_head) {
      RETURN_IF_ERROR(CheckHead());
      if (length() > 0) continue;
    }
    const bool compressed = partial_[0] != 0;
    partial_.erase(0, kMessageHeadBytes);
    if (compressed) RETURN_IF_ERROR(Decompress(&partial_));
    messages->push_back(std::exchange(partial_, {}));
  }
  return Status::Ok();
}

}  // namespace strata::rpc
