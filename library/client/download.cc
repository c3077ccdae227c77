#include "library/client/download.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/mutex.h"
#include "rpc/channel/codec.h"
#include "snapshot/db_snapshot.h"

namespace strata::client {
namespace {

// Reading pauses while this many bytes are waiting for the caller.
constexpr size_t kWaitingBytesMax = 2 << 20;

// Passes messages from the stream to the calling thread.
class Queue : public StreamReader {
 public:
  bool OnMessage(std::string_view bytes) override {
    const MutexLock lock(&mutex_);
    if (end_.has_value()) return false;  // it has timed out
    messages_.emplace_back(bytes);
    bytes_ += bytes.size();
    changed_.Notify();
    paused_ = bytes_ >= kWaitingBytesMax;
    return !paused_;
  }
  void OnEnd(const Status& status) override {
    const MutexLock lock(&mutex_);
    if (!end_.has_value()) end_ = status;
    changed_.Notify();
  }

  // Returns the next message or the final status. Sets `*more` if the caller
  // should resume the stream.
  StatusOr<std::optional<std::string>> Next(bool* more) {
    const MutexLock lock(&mutex_);
    while (messages_.empty() && !end_.has_value())
      FaultDomain::Wait(&changed_, &mutex_);
    *more = false;
    if (messages_.empty()) {
      if (!end_->ok()) return *end_;
      return std::optional<std::string>();
    }
    std::optional<std::string> message = std::move(messages_.front());
    messages_.pop_front();
    bytes_ -= message->size();
    *more = bytes_ <= kWaitingBytesMax / 2 && std::exchange(paused_, false);
    return message;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::deque<std::string> messages_ GUARDED_BY(mutex_);
  size_t bytes_ GUARDED_BY(mutex_) = 0;
  bool paused_ GUARDED_BY(mutex_) = false;
  std::optional<Status> end_ GUARDED_BY(mutex_);
};

// Forwards all but the last 32 bytes, which must be the SHA-256 of the rest.
class Checked {
 public:
  explicit Checked(const std::function<Status(const DownloadPiece&)>& take)
      : take_(take) {}

  Status Add(DownloadPiece piece) {
    held_.append(piece.bytes);
    if (held_.size() <= snapshot::kSha256Bytes) return Status::Ok();
    const std::string sum = held_.substr(held_.size() - snapshot::kSha256Bytes);
    held_.resize(held_.size() - snapshot::kSha256Bytes);
    sha256_.Update(held_);
    piece.bytes = held_;
    RETURN_IF_ERROR(take_(piece));
    held_ = sum;
    return Status::Ok();
  }
  Status Finish() {
    if (held_ == sha256_.Finish()) return Status::Ok();
    return DataLossError(
        "the downloaded snapshot is damaged: its SHA-256 does not match");
  }

 private:
  const std::function<Status(const DownloadPiece&)>& take_;
  snapshot::Sha256 sha256_;
  std::string held_;
};

}  // namespace

Status ReadStream(Channel* channel, std::string_view method,
                  std::string request, const CallSettings& settings,
                  Duration limit,
                  const std::function<Status(std::string_view)>& take) {
  Loop* const loop = channel->loop();
  if (loop->InLoop()) return CallbackWaitsError();
  const auto queue = std::make_shared<Queue>();
  const auto stream = channel->Open(method, settings, queue);
  stream->Write(std::move(request));
  stream->EndWrites();
  if (limit > Duration::zero()) {
    // Starts after the channel's own timer, whose error names the endpoints.
    loop->Post([loop, limit, weak = std::weak_ptr(queue)] {
      loop->After(limit, [weak] {
        const auto late = weak.lock();
        if (late == nullptr) return;
        late->OnEnd(Status(Code::kDeadlineExceeded,
                           "timed out before the response was complete"));
      });
    });
  }
  for (;;) {
    bool more = false;
    ASSIGN_OR_RETURN(const std::optional<std::string> message,
                     queue->Next(&more));
    if (!message.has_value()) return Status::Ok();
    if (more) stream->ReadMore();
    RETURN_IF_ERROR(take(*message));
  }
}

Status DownloadSnapshot(
    Channel* channel, const CallSettings& settings, Duration limit,
    const std::function<Status(const DownloadPiece&)>& take) {
  Checked checked(take);
  RETURN_IF_ERROR(ReadStream(
      channel, "/etcdserverpb.Maintenance/Snapshot", "", settings, limit,
      [&checked](std::string_view message) {
        return checked.Add(
            {.bytes = BytesIn(message, 3),
             .remaining_bytes = static_cast<uint64_t>(NumberIn(message, 2)),
             .version = BytesIn(message, 4)});
      }));
  return checked.Finish();
}

}  // namespace strata::client
