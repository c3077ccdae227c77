#include "rpc/gateway/stream_exchange.h"

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "rpc/gateway/codes.h"
#include "rpc/gateway/json_value.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

std::vector<HttpRequest::Header> JsonHeaders() {
  return {{"Content-Type", "application/json"},
          {"Grpc-Metadata-Content-Type", "application/grpc"}};
}

// The pending events of an exchange, which any thread may add.
struct Happened {
  std::string body = {};
  bool body_end = false;
  bool writable = false;
  bool read_more = false;
  bool entered = false;
  bool done = false;

  bool any() const {
    return !body.empty() || body_end || writable || read_more || entered ||
           done;
  }
};

class StreamExchange;

// The response side. A handler writes from one thread at a time.
class LineSink : public StreamSink {
 public:
  LineSink(std::shared_ptr<const StreamPlace> place, CallSettings settings,
           std::shared_ptr<HttpSink> sink,
           std::weak_ptr<StreamExchange> exchange)
      : place_(std::move(place)),
        settings_(std::move(settings)),
        sink_(std::move(sink)),
        exchange_(std::move(exchange)) {}

  node::Credentials credentials() const override {
    return settings_.credentials();
  }
  CallMetadata metadata() const override {
    return settings_.Metadata(/*is_stream=*/true);
  }
  bool Writable() const override {
    return !place_->codec.server_streams() || sink_->Writable();
  }
  bool TakesParts() const override { return place_->codec.server_streams(); }
  void Write(StreamMessage message) override;
  void ReadMore() override;
  void Finish(const Status& status) override;

 private:
  void Begin();
  void WritePart(const StreamMessage::Part& part, std::string bytes);
  void FinishStream(const Status& status);

  const std::shared_ptr<const StreamPlace> place_;
  const CallSettings settings_;
  const std::shared_ptr<HttpSink> sink_;
  const std::weak_ptr<StreamExchange> exchange_;
  std::atomic<bool> finished_ = false;
  std::atomic<bool> in_line_ = false;  // a line has begun and not ended
  Mutex mutex_;
  enum { kNothing, kBeginning, kBegun } response_ GUARDED_BY(mutex_) = kNothing;
  std::optional<Status> end_ GUARDED_BY(mutex_);  // arrived during Begin
  // The response of a unary method.
  std::string answer_ GUARDED_BY(mutex_);
};

// Serializes the handler's callbacks. They run on the thread that reports an
// event, unless another thread is already running them; then the event is left
// for that thread.
class StreamExchange : public HttpHandler,
                       public std::enable_shared_from_this<StreamExchange> {
 public:
  StreamExchange(std::shared_ptr<const StreamPlace> place,
                 CallSettings settings, std::shared_ptr<HttpSink> sink,
                 std::shared_ptr<node::ConnectionBudget> account)
      : place_(std::move(place)),
        settings_(std::move(settings)),
        sink_(std::move(sink)),
        account_(std::move(account)),
        values_(place_->max_value_bytes) {}

  void Start() {
    out_ =
        std::make_shared<LineSink>(place_, settings_, sink_, weak_from_this());
    if (settings_.timeout) {
      timer_ = place_->loop->After(*settings_.timeout, [out = out_] {
        out->Finish(
            Status(Code::kDeadlineExceeded, "context deadline exceeded"));
      });
    }
    if (place_->semaphore == nullptr) return Notify({.entered = true});
    ticket_ = place_->semaphore->Enter([self = shared_from_this()] {
      if (self->over_) return false;
      self->Notify({.entered = true});
      return true;
    });
  }

  bool OnBody(std::string_view bytes) override {
    Notify({.body = std::string(bytes)});
    const MutexLock lock(&mutex_);
    if (std::exchange(wants_body_, false)) return true;
    body_waits_ = true;
    return false;
  }
  void OnBodyEnd() override { Notify({.body_end = true}); }
  void OnWritable() override { Notify({.writable = true}); }
  void OnDone() override { Notify({.done = true}); }

  void Notify(const Happened& news);

 private:
  void Process(const Happened& news);
  void Open();
  void End();
  void Leave();
  void Relay();
  void Deliver(std::string_view value);
  void Refuse(const Status& status);
  void EndReads();
  void WantBody();

  const std::shared_ptr<const StreamPlace> place_;
  const CallSettings settings_;
  const std::shared_ptr<HttpSink> sink_;
  const std::shared_ptr<node::ConnectionBudget> account_;
  std::shared_ptr<LineSink> out_;
  Loop::TimerId timer_ = 0;
  std::atomic<AsyncSemaphore::Ticket> ticket_ = 0;
  std::atomic<bool> over_ = false;

  // Used by the thread that processes:
  std::shared_ptr<StreamHandler> handler_;  // null before and after the call
  JsonSplitter values_;
  bool entered_ = false;  // through the semaphore, if there is one
  bool body_ended_ = false;
  bool reading_ = true;      // the handler accepts messages
  bool delivered_ = false;   // at least one message
  bool reads_done_ = false;  // reported to the handler

  Mutex mutex_;
  Happened news_ GUARDED_BY(mutex_);
  bool processing_ GUARDED_BY(mutex_) = false;
  bool wants_body_ GUARDED_BY(mutex_) = false;  // OnBody may continue
  bool body_waits_ GUARDED_BY(mutex_) = false;  // it has returned false
};

