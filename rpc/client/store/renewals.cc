#include "rpc/client/store/renewals.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/wire.h"
#include "engine/errors.h"
#include "rpc/client/store/codec.h"

namespace strata::client {
namespace {

constexpr Duration kRenewAgainAfter = std::chrono::milliseconds(50);

}  // namespace

class Renewals::Reader : public StreamReader {
 public:
  explicit Reader(Renewals* renewals)
      : renewals_(renewals), alive_(renewals->alive_) {}

  bool OnMessage(std::string_view bytes) override {
    if (*alive_) renewals_->Take(bytes);
    return true;
  }
  void OnEnd(const Status& status) override {
    if (*alive_) renewals_->Ended(status);
  }

 private:
  Renewals* const renewals_;
  const std::shared_ptr<bool> alive_;
};

Renewals::Renewals(Channel* channel)
    : channel_(channel), loop_(channel->loop()) {}

Renewals::~Renewals() {
  *alive_ = false;
  stream_ = nullptr;
  while (!waiting_.empty()) {
    Finish(waiting_.begin(), Status(Code::kCanceled, "the client ends"));
  }
}

void Renewals::Renew(LeaseId lease, Duration timeout, Done done) {
  if (!*alive_) return;
  waiting_.push_back(
      {.number = ++last_number_, .lease = lease, .done = std::move(done)});
  Waiting& waiting = waiting_.back();
  if (timeout > Duration::zero()) {
    waiting.timer =
        loop_->After(timeout, [this, alive = alive_, number = waiting.number] {
          if (*alive) Expire(number);
        });
  }
  if (stream_ != nullptr) return Ask(waiting);
  OpenSoon(Duration::zero());
}

void Renewals::OpenSoon(Duration delay) {
  if (std::exchange(opening_, true)) return;
  loop_->After(delay, [this, alive = alive_] {
    if (!*alive) return;
    opening_ = false;
    if (stream_ != nullptr) return;
    std::erase_if(waiting_, [](const Waiting& one) { return !one.done; });
    if (waiting_.empty()) return;
    stream_ =
        channel_->Open("/etcdserverpb.Lease/LeaseKeepAlive",
                       {.needs_leader = true}, std::make_shared<Reader>(this));
    for (const Waiting& waiting : waiting_) Ask(waiting);
  });
}

void Renewals::Ask(const Waiting& waiting) {
  std::string message;
  wire::AppendInt(&message, 1, waiting.lease.value());
  stream_->Write(std::move(message));
}

void Renewals::Take(std::string_view message) {
  const LeaseId lease(NumberIn(message, 2));
  const int64_t seconds = NumberIn(message, 3);
  const auto place = std::ranges::find(waiting_, lease, &Waiting::lease);
  if (place == waiting_.end()) return;
  if (seconds > 0) return Finish(place, seconds);
  Finish(place, errors::LeaseNotFound());
}

void Renewals::Ended(const Status& status) {
  const auto stream = std::move(stream_);  // runs this
  std::erase_if(waiting_, [](const Waiting& one) { return !one.done; });
  if (waiting_.empty()) return;
  if (status.code() == Code::kUnauthenticated) channel_->DropToken();
  // A refusal is that of the first that was not answered.
  const bool refused = status.code() == Code::kPermissionDenied ||
                       status.code() == Code::kInvalidArgument ||
                       status.code() == Code::kUnimplemented ||
                       status.code() == Code::kNotFound;
  OpenSoon(kRenewAgainAfter);
  if (refused) Finish(waiting_.begin(), status);
}

void Renewals::Expire(uint64_t number) {
  const auto place = std::ranges::find(waiting_, number, &Waiting::number);
  if (place == waiting_.end()) return;
  place->timer = 0;
  // It stays for its answer, which is not that of a later one.
  const Done done = std::exchange(place->done, nullptr);
  done(UnavailableError("no member has renewed the lease in time"));
}

void Renewals::Finish(Place place, StatusOr<int64_t> result) {
  const Waiting finished = std::move(*place);
  waiting_.erase(place);
  if (finished.timer != 0) loop_->Cancel(finished.timer);
  if (finished.done) finished.done(std::move(result));
}

}  // namespace strata::client
