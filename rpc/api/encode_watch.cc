#include "rpc/api/encode_watch.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/wire.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/history_call.h"

namespace strata::rpc {
namespace {

using Proto = etcdserverpb::WatchResponse;
using EventPtr = std::shared_ptr<const engine::WatchEvent>;

// Larger pieces of an event are referenced, not copied.
constexpr size_t kCopiedBytes = 1024;
// The usual size of a response without its events.
constexpr size_t kFrontBytes = 64;
// Responses up to this size are copied into a batch.
constexpr size_t kSmallBytes = 4096;

// Responses above this size are sent in parts. A usual full one stays below it
// with its previous values, which the hub does not count.
constexpr size_t kLargeBytes = 3 * limits::kWatchResponseBytes;
constexpr size_t kFragmentMarkBytes = 2;

size_t EventSize(const engine::WatchEvent& event,
                 const engine::WatchResponse& form) {
  size_t size = event.encoded().size();
  if (form.stamps) size += EventStampSize(event.stamp());
  if (form.prev_kv && !event.prev_kv().empty()) {
    size += wire::BytesSize(event.prev_kv().size());
  }
  return size;
}

void AppendId(WatchId id, std::string* out) {
  wire::AppendNonZero(out, Proto::kWatchIdFieldNumber, id.value());
}

// Appends whether the watcher was created or cancelled, and why.
void AppendFate(const engine::WatchResponse& response, std::string* out) {
  wire::AppendNonZero(out, Proto::kCreatedFieldNumber,
                      response.created ? 1 : 0);
  wire::AppendNonZero(out, Proto::kCanceledFieldNumber,
                      response.canceled ? 1 : 0);
  wire::AppendNonZero(out, Proto::kCompactRevisionFieldNumber,
                      response.compact_revision.value());
  if (!response.cancel_reason.empty()) {
    wire::AppendBytes(out, Proto::kCancelReasonFieldNumber,
                      response.cancel_reason);
  }
}

// Encodes all but the events and the fragment flag.
std::string EncodeFront(const ResponseHeader& header,
                        const engine::WatchResponse& response) {
  std::string out;
  out.reserve(kFrontBytes);
  AppendHeader(header, &out);
  AppendId(response.id, &out);
  AppendFate(response, &out);
  return out;
}

void AppendEvent(const engine::WatchEvent& event,
                 const engine::WatchResponse& form, std::string* out) {
  wire::AppendLength(out, Proto::kEventsFieldNumber, EventSize(event, form));
  out->append(event.encoded());
  if (form.stamps) AppendEventStamp(event.stamp(), out);
  if (!form.prev_kv || event.prev_kv().empty()) return;
  wire::AppendLength(out, mvccpb::Event::kPrevKvFieldNumber,
                     event.prev_kv().size());
  out->append(event.prev_kv());
}

// Gathers a message: small pieces are copied together, large ones referred to.
class Builder {
 public:
  explicit Builder(std::string front) : bytes_(std::move(front)) {}

  void Add(const EventPtr& event, const engine::WatchResponse& form) {
    wire::AppendLength(&bytes_, Proto::kEventsFieldNumber,
                       EventSize(*event, form));
    Append(event->encoded(), event);
    if (form.stamps) AppendEventStamp(event->stamp(), &bytes_);
    if (!form.prev_kv || event->prev_kv().empty()) return;
    wire::AppendLength(&bytes_, mvccpb::Event::kPrevKvFieldNumber,
                       event->prev_kv().size());
    Append(event->prev_kv(), event);
  }

  StreamMessage Finish() {
    if (!bytes_.empty()) message_.Append(std::move(bytes_));
    return std::move(message_);
  }

 private:
  void Append(std::string_view bytes, const EventPtr& event) {
    if (bytes.size() <= kCopiedBytes) {
      bytes_.append(bytes);
      return;
    }
    message_.Append(std::exchange(bytes_, {}));
    message_.AppendShared(bytes, event);
  }

