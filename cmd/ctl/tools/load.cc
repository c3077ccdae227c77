#include "cmd/ctl/tools/load.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <future>
#include <memory>
#include <utility>

#include "base/random.h"
#include "node/proto/rpc.pb.h"

namespace strata::ctl {
namespace {

constexpr Duration kTick = std::chrono::milliseconds(1);

double Seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

// Bound to the channel's loop, except for the atomic fields.
class Maker : public std::enable_shared_from_this<Maker> {
 public:
  Maker(client::Channel* channel, const Load& load,
        const std::atomic<bool>& stop)
      : channel_(channel),
        loop_(channel->loop()),
        load_(load),
        stop_(stop),
        random_(Random::SeedFromSystem()),
        begun_(loop_->Now()) {
    request_.set_value(std::string(load.value_bytes, '\0'));
  }

  std::future<LoadResult> result() { return result_.get_future(); }
  uint64_t answered() const { return answered_; }

  void Tick() {
    const Duration passed = loop_->Now() - begun_;
    const bool over =
        stop_ || (load_.total != 0 && made_ >= load_.total) ||
        (load_.duration > Duration::zero() && passed >= load_.duration);
    if (over && under_way_ == 0) return Finish();
    if (!over) MakeDue(passed);
    loop_->After(kTick, [self = shared_from_this()] { self->Tick(); });
  }

 private:
  void MakeDue(Duration passed) {
    uint64_t due = load_.total == 0 ? UINT64_MAX : load_.total;
    if (load_.per_second != 0) {
      const double so_far =
          Seconds(passed) * static_cast<double>(load_.per_second);
      due = std::min(due, static_cast<uint64_t>(so_far) + 1);
    }
    while (made_ < due && under_way_ < load_.clients) PutOne();
  }

  void PutOne() {
    ++made_;
    ++under_way_;
    std::string key = load_.prefix;
    while (key.size() < load_.prefix.size() + load_.key_bytes) {
      key += static_cast<char>('a' + random_.Below(26));
    }
    request_.set_key(key);
    channel_->Call("/etcdserverpb.KV/Put", request_.SerializeAsString(),
                   {.timeout = load_.timeout},
                   [self = shared_from_this(),
                    sent = loop_->Now()](const StatusOr<std::string>& answer) {
                     self->Answered(sent, answer.status());
                   });
  }

  void Answered(Time sent, const Status& status) {
    --under_way_;
    if (!status.ok()) {
      ++so_far_.errors[status.message()];
      return;
    }
    ++answered_;
    const double took = Seconds(loop_->Now() - sent);
    so_far_.slowest_s = std::max(so_far_.slowest_s, took);
    sum_ += took;
    squares_ += took * took;
    // Without a rate limit, send the next put immediately.
    if (load_.per_second == 0 && !stop_) MakeDue(loop_->Now() - begun_);
  }

  void Finish() {
    so_far_.answered = answered_;
    so_far_.seconds = Seconds(loop_->Now() - begun_);
    const double count = std::max(static_cast<double>(answered_), 1.0);
    const double mean = sum_ / count;
    so_far_.deviation_s =
        std::sqrt(std::max(squares_ / count - mean * mean, 0.0));
    result_.set_value(so_far_);
  }

  client::Channel* const channel_;
  Loop* const loop_;
  const Load load_;
  const std::atomic<bool>& stop_;
  Random random_;
  const Time begun_;
  etcdserverpb::PutRequest request_;
  uint64_t made_ = 0;
  uint64_t under_way_ = 0;
  std::atomic<uint64_t> answered_ = 0;
  double sum_ = 0;
  double squares_ = 0;
  LoadResult so_far_;
  std::promise<LoadResult> result_;
};

}  // namespace

LoadResult MakeLoad(client::Channel* channel, const Load& load,
                    const std::atomic<bool>& stop,
                    const std::function<void(uint64_t)>& on_progress) {
  const auto maker = std::make_shared<Maker>(channel, load, stop);
  std::future<LoadResult> result = maker->result();
  channel->loop()->Post([maker] { maker->Tick(); });
  while (result.wait_for(std::chrono::seconds(1)) !=
         std::future_status::ready) {
    on_progress(maker->answered());
  }
  return result.get();
}

}  // namespace strata::ctl
