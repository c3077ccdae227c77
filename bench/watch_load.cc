#include "bench/watch_load.h"

#include <algorithm>
#include <future>
#include <string_view>
#include <thread>
#include <utility>

#include "base/wire.h"
#include "bench/cluster/caller.h"
#include "bench/cluster/messages.h"
#include "bench/measure/clock.h"

namespace strata::bench {
namespace {

constexpr int kMaxOutstanding = 256;
constexpr auto kStartPatience = std::chrono::seconds(60);

std::string CreateMessage(const std::string& key, int64_t start_revision) {
  std::string create;
  wire::AppendBytes(&create, 1, key);
  wire::AppendInt(&create, 3, start_revision);
  std::string message;
  wire::AppendBytes(&message, 1, create);
  return message;
}

}  // namespace

std::string WatchedKey(const WatchLoadOptions& options, int i) {
  std::string number = std::to_string(options.distinct_keys ? i : 0);
  return "watched/" + std::string(8 - number.size(), '0') + number;
}

// Counts the responses of one stream.
class WatchLoad::Reader : public client::StreamReader {
 public:
  explicit Reader(Counts* counts) : counts_(counts) {}

  bool OnMessage(std::string_view bytes) override {
    wire::Reader reader(bytes);
    wire::Field field;
    uint64_t count = 0;
    while (reader.Next(&field)) {
      if (field.number == kEventsField) ++count;
      if (field.number == 3) ++counts_->created;
    }
    counts_->events += count;
    return true;
  }
  void OnEnd(const Status&) override { ++counts_->failed; }

 private:
  Counts* const counts_;
};

Status WatchLoad::Start() {
  ClientOptions client;
  client.endpoints = {options_.target};
  client.connections = options_.connections;
  ASSIGN_OR_RETURN(channel_, client::Channel::New(client));
  // A channel gives each turn of its loop the next connection, if that is up.
  // So all are dialed first, and each stream is opened in a turn of its own.
  for (int i = 0; i < 2 * options_.connections; ++i) {
    RETURN_IF_ERROR(
        channel_->CallAndWait("/etcdserverpb.Maintenance/Status", "").status());
  }
  for (int i = 0; i < options_.streams; ++i) {
    streams_.push_back(channel_->Open("/etcdserverpb.Watch/Watch", {},
                                      std::make_shared<Reader>(&counts_)));
    const auto turn = std::make_shared<std::promise<void>>();
    channel_->loop()->Post([turn] { turn->set_value(); });
    turn->get_future().wait();
  }
  for (int i = 0; i < options_.watchers; ++i) {
    streams_[static_cast<size_t>(i) % streams_.size()]->Write(
        CreateMessage(WatchedKey(options_, i), options_.start_revision));
  }
  const auto end = Clock::now() + kStartPatience;
  while (counts_.created < static_cast<uint64_t>(options_.watchers)) {
    if (counts_.failed > 0 || Clock::now() > end) {
      return UnavailableError("only " + std::to_string(counts_.created) +
                              " watchers were created");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return Status::Ok();
}

bool WatchLoad::WaitForEvents(uint64_t count,
                              std::chrono::seconds patience) const {
  const auto end = Clock::now() + patience;
  while (events() < count) {
    if (Clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

namespace {

// Sends each put when it is due, with at most kMaxOutstanding in flight.
class PacedPutter {
 public:
  PacedPutter(Caller* caller, const WatchLoadOptions& options, int rate,
              std::chrono::milliseconds duration, size_t value_bytes)
      : options_(options),
        value_(value_bytes, 'v'),
        paced_(rate > 0),
        step_(rate > 0 ? 1'000'000'000 / rate : 0),
        end_(begin_ + duration),
        caller_(caller) {}

  StatusOr<PacedPuts> Run() {
    caller_->Run({.begin = [this] { return Begin(); },
                  .over = [this] { return running_ == 0 && !More(); }});
    result_.seconds = Seconds(Clock::now() - begin_);
    if (!failed_.ok()) return failed_;
    return std::move(result_);
  }

 private:
  bool More() const { return Clock::now() < end_ && failed_.ok(); }
  bool Full() const { return running_ >= (paced_ ? kMaxOutstanding : 1); }

  Clock::time_point Begin() {
    const Clock::time_point now = Clock::now();
    while (More() && now >= next_ && !Full()) {
      // Latency counts from when the put was due, so it includes any wait here.
      const Clock::time_point due = paced_ ? next_ : now;
      std::string request;
      wire::AppendBytes(&request, 1,
                        WatchedKey(options_, sent_++ % options_.watchers));
      wire::AppendBytes(&request, 2, value_);
      ++running_;
      caller_->Call(kPutMethod, std::move(request),
                    [this, due](const Status& status, std::string_view) {
                      Ended(due, status);
                    });
      next_ += step_;
    }
    const auto later = now + std::chrono::milliseconds(50);
    return Full() || next_ <= now ? later : std::min(next_, later);
  }

  void Ended(Clock::time_point due, const Status& status) {
    --running_;
    if (!status.ok()) failed_ = status;
    result_.latency.Add(static_cast<uint64_t>((Clock::now() - due).count()));
    ++result_.puts;
  }

  const WatchLoadOptions options_;
  const std::string value_;
  const bool paced_;
  const std::chrono::nanoseconds step_;
  const Clock::time_point begin_ = Clock::now();
  const Clock::time_point end_;
  Caller* const caller_;
  Clock::time_point next_ = begin_;
  int sent_ = 0;
  int running_ = 0;
  Status failed_;
  PacedPuts result_;
};

}  // namespace

StatusOr<PacedPuts> PutPaced(const WatchLoadOptions& options, int rate,
                             std::chrono::milliseconds duration,
                             size_t value_bytes) {
  ASSIGN_OR_RETURN(const auto caller,
                   Caller::New({.cluster = {.endpoints = {options.target},
                                            .connections = 1}}));
  return PacedPutter(caller.get(), options, rate, duration, value_bytes).Run();
}

}  // namespace strata::bench
