#include "rpc/net/relay.h"

#include <utility>

namespace strata::rpc {
namespace {

// Pieces moved before other work on the thread gets a turn.
constexpr int kPiecesAtOnce = 4;

}  // namespace

Relay::Relay(IoThread* thread, std::unique_ptr<ByteStream> a,
             std::unique_ptr<ByteStream> b, std::function<void()> done)
    : thread_(thread),
      a_(std::move(a)),
      b_(std::move(b)),
      done_(std::move(done)),
      there_{.from = a_.get(), .to = b_.get()},
      back_{.from = b_.get(), .to = a_.get()} {}

void Relay::Start() {
  if (Move(&back_)) Move(&there_);
}

bool Relay::Move(Way* way) {
  if (!way->waiting.empty()) {
    const std::string bytes = std::exchange(way->waiting, {});
    if (!Write(way, bytes)) return false;
  }
  for (int i = 0; i < kPiecesAtOnce && way->waiting.empty(); ++i) {
    char* const scratch = thread_->scratch();
    const ByteStream::Result got =
        way->from->Read(scratch, IoThread::kScratchBytes);
    if (got.outcome == ByteStream::Outcome::kWait) break;
    if (got.outcome == ByteStream::Outcome::kEnd) {
      way->ended = true;
      way->to->EndWrite();
    }
    if (got.outcome == ByteStream::Outcome::kFailed ||
        (there_.ended && back_.ended)) {
      Done();
      return false;
    }
    if (way->ended) return true;
    if (!Write(way, {scratch, got.bytes})) return false;
  }
  Continue(way);
  return true;
}

bool Relay::Write(Way* way, std::string_view bytes) {
  while (!bytes.empty()) {
    const ByteStream::Result sent = way->to->Write(bytes);
    if (sent.outcome == ByteStream::Outcome::kWait) break;
    if (sent.outcome != ByteStream::Outcome::kDone) {
      Done();
      return false;
    }
    bytes.remove_prefix(sent.bytes);
  }
  way->waiting = std::string(bytes);
  return true;
}

void Relay::Continue(Way* way) {
  // The relay owns the streams, so neither calls back after its destruction.
  if (way->waiting.empty()) {
    way->from->AwaitRead([this, way] { Move(way); });
  } else {
    way->to->AwaitWrite([this, way] { Move(way); });
  }
}

void Relay::Done() {
  const auto done = done_;  // a copy: the call may destroy the relay
  done();
}

}  // namespace strata::rpc
