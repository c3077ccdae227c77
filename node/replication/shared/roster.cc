#include "node/replication/shared/roster.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/histogram.h"
#include "base/wire.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

constexpr Duration kAnnounceInterval = std::chrono::seconds(2);
constexpr Duration kAnnounceRetry = std::chrono::milliseconds(250);
// An instance that has missed three announcements is no longer live.
constexpr Duration kAnnouncementLifetime = std::chrono::seconds(7);
// Within this time, a running instance repeats its announcement, and this one
// reads the repetition.
constexpr Duration kSignOfLifeTimeout = std::chrono::seconds(5);
constexpr Duration kLeaveTimeout = std::chrono::seconds(1);
constexpr size_t kMaxListedInstances = 1024;

// The fields and flags of an announcement.
constexpr uint32_t kInstanceIdField = 1;
constexpr uint32_t kInstanceNameField = 2;
constexpr uint32_t kInstanceUrlField = 3;
constexpr uint32_t kInstanceFlagsField = 4;
constexpr uint64_t kInstanceLeads = 1;
constexpr uint64_t kInstanceStarts = 2;
constexpr uint64_t kInstanceStops = 4;
constexpr uint64_t kInstanceUsesServices = 8;
// 1.4.0 does without these features unless all instances announce them.
constexpr uint64_t kInstanceHashesLogins = 16;
constexpr uint64_t kInstanceKeepsDeadlines = 32;
constexpr uint64_t kInstanceKeepsHistory = 64;

// Whether a running server of a release before 1.2.0 has announced `flags`.
// The later releases all announce the same.
bool IsTooOld(uint64_t flags) {
  return (flags & (kInstanceStops | kInstanceKeepsHistory)) == 0;
}

bool DecodeAnnouncement(std::string_view bytes, snapshot::MemberRecord* record,
                        uint64_t* flags) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kInstanceIdField) record->id = MemberId(field.varint);
    if (field.number == kInstanceNameField) record->name = field.bytes;
    if (field.number == kInstanceUrlField) {
      record->client_urls.emplace_back(field.bytes);
    }
    if (field.number == kInstanceFlagsField) *flags = field.varint;
  }
  return reader.ok() && record->id != MemberId();
}

Status NotAnnounced() {
  return UnavailableError(
      "this instance has not caught up with the replication log, or the log "
      "does not accept its writes");
}

}  // namespace

Roster::Roster(SharedContext* context, Appender* appender)
    : context_(context),
      appender_(appender),
      self_(context->deps.self),
      services_(dynamic_cast<LogServices*>(context->deps.world->replication)),
      started_(context->loop->Now()),
      trouble_(context->trouble),
      thread_(context, "strata-announce") {
  if (services_ == nullptr) repeats_ = false;
  context_->may_have_peers = true;
  context_->on_applied = [this](const Envelope& header) { Applied(header); };
}

void Roster::LeaderPolled() {
  polled_ = true;
  Tick();
}

void Roster::Tick() {
  const Time now = context_->loop->Now();
  if (polled_ && !left_ && context_->trouble.ok()) {
    if (services_ != nullptr && !thread_.busy() && now >= next_repetition_) {
      Repeat();
    }
    const bool due = (now >= next_announcement_ &&
                      (wanted_ || !AllHave(kInstanceUsesServices))) ||
                     (failure_.ok() && announced_leading_ != context_->leading);
    if (due && repeats_.has_value() && !in_flight_) Announce();
  }
  DropSilent();
  context_->may_have_peers =
      !repeats_.has_value() || HasPeers() || warned_of_twin_;
  Publish();
}

uint64_t Roster::Flags() const {
  return kInstanceHashesLogins | kInstanceKeepsDeadlines |
         kInstanceKeepsHistory | (context_->leading ? kInstanceLeads : 0) |
         (repeats_.value_or(false) ? kInstanceUsesServices : 0);
}

bool Roster::HasPeers() const {
  const MutexLock lock(&mutex_);
  return instances_.size() > instances_.count(self_);
}

bool Roster::AllHave(uint64_t flag) const {
  const MutexLock lock(&mutex_);
  return (Flags() & flag) != 0 &&
         std::ranges::all_of(instances_, [&](const auto& one) {
           return one.first == self_ || (one.second.flags & flag) != 0;
         });
}

