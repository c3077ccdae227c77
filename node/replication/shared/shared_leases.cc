#include "node/replication/shared/shared_leases.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "engine/store/lease_table.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/entry_stamp.h"

namespace strata::node {
namespace {

// A longer wait for the log is an interruption. A client that renews after a
// third of the shortest TTL survives a shorter one.
constexpr Duration kLongestSilence = std::chrono::seconds(1);
// For clients that reconnect later than the leader.
constexpr Duration kGrace = std::chrono::seconds(1);
constexpr Duration kProbeAhead = std::chrono::seconds(1);
constexpr Duration kProbeInterval = std::chrono::milliseconds(300);
// How long another instance leaves a question to the leader, and how long the
// asker waits. An earlier release does not answer.
constexpr Duration kAnswerDelay = std::chrono::milliseconds(500);
constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
// By then a leader has made up for an interruption, if it affected the leader.
constexpr Duration kInterruptionMemory = std::chrono::seconds(10);
constexpr size_t kMaxAnswerBytes = 256 << 10;

// A probe's note about leases: its fields, and the values of the first.
constexpr uint32_t kNoteTypeField = 5;
constexpr uint32_t kNoteNumbersField = 6;
constexpr uint64_t kNoteQuestion = 1;
constexpr uint64_t kNoteAnswer = 2;
constexpr uint64_t kNoteExtension = 3;

Envelope LeaseNote(uint64_t type, std::string_view numbers = "",
                   LogIndex basis = {}) {
  Envelope header = {.kind = Envelope::Kind::kProbe, .basis = basis};
  wire::AppendUint(&header.announcement, kNoteTypeField, type);
  wire::AppendBytes(&header.announcement, kNoteNumbersField, numbers);
  return header;
}

bool ConsumeNanoseconds(std::string_view* numbers, Duration* duration) {
  uint64_t count = 0;
  if (!ConsumeVarint64(numbers, &count) || count > INT64_MAX) return false;
  *duration = std::chrono::nanoseconds(count);
  return true;
}

void AppendNanoseconds(std::string* numbers, Duration duration) {
  AppendVarint64(numbers, std::chrono::nanoseconds(duration).count());
}

}  // namespace

LeaseId SharedLeases::NewLeaseId() {
  const MutexLock lock(&mutex_);
  return LeaseId(static_cast<int64_t>(random_.Between(1, INT64_MAX)));
}

void SharedLeases::RenewLease(LeaseId id,
                              std::function<void(StatusOr<int64_t>)> reply) {
  appender_->Add({.kind = Envelope::Kind::kRenew, .lease = id},
                 [this, id, reply = std::move(reply)](const Status& applied) {
                   if (!applied.ok()) return reply(applied);
                   const auto lease = context_->deps.store->leases().Find(id);
                   if (!lease) return reply(errors::LeaseNotFound());
                   ++renewed_;
                   reply(lease->ttl_seconds);
                 });
}

// A lease ends only through the log, however long it is overdue here.
StatusOr<Duration> SharedLeases::LeaseTimeLeft(LeaseId id) const {
  const MutexLock lock(&mutex_);
  const auto left = clocks_.LeastLeft(id, context_->loop->Now());
  if (!left) return errors::LeaseNotFound();
  return *left;
}

std::vector<LeaseId> SharedLeases::Leases() const {
  const MutexLock lock(&mutex_);
  std::vector<LeaseId> ids;
  ids.reserve(clocks_.by_due().size());
  for (const auto& [due, id] : clocks_.by_due()) ids.push_back(id);
  return ids;
}

LeaseClocks::Commit SharedLeases::LastCommit() const {
  return {.index = context_->state.index(),
          .after = context_->caught_up_to,
          .before = context_->loop->Now()};
}

void SharedLeases::Load() {
  asked_.reset();
  RenewAll({.index = context_->state.index(), .before = context_->loop->Now()});
}

void SharedLeases::RenewAll(const LeaseClocks::Commit& commit) {
  const auto leases = context_->deps.store->leases().List();
  const MutexLock lock(&mutex_);
  clocks_ = {};
  for (const engine::LeaseRecord& lease : leases) {
    clocks_.Renew(lease.id, lease.ttl_seconds, commit, kGrace);
  }
  settled_.NotifyAll();
}

void SharedLeases::AwaitKnown() {
  const Time deadline = context_->Deadline();
  const MutexLock lock(&mutex_);
  while (!clocks_.all_known() && !failing_ &&
         context_->loop->Now() < deadline) {
    settled_.WaitFor(&mutex_, kProbeInterval);
  }
}

void SharedLeases::Applied(const Envelope& header) {
  if (header.kind == Envelope::Kind::kRestartLeases)
    return RenewAll(LastCommit());
  if (header.kind == Envelope::Kind::kProbe) return Noted(header);
  if (header.lease == LeaseId()) return;
  const auto lease = context_->deps.store->leases().Find(header.lease);
  if (header.kind == Envelope::Kind::kExpire &&
      header.writer == appender_->writer()) {
    ++expired_;
  }
  const MutexLock lock(&mutex_);
  if (!lease) return clocks_.Forget(header.lease);
  if (header.kind == Envelope::Kind::kRenew || !clocks_.Contains(lease->id)) {
    clocks_.Renew(lease->id, lease->ttl_seconds, LastCommit());
  }
}

void SharedLeases::Noted(const Envelope& header) {
  uint64_t type = 0;
  std::string_view numbers;
  wire::Reader reader(header.announcement);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kNoteTypeField) type = field.varint;
    if (field.number == kNoteNumbersField) numbers = field.bytes;
  }
  const LeaseClocks::Commit commit = LastCommit();
  Duration pause = {};
  if (type == kNoteQuestion && header.writer != appender_->writer() &&
      commit.after) {
    heard_ = Question{.index = commit.index,
                      .at = heard_ ? heard_->at : commit.before};
  } else if (type == kNoteAnswer && header.basis < commit.index) {
    if (heard_ && header.basis >= heard_->index) heard_.reset();
    if (asked_ && header.basis >= asked_->index) Learn(header.basis, numbers);
  } else if (type == kNoteExtension && ConsumeNanoseconds(&numbers, &pause)) {
    const MutexLock lock(&mutex_);
    clocks_.Extend(pause, kGrace, commit);
  }
}

