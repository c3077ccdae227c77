#include "rpc/api/stream.h"

#include <cstdint>

#include "base/bytes.h"
#include "base/check.h"

namespace strata::rpc {
namespace {

class RefusedCall : public StreamHandler {
 public:
  bool OnMessage(std::string_view) override { return false; }
  void OnWritable() override {}
  void OnReadsDone() override {}
  void OnDone() override {}
};

}  // namespace

std::string StreamMessage::Flatten() const {
  std::string bytes;
  bytes.reserve(size_);
  for (const Piece& piece : pieces_) bytes += piece.bytes();
  return bytes;
}

std::string* StreamBatch::Begin() {
  begin_ = bytes_.size();
  bytes_.append(kHeadBytes, '\0');
  return &bytes_;
}

void StreamBatch::End() {
  const size_t size = bytes_.size() - begin_ - kHeadBytes;
  CHECK(size <= UINT32_MAX);
  StoreBig32(&bytes_[begin_ + 1], static_cast<uint32_t>(size));
  ++messages_;
}

std::vector<StreamMessage> StreamBatch::Split() const {
  std::vector<StreamMessage> messages;
  messages.reserve(messages_);
  for (size_t at = 0; at < bytes_.size();) {
    const size_t size = LoadBig32(&bytes_[at + 1]);
    messages.emplace_back(bytes_.substr(at + kHeadBytes, size));
    at += kHeadBytes + size;
  }
  return messages;
}

std::shared_ptr<StreamHandler> RefuseCall(const Status& refusal,
                                          StreamSink* sink) {
  sink->Finish(refusal);
  return std::make_shared<RefusedCall>();
}

}  // namespace strata::rpc
