#include "node/clock_poller.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "node/cluster/members/leader_client.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

constexpr Duration kClockTick = std::chrono::milliseconds(500);
constexpr Duration kClockRoundPeriod = std::chrono::seconds(4);
constexpr Duration kClockRoundPatience = std::chrono::seconds(1);
// A member keeps its vote through a restart. The clocks drift little in this.
constexpr Duration kReadingLifetime = std::chrono::minutes(15);
// How long a tie waits for a silent member, as when all start together.
constexpr Duration kTiePatience = std::chrono::seconds(10);
// tools/monitoring/alerts.yaml has the same limit.
constexpr Duration kSkewLimit = std::chrono::seconds(1);
constexpr Duration kSkewReportInterval = std::chrono::minutes(5);
// The year 2223. Differences of earlier times cannot overflow.
constexpr int64_t kLatestClockNanos = 8'000'000'000'000'000'000;

}  // namespace

void ClockPoller::Start() {
  if (member_->world.source != nullptr) return;  // a standby decides nothing
  tasks_.Post([this] {
    if (!std::exchange(started_, true)) Tick();
  });
}

void ClockPoller::Stop() {
  tasks_.Stop();
  std::vector<Done> waiting;
  {
    const MutexLock lock(&mutex_);
    waiting.swap(waiting_);
  }
  for (const Done& done : waiting) done(errors::Stopped());
}

std::vector<MemberId> ClockPoller::Others() const {
  if (UsesLogClock()) return {MemberId()};
  if (member_->world.leader_client == nullptr) return {};
  return member_->OtherMembers();
}

bool ClockPoller::IsChecked() const {
  if (!proposals_->capabilities().shares_log) return true;
  const std::vector<MemberId> others = Others();
  const MutexLock lock(&mutex_);
  return checked_with_ == others && !HasJumped();
}

bool ClockPoller::HasJumped() const {
  const Duration checked = checked_offset_;
  return checked != Duration::max() && proposals_->capabilities().shares_log &&
         std::chrono::abs(checked - member_->wall.LocalOffset()) >
             ClusterClock::kTolerance;
}

std::optional<int64_t> ClockPoller::AgingNow(Duration age) const {
  return CheckedWallNow().transform([&](int64_t wall_now) {
    return steps_.WithoutSteps(loop_->Now(), wall_now, age);
  });
}

void ClockPoller::WatchForSteps() {
  if (const std::optional<int64_t> wall_now = CheckedWallNow())
    steps_.Observe(loop_->Now(), *wall_now);
}

void ClockPoller::AwaitChecked(Done done) {
  if (IsChecked()) return done(Status::Ok());
  MutexLock lock(&mutex_);
  if (tasks_.stopped()) {
    lock.Unlock();
    return done(errors::Stopped());
  }
  waiting_.push_back(std::move(done));
  if (waiting_.size() == 1) loop_->Post([this] { BeginRound(); });
}

void ClockPoller::Tick() {
  member_->timers.After(kClockTick, [this] { Tick(); });
  const Duration age = loop_->Now() - round_began_;
  if (round_ && age >= kClockRoundPatience) EndRound();
  if (age >= kClockRoundPeriod || !IsChecked()) BeginRound();
}

void ClockPoller::BeginRound() {
  if (tasks_.stopped() || round_) return;
  round_ = {Others(), member_->wall.LocalOffset()};
  round_began_ = loop_->Now();
  had_leader_ = !UsesLogClock() && proposals_->leader() != MemberId();
  std::erase_if(peers_, [this](const auto& peer) {
    return std::ranges::count(round_->others, peer.first) == 0;
  });
  for (const MemberId id : round_->others) {
    peers_[id].outcome = errors::TimedOut();
    if (!std::exchange(peers_[id].asking, true)) Ask(id);
  }
  if (peers_.empty()) EndRound();
}

void ClockPoller::Ask(MemberId id) {
  const auto reply = tasks_.Relay(
      [this, id, asked = loop_->Now()](const StatusOr<int64_t>& nanos) {
        tasks_.Post([this, id, asked, heard = loop_->Now(), nanos] {
          Heard(id, asked, heard, nanos);
        });
      });
  if (UsesLogClock()) return proposals_->replicator()->ReadClock(reply);
  member_->world.leader_client->ReadClock(id, reply);
}

