#include "rpc/api/watch_service.h"

#include <google/protobuf/unknown_field_set.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "node/limits/callers/watcher_meter.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/encode_watch.h"
#include "rpc/api/header.h"
#include "rpc/api/history_call.h"
#include "rpc/api/local_copy.h"
#include "rpc/api/unary.h"

namespace strata::rpc {
namespace {

using etcdserverpb::WatchCreateRequest;

// One step of the feeder encodes this much of a large response.
constexpr size_t kWatchPartBytes = 32 << 10;
// A stream that still has responses after this long lets others send theirs.
constexpr Duration kWatchTurn = std::chrono::milliseconds(1);

// The result refers to the strings of `create`.
WatchRequest FromProto(const WatchCreateRequest& create) {
  WatchRequest request{
      .range = {.key = create.key(), .end = create.range_end()},
      .start = Revision(create.start_revision()),
      .id = WatchId(create.watch_id()),
      .prev_kv = create.prev_kv(),
      .progress_notify = create.progress_notify(),
      .fragment = create.fragment()};
  for (const int filter : create.filters()) {
    request.no_put = request.no_put || filter == WatchCreateRequest::NOPUT;
    request.no_delete =
        request.no_delete || filter == WatchCreateRequest::NODELETE;
  }
  return request;
}

uint64_t ClientOf(const StreamSink& sink) {
  return std::hash<std::string_view>()(sink.credentials().caller);
}

bool WantsStamps(const WatchCreateRequest& create) {
  const auto& fields = create.GetReflection()->GetUnknownFields(create);
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == kWatchStampsField &&
        field.type() == google::protobuf::UnknownField::TYPE_VARINT) {
      return field.varint() == 1;
    }
  }
  return false;
}

}  // namespace