void LineSink::WritePart(const StreamMessage::Part& part, std::string bytes) {
  const StatusOr<std::string> text =
      place_->parts->Encode(place_->codec, std::move(bytes), part);
  if (!text.ok()) return Finish(text.status());
  Begin();
  in_line_ = !part.last;
  sink_->Write((part.first ? R"({"result":)" : "") + *text +
               (part.last ? "}\n" : ""));
}

void LineSink::Write(StreamMessage message) {
  if (message.part()) return WritePart(*message.part(), message.Flatten());
  StatusOr<std::string> text = place_->codec.Encode(message.Flatten());
  if (!text.ok()) return Finish(text.status());
  if (!place_->codec.server_streams()) {
    const MutexLock lock(&mutex_);
    answer_ = std::move(*text);
    return;
  }
  Begin();
  sink_->Write(R"({"result":)" + *text + "}\n");
}

// The handler may hold the lock that its callbacks take.
void LineSink::ReadMore() {
  place_->loop->Post([weak = exchange_] {
    if (auto exchange = weak.lock()) exchange->Notify({.read_more = true});
  });
}

void LineSink::Finish(const Status& status) {
  if (finished_.exchange(true)) return;
  if (place_->codec.server_streams()) return FinishStream(status);
  if (!status.ok()) return sink_->Reply(GatewayError(status, place_->level));
  std::string answer;
  {
    const MutexLock lock(&mutex_);
    answer = std::move(answer_);
  }
  sink_->Reply(
      {.status = 200, .headers = JsonHeaders(), .body = std::move(answer)});
}

// Another thread may end the call concurrently: a timer, or the leader check.
void LineSink::Begin() {
  {
    const MutexLock lock(&mutex_);
    if (response_ != kNothing) return;
    response_ = kBeginning;
  }
  sink_->Begin(200, JsonHeaders());
  std::optional<Status> end;
  {
    const MutexLock lock(&mutex_);
    response_ = kBegun;
    end = std::exchange(end_, std::nullopt);
  }
  if (end) FinishStream(*end);
}

void LineSink::FinishStream(const Status& status) {
  const Level level = place_->level;
  bool begun = false;
  {
    const MutexLock lock(&mutex_);
    if (response_ == kBeginning) {
      end_ = status;
      return;
    }
    begun = std::exchange(response_, kBegun) == kBegun;
  }
  if (!status.ok() && !begun) {
    return sink_->Reply({.status = HttpStatusOf(status.code()),
                         .headers = {{"Content-Type", "application/json"}},
                         .body = StreamError(status, level)});
  }
  if (!begun) {
    return sink_->Reply(JsonResponse(""));
  }
  if (in_line_) sink_->Write("\n");
  if (!status.ok()) sink_->Write(StreamError(status, level));
  sink_->Finish();
}

