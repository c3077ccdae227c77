#include "server/replication/shared/roster.h"

#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/histogram.h"
#include "base/wire.h"

namespace strata::server {
namespace {

constexpr Duration kAnnounceInterval = std::chrono::seconds(2);
constexpr Duration kAnnounceRetry = std::chrono::milliseconds(250);
// An instance that has missed three announcements is no longer live.
constexpr Duration kAnnouncementLifetime = std::chrono::seconds(7);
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
      trouble_(context->trouble) {
  context_->on_applied = [this](const Envelope& header) { Applied(header); };
}

void Roster::LeaderPolled() {
  polled_ = true;
  Tick();
}

void Roster::Tick() {
  const bool due = context_->loop->Now() >= next_announcement_ ||
                   (failure_.ok() && announced_leading_ != context_->leading);
  if (due && polled_ && !in_flight_ && !left_ && context_->trouble.ok()) {
    Announce();
  }
  DropSilent();
  Publish();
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
  const uint64_t flags = (announced_leading_ ? kInstanceLeads : 0) |
                         (listed_ ? 0 : kInstanceStarts);
  appender_->Add(
      {.kind = Envelope::Kind::kProbe, .announcement = Encode(flags)},
      [this](const Status& status) {
        in_flight_ = false;
        // A full queue says nothing about the log.
        if (status.reason() != Reason::kTooManyRequests) failure_ = status;
        if (status.ok()) return Publish();
        next_announcement_ = context_->loop->Now() + kAnnounceRetry;
      });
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
  // Entries before this instance's first may be of any age.
  if (!listed_) return;
  if (record.id != self_) return Heard(std::move(record), flags);
  if (std::exchange(warned_of_twin_, true)) return;
  context_->logger->Warn(
      "another instance has this member ID, so the member list shows only one "
      "of them; do not copy data directories, and restart one with an empty "
      "directory",
      {{"member-id", HexId(self_.value())}, {"other-name", record.name}});
}

void Roster::Heard(snapshot::MemberRecord record, uint64_t flags) {
  const MemberId id = record.id;
  const Time now = context_->loop->Now();
  if (other_leader_ == id) other_leader_ = MemberId();
  {
    const MutexLock lock(&mutex_);
    const bool known = instances_.contains(id);
    if ((flags & kInstanceStops) != 0) {
      instances_.erase(id);
    } else if (known || instances_.size() < kMaxListedInstances) {
      if ((flags & kInstanceLeads) != 0) other_leader_ = id;
      instances_[id] = {std::move(record), now};
    }
  }
  if ((flags & kInstanceStarts) != 0) next_announcement_ = now;
  Tick();
}

void Roster::DropSilent() {
  const Time oldest = context_->loop->Now() - kAnnouncementLifetime;
  const MutexLock lock(&mutex_);
  std::erase_if(instances_, [&](const auto& instance) {
    return instance.first != self_ && instance.second.heard < oldest;
  });
  if (!instances_.contains(other_leader_)) other_leader_ = MemberId();
}

Status Roster::Trouble() const {
  RETURN_IF_ERROR(context_->trouble);
  RETURN_IF_ERROR(failure_);
  const bool fresh =
      context_->loop->Now() - confirmed_at_ <=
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

void Roster::Describe(ReplicatorStatus* status) const {
  status->leader = MemberId(leader_);
  if (status->leader != MemberId()) return;
  const MutexLock lock(&mutex_);
  status->leader = MemberId(leader_);
  status->trouble = trouble_;
}

}  // namespace strata::server