void SharedLeases::Learn(LogIndex basis, std::string_view numbers) {
  const Time now = context_->loop->Now();
  const MutexLock lock(&mutex_);
  LeaseClocks::Left left;
  for (uint64_t id = 0; ConsumeVarint64(&numbers, &id) &&
                        ConsumeNanoseconds(&numbers, &left.least) &&
                        ConsumeNanoseconds(&numbers, &left.most);) {
    left.id = LeaseId(static_cast<int64_t>(id));
    clocks_.Learn(left, basis, asked_->at, now);
  }
  settled_.NotifyAll();
}

void SharedLeases::Polled(const StatusOr<bool>& leader, Time began) {
  polled_ = true;
  const Time now = context_->loop->Now();
  if (leader.status().code() == Code::kDataLoss) {
    ++context_->failovers;
    context_->Report(
        "the replication log may have lost renewals; every lease gets its full "
        "TTL",
        leader.status());
  } else if (!leader.ok()) {
    context_->Report(
        "cannot take part in the choice of a leader; without one, no lease "
        "expires and the replication log is not trimmed",
        leader.status());
  }
  if (!leader.ok() || now - context_->reached_at > kLongestSilence) {
    context_->Interrupt(context_->reached_at);
  }
  if (leader.ok()) context_->reached_at = now;
  SetLeading(leader.ok() && *leader);
  // This call would have reported a failover before the probe.
  if (!probed_ || began < probed_->until) return;
  const Time sent = std::exchange(probed_, std::nullopt)->from;
  if (MayExpire()) ExpireDueAt(sent);
}

void SharedLeases::SetLeading(bool leading) {
  if (!leading) probed_.reset();
  if (context_->leading.exchange(leading) == leading) return;
  // The holders of overdue leases may have lost their instance with the leader.
  if (leading && !context_->interruption)
    context_->Interrupt(context_->loop->Now());
  context_->logger->Info(leading ? "this instance leads the replication log"
                                 : "this instance no longer leads");
}

bool SharedLeases::InContact() const {
  return context_->leading && context_->trouble.ok() &&
         context_->loop->Now() - context_->reached_at <= kLongestSilence;
}

bool SharedLeases::MayExpire() const {
  return InContact() && !context_->interruption &&
         restarted_for_ == context_->failovers;
}

void SharedLeases::Tick() {
  const Time now = context_->loop->Now();
  auto& interruption = context_->interruption;
  if (interruption && !context_->leading &&
      now - interruption->until > kInterruptionMemory) {
    interruption.reset();
  }
  if (in_flight_ > 0 || !polled_) return;
  if (!context_->trouble.ok() || !context_->caught_up_to) return;
  MutexLock lock(&mutex_);
  if (clocks_.by_due().empty()) {
    restarted_for_ = context_->failovers;
    interruption.reset();
    heard_.reset();
    asked_.reset();
    return;
  }
  const Time due = clocks_.by_due().begin()->first;
  const bool known = clocks_.all_known();
  lock.Unlock();
  if (known) asked_.reset();
  const bool is_alone = context_->leading && !context_->may_have_peers;
  const bool is_unanswered = asked_ && now - asked_->at > kAnswerTimeout;
  if (restarted_for_ != context_->failovers ||
      (!known && (is_alone || is_unanswered))) {
    return Restart();
  }
  if (!known) return Ask();
  if (heard_ && (context_->leading || now - heard_->at > kAnswerDelay)) {
    // The asker may lead now, and not know how long the log was down.
    return interruption && !context_->leading ? Extend(due) : Answer();
  }
  if (!InContact() || probed_) return;
  if (interruption) return Extend(due);
  if (due <= now || (due <= now + kProbeAhead && next_attempt_ <= now)) Probe();
}