void StreamExchange::Notify(const Happened& news) {
  {
    const MutexLock lock(&mutex_);
    news_.body += news.body;
    news_.body_end |= news.body_end;
    news_.writable |= news.writable;
    news_.read_more |= news.read_more;
    news_.entered |= news.entered;
    news_.done |= news.done;
    if (std::exchange(processing_, true)) return;
  }
  const auto self = shared_from_this();
  while (true) {
    Happened taken;
    {
      const MutexLock lock(&mutex_);
      if (!news_.any()) {
        processing_ = false;
        return;
      }
      taken = std::exchange(news_, {});
    }
    Process(taken);
  }
}

void StreamExchange::Process(const Happened& news) {
  if (over_) {
    if (news.entered) Leave();
    return;
  }
  if (news.entered) Open();
  if (news.done) return End();
  if (news.writable && handler_ != nullptr) handler_->OnWritable();
  if (news.read_more) reading_ = true;
  // Input after the last message is ignored.
  if (reads_done_) return WantBody();
  values_.Feed(news.body);
  if (news.body_end) {
    values_.End();
    body_ended_ = true;
  }
  if (handler_ != nullptr) Relay();
}

void StreamExchange::Open() {
  entered_ = true;
  if (place_->admit != nullptr) {
    const Status refused =
        place_->admit(settings_.Metadata(/*is_stream=*/true));
    if (!refused.ok()) return out_->Finish(refused);
  }
  if (settings_.asks_for_leader && place_->leader_streams != nullptr) {
    place_->leader_streams->Add(out_);
  }
  handler_ = place_->method.open(out_);
}

void StreamExchange::Leave() {
  if (place_->semaphore != nullptr) place_->semaphore->Leave();
}

void StreamExchange::End() {
  over_ = true;
  if (timer_ != 0) place_->loop->Cancel(timer_);
  if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnDone();
  if (entered_) return Leave();
  if (ticket_ != 0) place_->semaphore->GiveUp(ticket_);
}

void StreamExchange::Relay() {
  while (reading_ && !reads_done_) {
    StatusOr<std::optional<std::string>> value = values_.Next();
    if (!value.ok()) {
      Refuse(value.status());
    } else if (value->has_value()) {
      Deliver(**value);
    } else if (!body_ended_) {
      break;
    } else if (!place_->codec.client_streams()) {
      Deliver("");
    } else {
      EndReads();
    }
  }
  if (reading_ || reads_done_) WantBody();
}

void StreamExchange::Deliver(std::string_view value) {
  const StatusOr<std::string> bytes = place_->codec.Decode(value, account_);
  if (!bytes.ok()) return Refuse(bytes.status());
  delivered_ = true;
  reading_ = handler_->OnMessage(*bytes);
  if (!place_->codec.client_streams()) EndReads();
}

// As in etcd's gateway, a malformed first message is reported. A later one only
// ends the client's half of the stream. A lack of memory ends the call, because
// the client could not tell otherwise that a valid message was dropped.
void StreamExchange::Refuse(const Status& status) {
  if (delivered_ && status.reason() == Reason::kTooManyRequests) {
    reads_done_ = true;
    return out_->Finish(status);
  }
  if (!delivered_) {
    const bool unknown = place_->codec.client_streams() &&
                         status.code() == Code::kInvalidArgument;
    sink_->Reply(GatewayError(
        unknown ? Status(Code::kUnknown, status.message()) : status,
        place_->level));
    reads_done_ = true;
    return;
  }
  EndReads();
}

void StreamExchange::EndReads() {
  reads_done_ = true;
  handler_->OnReadsDone();
}

void StreamExchange::WantBody() {
  {
    const MutexLock lock(&mutex_);
    if (!std::exchange(body_waits_, false)) {
      wants_body_ = true;
      return;
    }
  }
  sink_->ReadMore();
}

}  // namespace

std::shared_ptr<HttpHandler> NewStreamExchange(
    std::shared_ptr<const StreamPlace> place, const HttpRequest& request,
    std::shared_ptr<HttpSink> sink) {
  StatusOr<CallSettings> settings = ReadCallSettings(request);
  if (!settings.ok()) {
    return ReplyAfterBody(std::move(sink),
                          GatewayError(settings.status(), place->level));
  }
  auto exchange = std::make_shared<StreamExchange>(
      std::move(place), std::move(*settings), std::move(sink), request.account);
  exchange->Start();
  return exchange;
}

}  // namespace strata::rpc