std::string Roster::Encode(uint64_t flags) const {
  const NodeOptions& options = *context_->deps.options;
  std::string bytes;
  wire::AppendUint(&bytes, kInstanceIdField, self_.value());
  wire::AppendBytes(&bytes, kInstanceNameField, options.name);
  for (const std::string& url : options.advertise_client_urls) {
    wire::AppendBytes(&bytes, kInstanceUrlField, url);
  }
  wire::AppendUint(&bytes, kInstanceFlagsField, flags);
  return bytes;
}

void Roster::Announce() {
  in_flight_ = true;
  announced_leading_ = context_->leading;
  next_announcement_ = context_->loop->Now() + kAnnounceInterval;
  wanted_ = false;
  const uint64_t flags = Flags() | (listed_ ? 0 : kInstanceStarts);
  appender_->Add(
      {.kind = Envelope::Kind::kProbe, .announcement = Encode(flags)},
      [this](const Status& status) {
        in_flight_ = false;
        // A full queue says nothing about the log.
        if (status.reason() != Reason::kTooManyRequests) failure_ = status;
        if (status.ok()) return Publish();
        wanted_ = true;
        next_announcement_ = context_->loop->Now() + kAnnounceRetry;
      });
}

void Roster::Repeat() {
  const Time began = context_->loop->Now();
  next_repetition_ = began + kAnnounceInterval;
  thread_.Run(
      [this, bytes = Encode(Flags() | kInstanceUsesServices)] {
        return services_->Announce(bytes);
      },
      [this, began](const auto& others) { Repeated(began, others); });
}

void Roster::Repeated(
    Time began,
    const StatusOr<std::vector<LogServices::Announcement>>& others) {
  repetition_failure_ = Status::Ok();
  if (others.status().code() == Code::kUnimplemented) {
    repeats_ = false;
  } else if (!others.ok()) {
    // Only the follower decides that the log is lost.
    repetition_failure_ = UnavailableError(others.status().message());
    context_->Report("cannot write to the replication log", others.status());
    context_->Interrupt(context_->written_at);
    next_repetition_ = context_->loop->Now() + kAnnounceRetry;
  } else {
    repeats_ = true;
    repeated_at_ = context_->loop->Now();
    context_->written_at = std::max(context_->written_at, began);
    for (const LogServices::Announcement& other : *others) {
      Instance instance = {.record = {}, .heard = began - other.age};
      if (DecodeAnnouncement(other.bytes, &instance.record, &instance.flags)) {
        if (IsTooOld(instance.flags)) saw_old_release_ = true;
        Heard(std::move(instance));
      }
    }
  }
  Tick();
}

void Roster::Applied(const Envelope& header) {
  if (header.announcement.empty()) return;
  snapshot::MemberRecord record;
  uint64_t flags = 0;
  if (!DecodeAnnouncement(header.announcement, &record, &flags)) return;
  if (header.writer == appender_->writer()) {
    listed_ = true;
    confirmed_at_ = context_->loop->Now();
    const MutexLock lock(&mutex_);
    instances_[self_] = {std::move(record), confirmed_at_};
    return;
  }
  if (IsTooOld(flags)) saw_old_release_ = true;
  // Entries before this instance's first may be of any age.
  const bool has_just_stopped =
      (flags & kInstanceStops) != 0 && context_->caught_up_to;
  if (!listed_ && !has_just_stopped) return;
  const Time now = context_->loop->Now();
  Heard({std::move(record), now, flags});
  if ((flags & kInstanceStarts) != 0) {
    next_announcement_ = now;
    ++starts_;
  }
  Tick();
}

// A repetition may be older than what the log has said since.
void Roster::Heard(Instance instance) {
  const MemberId id = instance.record.id;
  const bool stops = (instance.flags & kInstanceStops) != 0;
  if (id == self_) {
    if (stops || instance.heard < started_) return;
    if (std::exchange(warned_of_twin_, true)) return;
    return context_->logger->Warn(
        "another instance has this member ID, so the member list shows only "
        "one of them; do not copy data directories, and restart one with an "
        "empty directory",
        {{"member-id", HexId(self_.value())},
         {"other-name", instance.record.name}});
  }
  const auto stopped = stopped_.find(id);
  if (stopped != stopped_.end() && stopped->second > instance.heard) return;
  const MutexLock lock(&mutex_);
  const auto known = instances_.find(id);
  if (known != instances_.end() && known->second.heard > instance.heard) return;
  if (other_leader_ == id) other_leader_ = MemberId();
  if (stops) {
    instances_.erase(id);
    if (stopped_.size() < kMaxListedInstances) stopped_[id] = instance.heard;
  } else if (known != instances_.end() ||
             instances_.size() < kMaxListedInstances) {
    if ((instance.flags & kInstanceLeads) != 0) other_leader_ = id;
    instances_[id] = std::move(instance);
  }
}