void SharedLeases::Send(const Envelope& header,
                        std::function<void(bool ok)> done) {
  ++in_flight_;
  appender_->Add(header, [this, sent = context_->loop->Now(),
                          done = std::move(done)](const Status& status) {
    --in_flight_;
    if (!status.ok()) context_->Interrupt(context_->written_at);
    if (context_->loop->Now() - sent > kLongestSilence)
      context_->Interrupt(sent);
    if (done != nullptr) done(status.ok());
    const MutexLock lock(&mutex_);
    failing_ = !status.ok();
    settled_.NotifyAll();
  });
}

void SharedLeases::Restart() {
  const auto covered = std::exchange(context_->interruption, std::nullopt);
  Send({.kind = Envelope::Kind::kRestartLeases},
       [this, covered, count = context_->failovers](bool ok) {
         if (ok) restarted_for_ = count;
         if (!ok && covered) context_->Interrupt(covered->from);
       });
}

// An extension may invalidate an answer, so the question is repeated.
void SharedLeases::Ask() {
  const Time sent = context_->loop->Now();
  if (sent < next_attempt_) return;
  next_attempt_ = sent + kAnswerTimeout / 2;
  Send(LeaseNote(kNoteQuestion), [this, sent](bool ok) {
    if (ok && !asked_)
      asked_ = Question{.index = context_->state.index(), .at = sent};
  });
}

void SharedLeases::Answer() {
  heard_.reset();
  MutexLock lock(&mutex_);
  const std::vector<LeaseClocks::Left> all =
      clocks_.List(context_->loop->Now());
  lock.Unlock();
  std::string numbers;
  for (const LeaseClocks::Left& left : all) {
    AppendVarint64(&numbers, static_cast<uint64_t>(left.id.value()));
    AppendNanoseconds(&numbers, left.least);
    AppendNanoseconds(&numbers, left.most);
    if (numbers.size() < kMaxAnswerBytes && &left != &all.back()) continue;
    Send(LeaseNote(kNoteAnswer, numbers, context_->state.index()), nullptr);
    numbers.clear();
  }
}

void SharedLeases::Extend(Time first_due) {
  const auto covered = *std::exchange(context_->interruption, std::nullopt);
  const Duration pause = covered.until - covered.from;
  if (pause < kProbeInterval && first_due > context_->loop->Now() + kGrace)
    return;
  std::string numbers;
  AppendNanoseconds(&numbers, pause);
  Send(LeaseNote(kNoteExtension, numbers), [this, covered](bool ok) {
    if (!ok) context_->Interrupt(covered.from);
  });
}

// Once the probe is applied, so is every renewal from before it was sent.
void SharedLeases::Probe() {
  const Time sent = context_->loop->Now();
  next_attempt_ = sent + kProbeInterval;
  Send({.kind = Envelope::Kind::kProbe},
       [this, sent, written = context_->written_at](bool) {
         // The log may have stalled long before the probe.
         if (context_->interruption) return context_->Interrupt(written);
         const MutexLock lock(&mutex_);
         if (!clocks_.by_due().empty() &&
             clocks_.by_due().begin()->first <= sent) {
           probed_ = SharedContext::Interval{.from = sent,
                                             .until = context_->loop->Now()};
         }
       });
}

void SharedLeases::ExpireDueAt(Time time) {
  std::vector<LeaseId> expired;
  {
    const MutexLock lock(&mutex_);
    for (const auto& [due, id] : clocks_.by_due()) {
      if (due > time || std::ssize(expired) == limits::kMaxPendingRevokes)
        break;
      expired.push_back(id);
    }
  }
  in_flight_ += expired.size();
  for (const LeaseId id : expired) {
    const auto request = std::make_shared<etcdserverpb::InternalRaftRequest>();
    request->mutable_lease_revoke()->set_id(id.value());
    context_->deps.name_root(request.get());
    SetEntryTime(context_->deps.wall_now(), request.get());
    auto proposal = std::make_unique<Proposal>();
    proposal->request = request.get();
    proposal->bytes = request->ByteSizeLong();
    proposal->proposed = context_->loop->Now();
    // The reply holds the request, which must live until then. No probe is sent
    // during the wait, so the expiry must notice a stalled log itself.
    proposal->reply = [this, request, sent = proposal->proposed](
                          const StatusOr<ApplyResult>&) {
      --in_flight_;
      if (context_->loop->Now() - sent > kLongestSilence) {
        context_->Interrupt(sent);
      }
    };
    appender_->Add({.kind = Envelope::Kind::kExpire,
                    .lease = id,
                    .basis = context_->state.index()},
                   std::move(proposal));
  }
}

}  // namespace strata::node
