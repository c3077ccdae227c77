#include "rpc/monitor/call_stats.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "base/check.h"
#include "rpc/api/forwarding_sink.h"
#include "rpc/monitor/sent_status.h"

namespace strata::rpc {
namespace {

void Count(std::atomic<uint64_t>* count, uint64_t by = 1) {
  count->fetch_add(by, std::memory_order_relaxed);
}

template <size_t size>
void CountIfSlow(const std::array<double, size>& bounds, Duration took,
                 CallStats::Slower<size>* slower) {
  const double seconds = std::chrono::duration<double>(took).count();
  const auto bound = std::ranges::lower_bound(bounds, seconds);
  if (bound != bounds.begin()) Count(&(*slower)[bound - bounds.begin() - 1]);
}

void CountEnd(CallStats* stats, Code code, Duration took) {
  const bool ok = code == Code::kOk;
  const auto nanoseconds = static_cast<uint64_t>(took.count());
  Count(&stats->handled[static_cast<size_t>(code)]);
  Count(&stats->total_nanoseconds, nanoseconds);
  if (!ok) Count(&stats->failed_nanoseconds, nanoseconds);
  constexpr Duration kFast = std::chrono::milliseconds(1);
  static_assert(CallStats::kDoubling.front() == 0.001);
  if (took <= kFast) return;
  CountIfSlow(CallStats::kSeconds, took, &stats->slower);
  CountIfSlow(CallStats::kDoubling, took, &stats->slower_by_outcome[ok]);
}

// `all` is the total count; values not in `slower` go into the first bucket.
HistogramValue ValueOf(std::span<const double> bounds,
                       std::span<const std::atomic<uint64_t>> slower,
                       uint64_t all, uint64_t nanoseconds) {
  HistogramValue value{.bounds = bounds, .counts = {0}};
  uint64_t rest = 0;
  for (const auto& count : slower) rest += value.counts.emplace_back(count);
  value.counts.front() = all - std::min(all, rest);
  value.sum = static_cast<double>(nanoseconds) / 1e9;
  return value;
}

// Wraps the reply of a unary call to record its outcome.
struct Watched {
  CallStats* stats;
  node::SlowLog* slow_log;
  Level level;
  Time began;
  uint64_t request_bytes;
  std::string_view caller;  // valid until the reply
  Reply reply;

  void operator()(StatusOr<std::string> answer) const {
    const uint64_t bytes = answer.ok() ? answer->size() : 0;
    if (!answer.ok()) answer = AsSent(answer.status(), level);
    const Duration took = slow_log->Now() - began;
    CountEnd(stats, answer.status().code(), took);
    if (answer.ok()) Count(&stats->sent_bytes, bytes);
    if (slow_log->IsSlow(took)) {
      slow_log->CallTook(took, "/" + stats->service + "/" + stats->method,
                         request_bytes, bytes, answer.status(), caller);
    }
    reply(std::move(answer));
  }
};

// Counts a stream's sent messages and its end, by the handler or the client.
class CountingSink : public ForwardingSink {
 public:
  CountingSink(CallStats* stats, const node::SlowLog* clock, Level level,
               std::shared_ptr<StreamSink> sink)
      : ForwardingSink(std::move(sink)),
        stats_(stats),
        clock_(clock),
        level_(level),
        began_(clock->Now()) {}

  void Write(StreamMessage message) override {
    if (!message.part() || message.part()->last) Count(&stats_->stream_sent);
    Count(&stats_->sent_bytes, message.size());
    ForwardingSink::Write(std::move(message));
  }
  void WriteAll(StreamBatch batch) override {
    Count(&stats_->stream_sent, batch.messages());
    Count(&stats_->sent_bytes, batch.size());
    ForwardingSink::WriteAll(std::move(batch));
  }
  void Finish(const Status& status) override {
    const Status sent = AsSent(status, level_);
    End(sent.code());
    ForwardingSink::Finish(sent);
  }
  void End(Code code) {
    if (!ended_.exchange(true)) CountEnd(stats_, code, clock_->Now() - began_);
  }

 private:
  CallStats* const stats_;
  const node::SlowLog* const clock_;
  const Level level_;
  const Time began_;
  std::atomic<bool> ended_ = false;
};

class CountingHandler : public StreamHandler {
 public:
  CountingHandler(CallStats* stats, std::shared_ptr<CountingSink> sink,
                  std::shared_ptr<StreamHandler> handler)
      : stats_(stats), sink_(std::move(sink)), handler_(std::move(handler)) {}

