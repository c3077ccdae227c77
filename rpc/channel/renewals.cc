#include "rpc/channel/renewals.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/lease_term.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "rpc/channel/codec.h"
#include "rpc/channel/refusals.h"

namespace strata::client {
namespace {

// A stream that waits longer for a connection fails and is opened again. Its
// error then tells a caller that times out which endpoints failed, and why.
constexpr Duration kConnectionWait = std::chrono::seconds(1);

// A member that is silent for this long may hang, so another one is tried. The
// wait doubles each time, in case the whole cluster is slow.
constexpr Duration kSilenceMax = std::chrono::seconds(2);
// The time before a deadline that is reserved for one more member.
constexpr Duration kLastAttempt = std::chrono::milliseconds(600);

// For the first renewal of a LeaseKeeper, which does not know the TTL yet.
constexpr Duration kFirstRenewalTimeout = std::chrono::seconds(5);
constexpr Duration kPauseAfterRefusal = std::chrono::milliseconds(500);

}  // namespace

Renewals::Renewals(Channel* channel)
    : channel_(channel),
      loop_(channel->loop()),
      opener_(channel, [this] { Send(); }) {}

Renewals::~Renewals() {
  stream_ = nullptr;
  while (!pending_.empty()) {
    Finish(pending_.begin()->first, last_number_, ClosedError());
  }
  loop_->Cancel(sending_);
  loop_->Cancel(silence_);
}

void Renewals::Renew(LeaseId lease, Duration timeout, Done done) {
  const uint64_t number = ++last_number_;
  Caller& caller = pending_[lease].callers[number];
  caller.done = std::move(done);
  if (timeout > Duration::zero()) {
    caller.deadline = loop_->Now() + timeout;
    caller.timer =
        loop_->After(timeout, [this, lease, number] { Expire(lease, number); });
  }
  due_.push_back(lease);
  SendSoon();
}

void Renewals::SendSoon() {
  if (sending_ != 0) return;
  sending_ = loop_->After(Duration::zero(), [this] {
    sending_ = 0;
    Send();
  });
}

void Renewals::Send() {
  if (opener_.backing_off()) return;
  for (const LeaseId lease : std::exchange(due_, {})) {
    const auto found = pending_.find(lease);
    if (found == pending_.end() || found->second.covered != 0) continue;
    if (found->second.callers.empty()) {  // all have timed out
      pending_.erase(found);
      continue;
    }
    if (stream_ == nullptr) {
      stream_ = opener_.Open(
          "/etcdserverpb.Lease/LeaseKeepAlive", kConnectionWait,
          [this](std::string_view response) {
            OnMessage(response);
            return true;
          },
          [this](const Status& status) { OnEnd(status); });
    }
    found->second.covered = last_number_;
    sent_.push_back(lease);
    if (sent_.size() == 1) AwaitResponse();
    std::string request;
    wire::AppendInt(&request, 1, lease.value());
    stream_->Write(std::move(request));
  }
}

// A second silent member must not use up all of a caller's remaining time, if
// there are others to try. Say a lease of 5 s is renewed after 1.7 s, while the
// leader hangs. The first member waits for the election, and is given up at
// 3.7 s. If the second is that leader, a third gets the last 0.6 s.
Duration Renewals::Patience() const {
  const Duration usual = kSilenceMax * (1 << silences_);
  const auto& callers = pending_.at(sent_.front()).callers;
  if (silences_ == 0 || callers.empty() || channel_->endpoints().size() < 3)
    return usual;
  const Time now = loop_->Now();
  const Time last = callers.begin()->second.deadline - kLastAttempt;
  return last > now + usual ? usual : std::max(last - now, kLastAttempt);
}

void Renewals::AwaitResponse() {
  loop_->Cancel(std::exchange(silence_, 0));
  if (sent_.empty()) return;
  silence_ = loop_->After(Patience(), [this] {
    silences_ = std::min(silences_ + 1, 8);
    OnEnd(UnavailableError("the member does not respond"));
  });
}

void Renewals::OnMessage(std::string_view response) {
  const LeaseId lease(NumberIn(response, 2));
  const auto sent = std::ranges::find(sent_, lease);
  if (sent == sent_.end()) return;
  sent_.erase(sent);
  silences_ = 0;
  AwaitResponse();
  opener_.Succeeded();
  failure_ = Status::Ok();
  Finish(lease, pending_.at(lease).covered, std::string(response));
}

void Renewals::OnEnd(const Status& status) {
  const auto stream = std::move(stream_);  // may own `status`
  const std::deque<LeaseId> sent = std::exchange(sent_, {});
  for (const LeaseId lease : sent) pending_.at(lease).covered = 0;
  due_.insert(due_.begin(), sent.begin(), sent.end());
  AwaitResponse();
  failure_ = status;
  if (opener_.Retry(status)) return;
  SendSoon();
  // A member ends the stream at the first request that it refuses.
  if (!sent.empty()) Finish(sent.front(), last_number_, status);
}

void Renewals::Expire(LeaseId lease, uint64_t number) {
  const auto caller = pending_.at(lease).callers.extract(number);
  // A member's own error is forwarded unchanged: clients of a proxy match it.
  const std::string& why = failure_.message();
  if (IsEtcdReason(failure_.reason()) && !IsTokenRefusal(failure_)) {
    return caller.mapped().done(
        Status(Code::kUnavailable, why, failure_.reason()));
  }
  caller.mapped().done(UnavailableError(Format(
      "no member renewed the lease in time{}", why.empty() ? "" : ": " + why)));
}

void Renewals::Finish(LeaseId lease, uint64_t last,
                      const StatusOr<std::string>& result) {
  Pending& pending = pending_.at(lease);
  std::vector<Done> finished;
  while (!pending.callers.empty() && pending.callers.begin()->first <= last) {
    const auto caller = pending.callers.extract(pending.callers.begin());
    loop_->Cancel(caller.mapped().timer);
    finished.push_back(std::move(caller.mapped().done));
  }
  pending.covered = 0;
  if (pending.callers.empty()) {
    pending_.erase(lease);
  } else {
    due_.push_back(lease);
    SendSoon();
  }
  for (const Done& done : finished) done(result);
}

StatusOr<int64_t> RenewedTtl(const StatusOr<std::string>& response) {
  if (!response.ok()) return response.status();
  const int64_t seconds = NumberIn(*response, 3);
  if (seconds <= 0) return errors::LeaseNotFound();
  return seconds;
}

LeaseKeeper::LeaseKeeper(Channel* channel, LeaseId lease, Renewals::Done sink)
    : loop_(channel->loop()),
      lease_(lease),
      sink_(std::move(sink)),
      expiry_(loop_->Now() + kFirstRenewalTimeout),
      renewals_(channel) {
  RenewAfter(Duration::zero());
}

LeaseKeeper::~LeaseKeeper() {
  closing_ = true;
  loop_->Cancel(timer_);
}

void LeaseKeeper::RenewAfter(Duration delay) {
  timer_ = loop_->After(delay, [this] {
    const Time now = loop_->Now();
    // A process that was paused past the expiry still makes one attempt.
    renewals_.Renew(
        lease_, std::max(expiry_ - now, kPauseAfterRefusal),
        [this, now](const auto& response) { OnResponse(now, response); });
  });
}

void LeaseKeeper::OnResponse(Time sent, const StatusOr<std::string>& response) {
  if (closing_) return;
  if (!response.ok() && loop_->Now() + kPauseAfterRefusal < expiry_) {
    return RenewAfter(kPauseAfterRefusal);
  }
  const StatusOr<int64_t> seconds = RenewedTtl(response);
  if (!seconds.ok()) return sink_(seconds.status());
  const LeaseTerm term(sent, *seconds);
  expiry_ = term.end();
  RenewAfter(term.renewal_interval());
  sink_(response);
}

}  // namespace strata::client