void ClockPoller::Heard(MemberId id, Time asked, Time heard,
                        const StatusOr<int64_t>& nanos) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.asking = false;
  peer.outcome = nanos.status();
  if (nanos.ok()) peer.reading.reset();
  if (nanos.ok() && *nanos > 0) {
    const Duration wall(std::min(*nanos, kLatestClockNanos));
    peer.reading = {.least = wall - heard, .most = wall - asked};
    peer.read_at = heard;
  }
  const auto is_asked = [](const auto& each) { return each.second.asking; };
  if (!round_) {
    Tally();
  } else if (std::ranges::none_of(peers_, is_asked)) {
    EndRound();
  }
}

bool ClockPoller::HasHeardAnyone() const {
  return std::ranges::any_of(peers_, [](const auto& each) {
    return each.second.reading || each.second.outcome.ok();
  });
}

void ClockPoller::EndRound() {
  std::optional<Basis> round = std::exchange(round_, std::nullopt);
  const bool decided =
      Tally() &&
      (HasHeardAnyone() || member_->cluster.conf_state().voters.size() == 1);
  Status outcome;
  for (const auto& [id, peer] : peers_) {
    // The plug-in's call has a time limit of its own.
    if (UsesLogClock() && peer.asking) return BeginRound();
    if (!peer.outcome.ok()) outcome = peer.outcome;
  }
  if (decided) tied_since_.reset();
  if (!outcome.ok() && !UsesLogClock()) {
    if (!had_leader_ && proposals_->leader() != MemberId()) return BeginRound();
    if (had_leader_ && !decided) {
      tied_since_ = tied_since_.value_or(loop_->Now());
      if (loop_->Now() - *tied_since_ < kTiePatience) return;
    }
    outcome = had_leader_ ? Status::Ok() : errors::NoLeader();
  }
  std::vector<Done> waiting;
  {
    const MutexLock lock(&mutex_);
    if (outcome.ok()) {
      checked_with_ = std::move(round->others);
      checked_offset_ = round->local_offset;
    }
    waiting.swap(waiting_);
  }
  WatchForSteps();
  // The clock may have jumped during the round.
  for (Done& done : waiting) {
    outcome.ok() ? AwaitChecked(std::move(done)) : done(outcome);
  }
}

bool ClockPoller::Tally() {
  std::vector<ClusterClock::Reading> readings;
  for (const auto& [id, peer] : peers_) {
    if (peer.reading && loop_->Now() - peer.read_at < kReadingLifetime) {
      readings.push_back(*peer.reading);
    }
  }
  const size_t majority = UsesLogClock() ? 1 : (readings.size() + 1) / 2 + 1;
  member_->wall.SetOthers(readings, majority);

  const Duration local = member_->wall.LocalOffset();
  const Duration outvoted_by = member_->wall.Agreed().SkewOf(local);
  Duration farthest = {};
  size_t agreeing = 1;
  for (const ClusterClock::Reading& reading : readings) {
    const Duration skew = reading.SkewOf(local);
    if (std::chrono::abs(skew) <= kSkewLimit) ++agreeing;
    if (std::chrono::abs(skew) > std::chrono::abs(farthest)) farthest = skew;
  }
  const bool decided =
      agreeing >= majority || std::chrono::abs(outvoted_by) > kSkewLimit;
  ReportSkew(decided ? outvoted_by : farthest, decided);
  return decided;
}

void ClockPoller::ReportSkew(Duration skew, bool decided) {
  skew_ = skew;
  Logger* const logger = member_->world.logger;
  if (std::chrono::abs(skew) <= kSkewLimit) {
    if (std::exchange(warned_at_, std::nullopt)) {
      logger->Info("this member's clock agrees with the others again");
    }
    return;
  }
  if (warned_at_ && loop_->Now() - *warned_at_ < kSkewReportInterval) return;
  warned_at_ = loop_->Now();
  const char* const message =
      UsesLogClock()
          ? "this machine's clock differs from the database's, which is used "
            "instead; synchronize both clocks"
      : decided
          ? "this member's clock differs from the majority's, which is used "
            "instead; synchronize this machine's clock"
          : "the members' clocks differ, and no majority decides, so keys may "
            "expire and history may be compacted early; synchronize the clocks";
  logger->Warn(message,
               {{skew > Duration::zero() ? "ahead-by" : "behind-by",
                 DurationText(std::chrono::round<std::chrono::milliseconds>(
                     std::chrono::abs(skew)))}});
}

}  // namespace strata::node
