#include "rpc/grpc/out_queue.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"

namespace strata::rpc {

std::string OutQueue::HeadOf(const Entry& entry) const {
  if (!NeedsHead(entry.message) || entry.has_heads) return {};
  const auto& part = entry.message.part();
  const size_t size = part ? part->whole_bytes : entry.message.size();
  std::string head(kMessageHeadBytes, '\0');
  head[0] = framing_ == Framing::kGrpcCompressed && !part ? 1 : 0;
  StoreBig32(&head[1], static_cast<uint32_t>(size));
  return head;
}

void OutQueue::Push(StreamMessage message) {
  CHECK(message.size() <= UINT32_MAX);
  bytes_ += SizeOf(message);
  Push({.message = std::move(message)});
}

void OutQueue::PushAll(StreamBatch batch) {
  static_assert(StreamBatch::kHeadBytes == kMessageHeadBytes);
  CHECK(framing_ == Framing::kGrpc);
  const size_t messages = batch.messages();
  StreamMessage all(batch.Take());
  bytes_ += all.size();
  Push({.message = std::move(all), .messages = messages, .has_heads = true});
}

void OutQueue::Push(Entry entry) {
  if (entries_.empty()) head_ = HeadOf(entry);
  count_ += entry.messages;
  entries_.push_back(std::move(entry));
}

std::string_view OutQueue::Front() const {
  const std::string_view whole =
      piece_ == 0 ? std::string_view(head_)
                  : entries_.front().message.pieces()[piece_ - 1].bytes();
  return whole.substr(offset_);
}

void OutQueue::Advance(size_t count) {
  bytes_ -= count;
  offset_ += count;
  while (Front().empty()) {
    offset_ = 0;
    if (piece_ > 0) entries_.front().message.pieces()[piece_ - 1] = {};
    if (piece_++ < entries_.front().message.pieces().size()) continue;
    piece_ = 0;
    count_ -= entries_.front().messages;
    entries_.pop_front();
    if (entries_.empty()) return;
    head_ = HeadOf(entries_.front());
  }
}

void OutQueue::Take(size_t count, std::string* to) {
  while (count > 0) {
    CHECK(!entries_.empty());
    const std::string_view bytes = Front().substr(0, count);
    to->append(bytes);
    count -= bytes.size();
    Advance(bytes.size());
  }
}

void OutQueue::Clear() {
  entries_.clear();
  count_ = 0;
  bytes_ = 0;
  piece_ = 0;
  offset_ = 0;
}

}  // namespace strata::rpc
