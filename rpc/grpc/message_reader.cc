#include "rpc/grpc/message_reader.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "rpc/http/gzip.h"

namespace strata::rpc {
namespace {

Status TooLargeError(uint64_t size, uint64_t max) {
  return ResourceExhaustedError(Format(
      "grpc: received message after decompression larger than max ({} vs. {})",
      size, max));
}

}  // namespace

uint64_t MessageReader::length() const {
  uint64_t length = 0;
  for (size_t i = 1; i < kMessageHeadBytes; ++i) {
    length = length << 8 | static_cast<uint8_t>(head_[i]);
  }
  return length;
}

Status MessageReader::CheckHead() const {
  if (length() > max_message_bytes_) {
    return ResourceExhaustedError(
        Format("grpc: received message larger than max ({} vs. {})", length(),
               max_message_bytes_));
  }
  if (head_[0] == 0) return Status::Ok();
  if (head_[0] != 1) {
    return InternalError(Format("grpc: received unexpected payload format {}",
                                static_cast<uint8_t>(head_[0])));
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
    return InternalError(
        Format("grpc: failed to decompress the received message: {}",
               whole.status().message()));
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
    if (head_bytes_ < kMessageHeadBytes) {
      const size_t taken = bytes.copy(head_.data() + head_bytes_,
                                      kMessageHeadBytes - head_bytes_);
      bytes.remove_prefix(taken);
      head_bytes_ += taken;
      if (head_bytes_ < kMessageHeadBytes) break;
      RETURN_IF_ERROR(CheckHead());
      partial_.reserve(std::min<uint64_t>(length(), reserved_bytes_));
    }
    const size_t taken = std::min(bytes.size(), length() - partial_.size());
    partial_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    if (partial_.size() < length()) break;
    head_bytes_ = 0;
    const bool compressed = head_[0] != 0;
    if (compressed) RETURN_IF_ERROR(Decompress(&partial_));
    messages->push_back(std::exchange(partial_, {}));
  }
  return Status::Ok();
}

}  // namespace strata::rpc