// Handles one stream. Takes responses from the hub when the sink is writable,
// on the hub's feeder or the transport's thread, whichever comes first. A large
// response is encoded only in steps on the feeder, a part at a time, so that it
// occupies neither a thread that serves requests nor much memory.
class WatchService::Handler : public StreamHandler,
                              public std::enable_shared_from_this<Handler> {
 public:
  static std::shared_ptr<Handler> New(WatchService* service,
                                      std::shared_ptr<StreamSink> sink) {
    auto handler = std::make_shared<Handler>(service, std::move(sink));
    const std::weak_ptr<Handler> weak = handler;
    auto stream = service->node_->watch_hub()->NewStream(
        [weak] {
          if (const auto self = weak.lock()) self->OnReady();
        },
        {.id = handler->sink_->outlet(),
         .flush =
             [weak] {
               // Needs no lock: the sink is thread-safe.
               if (const auto self = weak.lock()) self->sink_->Flush();
             },
         .client = handler->client_});
    const MutexLock lock(&handler->mutex_);
    handler->stream_ = std::move(stream);
    return handler;
  }

  Handler(WatchService* service, std::shared_ptr<StreamSink> sink)
      : service_(service), sink_(std::move(sink)), client_(ClientOf(*sink_)) {}

  bool OnMessage(std::string_view bytes) override {
    etcdserverpb::WatchRequest request;
    if (const Status parsed = ParseRequest(bytes, &request); !parsed.ok()) {
      sink_->Finish(parsed);
      return false;
    }
    if (const Status usable = CheckLocalCopy(*node()); !usable.ok()) {
      sink_->Finish(usable);
      return false;
    }
    const MutexLock lock(&mutex_);
    Handle(request, bytes);
    ReportWatchers();
    Send();
    sink_->Flush();
    paused_ = stream_->controls() >= limits::kWatchControls;
    return !paused_;
  }

  void OnWritable() override {
    OnReady();
    sink_->Flush();
  }

  // As in etcd, a client that has stopped sending still gets events.
  void OnReadsDone() override {}

  void OnDone() override {
    std::unique_ptr<engine::WatchStream> stream;
    const MutexLock lock(&mutex_);
    stream = std::move(stream_);
    if (meter_ != nullptr) meter_->SetWatchers(0);
    encoder_.reset();
    unsent_.clear();
  }

 private:
  // The node also wakes every stream when it loses its log.
  void OnReady() {
    MutexLock lock(&mutex_);
    if (stream_ == nullptr) return;
    if (const Status usable = CheckLocalCopy(*node()); !usable.ok()) {
      lock.Unlock();
      return sink_->Finish(usable);
    }
    Send();
    if (!paused_ || stream_->controls() >= limits::kWatchControls / 2) return;
    paused_ = false;
    sink_->ReadMore();
  }

  // This stream's turn on the feeder.
  void Step() {
    {
      const MutexLock lock(&mutex_);
      step_queued_ = false;
      if (stream_ == nullptr) return;
      if (IsSendingLarge()) SendPart();
    }
    OnWritable();
  }

  // Sends one part of the large response that is first in unsent_.
  void SendPart() REQUIRES(mutex_) {
    if (!encoder_.has_value()) {
      encoder_.emplace(HeaderOf(unsent_.front()), unsent_.front(), max_bytes(),
                       sink_->TakesParts() ? kWatchPartBytes : SIZE_MAX);
    }
    sink_->Write(encoder_->Next());
    if (encoder_->done()) {
      encoder_.reset();
      unsent_.pop_front();
    }
  }

  void ReportWatchers() REQUIRES(mutex_) {
    if (meter_ != nullptr) meter_->SetWatchers(stream_->watchers());
  }

  void Handle(const etcdserverpb::WatchRequest& request, std::string_view bytes)
      REQUIRES(mutex_) {
    if (meter_ != nullptr && !request.has_create_request())
      meter_->Count(bytes);
    switch (request.request_union_case()) {
      case etcdserverpb::WatchRequest::kCreateRequest:
        return Create(request.create_request(), bytes);
      case etcdserverpb::WatchRequest::kCancelRequest:
        return stream_->Cancel(WatchId(request.cancel_request().watch_id()));
      case etcdserverpb::WatchRequest::kProgressRequest:
        return stream_->RequestProgress();
      case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
        return;  // empty, or a request of a later release
    }
  }

  void Create(const WatchCreateRequest& create, std::string_view bytes)
      REQUIRES(mutex_) {
    const WatchRequest request = FromProto(create);
    Status allowed;
    // A negative start revision is refused before access is checked.
    if (request.start >= Revision(0)) {
      const auto access = node()->auth()->AccessOf(sink_->credentials());
      allowed = access.ok()
                    ? access->CheckRead(engine::WatchedRange(request.range))
                    : access.status();
      if (allowed.ok()) user_ = access->caller().user;
    }
    stamps_ = stamps_ || WantsStamps(create);
    if (meter_ != nullptr) allowed = meter_->Admit(bytes, allowed);
    if (!allowed.ok()) return stream_->Refuse(GrpcErrorText(allowed));
    stream_->Watch(request);
  }

  // If users or roles have changed, cancels the watchers of keys that the
  // client may no longer read, and returns their ids.
  std::vector<WatchId> CheckAgain() REQUIRES(mutex_) {
    const node::AuthStore& store = node()->auth()->store();
    const uint64_t changes = store.changes();
    if (std::exchange(checked_at_, changes) == changes) return {};
    node::Caller caller{.user = user_};
    if (user_.empty()) {  // no user was required when the watchers began
      auto known = node()->auth()->Identify(sink_->credentials());
      if (known.ok()) caller = *std::move(known);
    }
    // Check the user's current permissions, however old the token is.
    if (!caller.user.empty()) caller.revision = UINT64_MAX;
    const node::Access access = store.AccessOf(caller);
    return stream_->CancelFor([&access](const KeyRange& range) {
      const Status allowed = access.CheckRead(range);
      return allowed.ok() ? std::string() : GrpcErrorText(allowed);
    });
  }

  bool IsSendingLarge() const REQUIRES(mutex_) {
    return encoder_.has_value() ||
           (!unsent_.empty() && IsLargeWatchResponse(unsent_.front()));
  }

  // Sends for one turn, and leaves the rest to a Step.
  void Send() REQUIRES(mutex_) {
    const auto now = [this] { return node()->slow_log()->Now(); };
    const Time turn_end = now() + kWatchTurn;
    bool more = true;
    for (bool first = true;
         (more || !unsent_.empty()) && !step_queued_ && sink_->Writable();
         first = false) {
      if (IsSendingLarge() || (!first && now() >= turn_end)) {
        step_queued_ = true;
        node()->watch_hub()->QueueStep(
            [weak = weak_from_this()] {
              if (const auto self = weak.lock()) self->Step();
            },
            client_);
      } else if (unsent_.empty()) {
        more = TakeResponses();
      } else {
        for (StreamMessage& message : EncodeWatchResponse(
                 HeaderOf(unsent_.front()), unsent_.front(), max_bytes())) {
          sink_->Write(std::move(message));
        }
        unsent_.pop_front();
      }
    }
  }

  // Takes the next responses; returns false if no more are ready. Drops the
  // events of watchers that lost read permission meanwhile.
  bool NextAllowed(std::vector<engine::SharedResponse>* responses)
      REQUIRES(mutex_) {
    CheckAgain();
    const bool more = stream_->NextAll(responses);
    const std::vector<WatchId> ended = CheckAgain();
    if (ended.empty()) return more;
    engine::DropEvents(ended, responses);
    return true;  // the cancellations remain to be sent
  }

  // Writes small responses. Queues the first other one and all that follow in
  // unsent_. Returns false if no more responses are ready.
  bool TakeResponses() REQUIRES(mutex_) {
    responses_.clear();
    const bool more = NextAllowed(&responses_);
    if (responses_.empty()) return more;
    WatchBatch batch(CurrentHeader(node()), responses_.size());
    bool canceled = false;
    for (engine::SharedResponse& shared : responses_) {
      shared.response.stamps = stamps_;
      canceled = canceled || shared.response.canceled;
      if (unsent_.empty() && batch.Add(shared, max_bytes())) continue;
      const engine::WatchResponse& first =
          unsent_.emplace_back(std::move(shared.response));
      for (const WatchId id : shared.also_for) {
        unsent_.emplace_back(first).id = id;
      }
    }
    if (canceled) ReportWatchers();
    if (!batch.empty()) sink_->WriteAll(batch.Take());
    responses_.clear();
    return more;
  }

  ResponseHeader HeaderOf(const engine::WatchResponse& response) const {
    ResponseHeader header = CurrentHeader(node());
    header.revision = response.revision;
    return header;
  }

  uint64_t max_bytes() const {
    return service_->options_.max_request_bytes + limits::kGrpcOverheadBytes;
  }
  node::Node* node() const { return service_->node_; }

  WatchService* const service_;
  const std::shared_ptr<StreamSink> sink_;
  // Null: watchers are not counted. It lives as long as the sink.
  node::WatcherMeter* const meter_ = sink_->credentials().watchers;
  const uint64_t client_;  // takes turns with other clients

  Mutex mutex_;
  // Null once the call is over.
  std::unique_ptr<engine::WatchStream> stream_ GUARDED_BY(mutex_);
  std::string user_ GUARDED_BY(mutex_);         // empty: no user
  uint64_t checked_at_ GUARDED_BY(mutex_) = 0;  // auth's changes() last seen
  std::vector<engine::SharedResponse> responses_ GUARDED_BY(mutex_);  // reused
  // A response that is not small, and those after it.
  std::deque<engine::WatchResponse> unsent_ GUARDED_BY(mutex_);
  // Of the first of them, while it is sent in steps.
  std::optional<WatchEncoder> encoder_ GUARDED_BY(mutex_);
  bool step_queued_ GUARDED_BY(mutex_) = false;
  bool stamps_ GUARDED_BY(mutex_) = false;  // see rpc/api/history_call.h
  // Whether reading from the client is paused.
  bool paused_ GUARDED_BY(mutex_) = false;
};

StreamMethod WatchService::Watch() {
  return {"/etcdserverpb.Watch/Watch",
          [this](std::shared_ptr<StreamSink> sink) {
            return Handler::New(this, std::move(sink));
          }};
}

}  // namespace strata::rpc