void Roster::DropSilent() {
  const Time oldest = context_->loop->Now() - kAnnouncementLifetime;
  std::erase_if(stopped_, [&](const auto& one) { return one.second < oldest; });
  const MutexLock lock(&mutex_);
  std::erase_if(instances_, [&](const auto& instance) {
    return instance.first != self_ && instance.second.heard < oldest;
  });
  if (!instances_.contains(other_leader_)) other_leader_ = MemberId();
}

Status Roster::Trouble() const {
  RETURN_IF_ERROR(context_->trouble);
  RETURN_IF_ERROR(failure_);
  RETURN_IF_ERROR(repetition_failure_);
  // A repetition does not show that this instance keeps up with the log.
  const Time confirmed =
      std::max(confirmed_at_,
               std::min(repeated_at_, context_->caught_up_to.value_or(Time())));
  const bool fresh =
      context_->loop->Now() - confirmed <=
      kAnnounceInterval + context_->deps.options->replication_timeout;
  return listed_ && fresh ? Status::Ok() : NotAnnounced();
}

void Roster::Publish() {
  const MemberId listed = context_->leading ? self_ : other_leader_;
  if (listed != MemberId() && std::exchange(last_leader_, listed) != listed) {
    Bump(&context_->deps.counters->leader_changes);
  }
  const MutexLock lock(&mutex_);
  trouble_ = Trouble();
  const bool led = listed != MemberId();
  leader_ = trouble_.ok() ? (led ? listed : kUnlistedLeader).value() : 0;
  // A library that leads does not know the servers' options, so the server with
  // the lowest ID stands in.
  context_->deps.set_leader_duties(
      trouble_.ok() && (led ? listed : instances_.begin()->first) == self_);
  published_.NotifyAll();
}

void Roster::AwaitListed() {
  const Time deadline = context_->Deadline();
  const MutexLock lock(&mutex_);
  while (!trouble_.ok() && context_->loop->Now() < deadline) {
    published_.WaitFor(&mutex_, kAnnounceRetry);
  }
}

void Roster::Leave() {
  if (leader_ == 0) return;
  const auto applied = std::make_shared<std::promise<void>>();
  const std::future<void> done = applied->get_future();
  const bool posted = context_->Submit([this, applied] {
    left_ = true;
    appender_->Add({.kind = Envelope::Kind::kProbe,
                    .announcement = Encode(kInstanceStops)},
                   [applied](const Status&) { applied->set_value(); });
  });
  if (posted) done.wait_for(kLeaveTimeout);
}

std::vector<snapshot::MemberRecord> Roster::List() const {
  const MutexLock lock(&mutex_);
  std::vector<snapshot::MemberRecord> records;
  records.reserve(instances_.size());
  for (const auto& [id, instance] : instances_) {
    records.push_back(instance.record);
  }
  return records;
}

// An announcement from before this start may be that of a server that has
// stopped since, so only a later one counts.
Status Roster::CheckReleases() {
  if (!saw_old_release_) return Status::Ok();
  const Time deadline = context_->loop->Now() + kSignOfLifeTimeout;
  const MutexLock lock(&mutex_);
  while (context_->loop->Now() < deadline) {
    for (const auto& [id, instance] : instances_) {
      if (id == self_ || !IsTooOld(instance.flags) ||
          instance.heard <= started_) {
        continue;
      }
      return FailedPreconditionError(
          Format("instance {} runs a Strata that is too old to run beside this "
                 "release; upgrade all instances to 1.4.0 first, or stop all "
                 "instances for the upgrade",
                 HexId(id.value())));
    }
    published_.WaitFor(&mutex_, kAnnounceRetry);
  }
  return Status::Ok();
}

void Roster::Describe(ReplicatorStatus* status) const {
  status->leader = MemberId(leader_);
  if (status->leader != MemberId()) return;
  const MutexLock lock(&mutex_);
  status->leader = MemberId(leader_);
  status->trouble = trouble_;
}

}  // namespace strata::node