  std::string bytes_;
  StreamMessage message_;
};

}  // namespace

bool WatchBatch::Add(const engine::SharedResponse& shared, uint64_t max_bytes) {
  const engine::WatchResponse& response = shared.response;
  if (!response.runs.empty()) return false;
  size_t size = kFrontBytes;
  for (const EventPtr& event : response.events) {
    size += wire::BytesSize(EventSize(*event, response));
  }
  if (size > kSmallBytes || size >= max_bytes) return false;
  std::string* const out = batch_.Begin();
  if (batch_.empty()) {
    out->reserve(std::min((responses_ + shared.also_for.size()) * size,
                          limits::kWatchResponseBytes));
  }
  header_.revision = response.revision;
  const size_t header_at = out->size();
  AppendHeader(header_, out);
  const size_t id_at = out->size();
  AppendId(response.id, out);
  const size_t id_end = out->size();
  AppendFate(response, out);
  for (const EventPtr& event : response.events) {
    AppendEvent(*event, response, out);
  }
  const size_t end = out->size();
  batch_.End();
  for (const WatchId id : shared.also_for) {
    batch_.Begin();
    out->append(*out, header_at, id_at - header_at);
    AppendId(id, out);
    out->append(*out, id_end, end - id_end);
    batch_.End();
  }
  return true;
}

WatchEncoder::WatchEncoder(const ResponseHeader& header,
                           const engine::WatchResponse& response,
                           uint64_t max_bytes, size_t part_bytes)
    : response_(response),
      max_bytes_(max_bytes),
      part_bytes_(part_bytes),
      front_(EncodeFront(header, response)) {
  if (!response.events.empty()) runs_.emplace_back(response.events);
  for (const engine::EventRun& run : response.runs) {
    runs_.emplace_back(run.list->data() + run.begin, run.end - run.begin);
  }
}

void WatchEncoder::Advance(Position* at) const {
  if (++at->event == runs_[at->run].size()) *at = {.run = at->run + 1};
}

WatchEncoder::Position WatchEncoder::Measure(uint64_t limit,
                                             size_t* bytes) const {
  Position at = next_;
  for (; at.run < runs_.size(); Advance(&at)) {
    const size_t size = wire::BytesSize(EventSize(*At(at), response_));
    if (at != next_ && *bytes + size >= limit) break;
    *bytes += size;
  }
  return at;
}

std::string WatchEncoder::BeginMessage() {
  const auto measure = [this](uint64_t limit) {
    message_bytes_ = front_.size();
    message_end_ = Measure(limit, &message_bytes_);
    return message_end_.run == runs_.size();
  };
  // gRPC cannot frame more than 4 GiB, so such a response is always split.
  const uint64_t limit = response_.fragment ? max_bytes_ : UINT32_MAX;
  if (!std::exchange(begun_, true) && measure(limit)) return front_;
  // As in etcd, a fragment takes one event, and then more while the message,
  // including the fragment flag, stays below the limit.
  if (measure(limit - kFragmentMarkBytes)) return front_;
  std::string start = front_;
  wire::AppendUint(&start, Proto::kFragmentFieldNumber, 1);
  message_bytes_ += kFragmentMarkBytes;
  return start;
}

StreamMessage WatchEncoder::Next() {
  const bool first = next_ == message_end_;
  std::string start = first ? BeginMessage() : std::string();
  // Allocation is the main cost of a response of small events.
  if (!runs_.empty() && EventSize(*At(next_), response_) <= kCopiedBytes) {
    start.reserve(std::min({message_bytes_, part_bytes_, kLargeBytes}) +
                  kCopiedBytes);
  }
  Builder builder(std::move(start));
  for (size_t bytes = 0; next_ != message_end_ && bytes < part_bytes_;
       Advance(&next_)) {
    builder.Add(At(next_), response_);
    bytes += EventSize(*At(next_), response_);
  }
  StreamMessage message = builder.Finish();
  const bool last = next_ == message_end_;
  if (!first || !last) {
    message.set_part(
        {.first = first, .last = last, .whole_bytes = message_bytes_});
  }
  return message;
}

bool IsLargeWatchResponse(const engine::WatchResponse& response) {
  if (response.events.size() < 2) return !response.runs.empty();
  size_t bytes = 0;
  for (const EventPtr& event : response.events) {
    bytes += EventSize(*event, response);
  }
  return bytes > kLargeBytes;
}

std::vector<StreamMessage> EncodeWatchResponse(
    ResponseHeader header, const engine::WatchResponse& response,
    uint64_t max_bytes) {
  std::vector<StreamMessage> messages;
  WatchEncoder encoder(header, response, max_bytes, /*part_bytes=*/SIZE_MAX);
  while (!encoder.done()) messages.push_back(encoder.Next());
  return messages;
}

}  // namespace strata::rpc
