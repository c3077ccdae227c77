#include "rpc/peer/stream_reader.h"

#include <algorithm>
#include <utility>

#include "base/format.h"

namespace strata::rpc::peer {
namespace {

using std::chrono::milliseconds;

// The backoff before redialing a stream. It starts as in etcd, and stays short
// enough not to delay a member that returns.
constexpr Duration kFirstBackOff = milliseconds(20);
constexpr Duration kMaxBackOff = milliseconds(500);
constexpr size_t kMaxRefusalBytes = 1024;
// A restart is shorter, and so is a new member's wait for its peers to know it.
constexpr Duration kLastingFailure = std::chrono::seconds(30);
constexpr int kUnknownSender = 404;
constexpr int kGone = 410;
constexpr int kTryLater = 503;

// etcd's protocol has only these texts.
Mismatch MismatchIn(std::string_view refusal) {
  if (refusal.starts_with("cluster ID mismatch")) return Mismatch::kCluster;
  return refusal.starts_with("incompatible version") ? Mismatch::kVersion
                                                     : Mismatch::kNone;
}

}  // namespace

class StreamReader::Stream : public FetchHandler {
 public:
  explicit Stream(std::shared_ptr<StreamReader> reader)
      : reader_(std::move(reader)) {}

  bool OnHead(const HttpResponse& head) override {
    return reader_->Begin(head);
  }
  bool OnBody(std::string_view bytes) override { return reader_->Read(bytes); }
  void OnDone(const Status& status) override { reader_->Ended(status); }

 private:
  const std::shared_ptr<StreamReader> reader_;
};

void StreamReader::Dial() {
  if (stopped_) return;
  ++dials_;
  verdict_ = Status::Ok();
  status_ = 0;
  refusal_.clear();
  decoder_ = options_.make_decoder();
  FetchRequest request;
  request.url = url_ = options_.urls->Pick();
  request.path = options_.path;
  request.headers = options_.headers();
  request.own_connection = true;
  fetch_ = options_.client->Start(std::move(request),
                                  std::make_shared<Stream>(shared_from_this()));
}

bool StreamReader::Begin(const HttpResponse& head) {
  if (stopped_) return false;
  status_ = head.status;
  verdict_ = options_.greeter->Dialed(options_.member, head);
  if (!verdict_.ok()) return false;
  if (status_ != 200) return true;  // its text follows
  for (const auto& [name, value] : head.headers) {
    if (name == "X-Server-Version") options_.release(value);
  }
  working_ = true;
  was_working_ = true;
  was_there_ = true;
  mismatch_ = Mismatch::kNone;
  reads_zstd_ = std::ranges::any_of(head.headers, [](const auto& header) {
    return header.first == "X-Strata-Accept" && header.second == "zstd";
  });
  failing_since_.reset();
  last_logged_ = {};
  options_.logger->Info("established TCP streaming connection with remote peer",
                        {{"stream-reader-type", options_.kind},
                         {"local-member-id", options_.local},
                         {"remote-peer-id", options_.peer}});
  return true;
}

bool StreamReader::Read(std::string_view bytes) {
  if (stopped_) return false;
  if (status_ != 200) {
    refusal_.append(bytes.substr(0, kMaxRefusalBytes - refusal_.size()));
    return refusal_.size() < kMaxRefusalBytes;
  }
  if (options_.greeter->Refuses(options_.member)) return false;
  options_.received(bytes.size());
  std::vector<raft::Message> messages;
  const Status status = decoder_->Decode(bytes, &messages);
  if (!messages.empty()) options_.receive(std::move(messages));
  if (!status.ok()) {
    options_.not_understood();
    Log(LogLevel::kWarn, "failed to decode Raft message", status.ToString());
  }
  return status.ok();
}

void StreamReader::Log(LogLevel level, std::string_view message,
                       const std::string& error) {
  const std::pair line(level, error);
  if (line == std::exchange(last_logged_, line) ||
      !options_.logger->Enabled(level)) {
    return;
  }
  options_.logger->Log(level, message,
                       {{"stream-reader-type", options_.kind},
                        {"local-member-id", options_.local},
                        {"remote-peer-id", options_.peer},
                        {"remote-peer-url", url_},
                        {"error", error}});
}

// Scripts wait for these lines, so those that etcd has use its text.
void StreamReader::LogEnd(const Status& status) {
  // The handshake logs a mismatch at both ends, and at a limited rate.
  if (!verdict_.ok()) return;
  // A peer defers the first calls of a process, until it has dialed back.
  if (status_ == kTryLater && back_off_ < kMaxBackOff) return;
  const Time now = options_.client->Now();
  if (!failing_since_) failing_since_ = now;
  // A peer that stops may close a connection as a TLS mismatch would.
  mismatches_ = status.reason() == Reason::kTlsMismatch ? mismatches_ + 1 : 0;
  const bool mismatch = mismatches_ > 2;
  const bool may_pass = (status_ == 0 && !mismatch) || status_ == 200 ||
                        status_ == kUnknownSender || status_ == kTryLater;
  const LogLevel level = may_pass && now - *failing_since_ < kLastingFailure
                             ? LogLevel::kInfo
                             : LogLevel::kWarn;
  if (status_ == 0) {
    return Log(level, "failed to connect to remote peer", status.message());
  }
  if (status_ == 200) {
    return Log(level, "lost TCP streaming connection with remote peer",
               status.ok() ? "EOF" : status.message());
  }
  while (refusal_.ends_with('\n')) refusal_.pop_back();
  std::string message = "request sent was ignored by remote peer";
  if (refusal_ == "cluster ID mismatch")
    message += Format(" due to {}", refusal_);
  if (refusal_ == "incompatible version") {
    message += " due to server version incompatibility";
  }
  Log(level, message,
      refusal_.empty() ? Format("HTTP status {}", status_) : refusal_);
}

// A member that was up and now refuses connections at all addresses has exited.
void StreamReader::NoticeRefusal(const Status& status) {
  if (status_ != 0) refused_ = 0;
  if (status_ != 0 || !was_there_ || status.code() != Code::kNotFound) return;
  if (++refused_ < options_.urls->All().size()) return;
  was_there_ = false;
  options_.gone();
}

void StreamReader::Ended(const Status& status) {
  working_ = false;
  fetch_ = nullptr;
  if (stopped_) return;
  NoticeRefusal(status);
  mismatch_ = MismatchIn(refusal_);
  options_.urls->Failed(url_);
  if (status_ == kGone && verdict_.ok()) options_.removed();
  LogEnd(status);
  back_off_ = std::exchange(was_working_, false)
                  ? kFirstBackOff
                  : std::clamp(2 * back_off_, kFirstBackOff, kMaxBackOff);
  options_.client->After(back_off_,
                         [self = shared_from_this(), dials = dials_] {
                           if (self->dials_ == dials) self->Dial();
                         });
}

void StreamReader::Stop() {
  stopped_ = true;
  working_ = false;
  if (const auto fetch = std::exchange(fetch_, nullptr)) fetch->Cancel();
}

}  // namespace strata::rpc::peer