  bool OnMessage(std::string_view bytes) override {
    Count(&stats_->stream_received);
    Count(&stats_->received_bytes, bytes.size());
    return handler_->OnMessage(bytes);
  }
  void OnWritable() override { handler_->OnWritable(); }
  void OnReadsDone() override { handler_->OnReadsDone(); }
  void OnDone() override {
    sink_->End(Code::kCanceled);
    handler_->OnDone();
  }

 private:
  CallStats* const stats_;
  const std::shared_ptr<CountingSink> sink_;
  const std::shared_ptr<StreamHandler> handler_;
};

}  // namespace

CallStats::CallStats(std::string_view path) {
  const size_t slash = path.rfind('/');
  service = path.substr(1, slash - 1);
  method = path.substr(slash + 1);
  const auto* const found =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          service + "." + method);
  // Strata's own methods have no descriptors, and none of them is a stream.
  CHECK(found != nullptr || service.starts_with("strata."))
      << std::string(path);
  type = found == nullptr            ? "unary"
         : found->client_streaming() ? "bidi_stream"
         : found->server_streaming() ? "server_stream"
                                     : "unary";
}

void CallStats::CountRefused(Code code) {
  Count(&started);
  CountEnd(this, code, Duration::zero());
}

uint64_t CallStats::received() const {
  return type == "unary" ? started : stream_received;
}

uint64_t CallStats::sent() const {
  return type == "unary" ? handled[static_cast<size_t>(Code::kOk)]
                         : stream_sent;
}

HistogramValue CallStats::handling() const {
  uint64_t all = 0;
  for (const auto& count : handled) all += count;
  return ValueOf(kSeconds, slower, all, total_nanoseconds);
}

HistogramValue CallStats::took(bool ok) const {
  const uint64_t failed_time = failed_nanoseconds;
  const uint64_t time = ok ? total_nanoseconds - failed_time : failed_time;
  uint64_t all = 0;
  for (size_t code = 0; code < kCodes; ++code) {
    if (ok == (code == static_cast<size_t>(Code::kOk))) all += handled[code];
  }
  return ValueOf(kDoubling, slower_by_outcome[ok], all, time);
}

const CallStats* CallObserver::Find(std::string_view service,
                                    std::string_view method) const {
  for (const auto& stats : stats_) {
    if (stats->service == service && stats->method == method) {
      return stats.get();
    }
  }
  return nullptr;
}

CallStats* CallObserver::Find(std::string_view path) {
  for (const auto& stats : stats_) {
    if ("/" + stats->service + "/" + stats->method == path) return stats.get();
  }
  return nullptr;
}

CallStats* CallObserver::Add(std::string_view path) {
  stats_.push_back(std::make_unique<CallStats>(path));
  return stats_.back().get();
}

std::vector<UnaryMethod> CallObserver::Observe(
    std::vector<UnaryMethod> methods) {
  for (UnaryMethod& method : methods) {
    CallStats* const stats = Add(method.path);
    method.call = [this, stats, call = std::move(method.call)](
                      const node::Credentials& credentials,
                      std::string_view request, google::protobuf::Arena* arena,
                      Reply reply) {
      Count(&stats->started);
      Count(&stats->received_bytes, request.size());
      call(credentials, request, arena,
           Watched{stats, &slow_log_, level_, slow_log_.Now(), request.size(),
                   credentials.caller, std::move(reply)});
    };
  }
  return methods;
}

std::vector<StreamMethod> CallObserver::Observe(
    std::vector<StreamMethod> streams) {
  for (StreamMethod& stream : streams) {
    CallStats* const stats = Add(stream.path);
    stream.open = [this, stats, begin = std::move(stream.open)](
                      std::shared_ptr<StreamSink> sink)
        -> std::shared_ptr<StreamHandler> {
      Count(&stats->started);
      auto counting = std::make_shared<CountingSink>(stats, &slow_log_, level_,
                                                     std::move(sink));
      auto handler = begin(counting);
      return std::make_shared<CountingHandler>(stats, std::move(counting),
                                               std::move(handler));
    };
  }
  return streams;
}

}  // namespace strata::rpc
