#include "strata/election.h"

#include <utility>

#include "base/format.h"
#include "base/status.h"
#include "node/common/lock_queue.h"
#include "recipes/queue_place.h"

namespace strata {
namespace {

Leader ToLeader(const KeyValue& kv) {
  return {.key = std::string(kv.key),
          .value = std::string(kv.value),
          .created = kv.create_revision,
          .revision = kv.mod_revision};
}

// Returns the leader, and sets *revision to the revision of that read.
StatusOr<std::optional<Leader>> FirstOf(const Db* db, std::string_view name,
                                        Revision* revision) {
  if (db == nullptr) return InvalidArgumentError("the Db is null");
  const LockQueue queue(name);
  ASSIGN_OR_RETURN(const RangeResult first, db->Range(queue.Oldest()));
  ASSIGN_OR_RETURN(const std::vector<Record> records, Decode(first));
  *revision = first.revision;
  if (records.empty()) return std::optional<Leader>();
  return std::optional<Leader>(ToLeader(*records.front()));
}

}  // namespace

Election::Election(const Session& session, std::string_view name)
    : name_(Format("election {}", name)),
      place_(std::make_unique<QueuePlace>(session, name)) {}

Election::~Election() = default;

Status Election::Campaign(std::string_view value, Duration timeout) {
  if (place_->held()) return Proclaim(value, timeout);
  return place_->Take(value, timeout).WithContext(name_);
}

StatusOr<bool> Election::TryCampaign(std::string_view value, Duration timeout) {
  StatusOr<bool> won = place_->TryTake(value, timeout);
  if (!won.ok()) return won.status().WithContext(name_);
  return won;
}

Status Election::Proclaim(std::string_view value, Duration timeout) {
  return place_->Write(value, timeout).WithContext(name_);
}

Status Election::Resign(Duration timeout) {
  return place_->Leave(timeout).WithContext(name_);
}

Status Election::BeginCampaign(std::string_view value,
                               std::function<void(const Status&)> done) {
  return place_->BeginTake(value, std::move(done)).WithContext(name_);
}

void Election::Stop() { place_->Stop(); }
bool Election::leads() const { return place_->held(); }
Compare Election::StillLeads() const { return place_->Owned(); }
const std::string& Election::key() const { return place_->key(); }
Revision Election::revision() const { return place_->created(); }

StatusOr<std::optional<Leader>> GetLeader(const Db* db, std::string_view name) {
  Revision revision;
  return FirstOf(db, name, &revision);
}

StatusOr<std::unique_ptr<LeaderReader>> LeaderReader::Open(
    Db* db, std::string_view name) {
  std::unique_ptr<LeaderReader> reader(new LeaderReader(db, name));
  RETURN_IF_ERROR(reader->Look());
  return reader;
}

Status LeaderReader::Look() {
  Revision revision;
  ASSIGN_OR_RETURN(leader_, FirstOf(db_, name_, &revision));
  const LockQueue queue(name_);
  // One revision early, for the reason in PlaceMonitor::Watch.
  ASSIGN_OR_RETURN(std::unique_ptr<WatchReader> reader,
                   db_->Watch({.range = queue.range(), .start = revision}));
  seen_ = revision;
  changes_ = {};
  next_ = 0;
  look_ = false;
  is_new_ = leader_.has_value();
  const std::lock_guard lock(mutex_);
  reader_.swap(reader);
  if (stopped_) reader_->Stop();
  return Status::Ok();
}

void LeaderReader::Take(const WatchedChange& change) {
  if (change.kv->mod_revision <= seen_) return;
  if (leader_.has_value() && change.kv->key != leader_->key) return;
  if (change.is_delete) {
    look_ = leader_.has_value();  // to find the successor
    return;
  }
  // If there was no leader, the first new candidate leads.
  leader_ = ToLeader(*change.kv);
  is_new_ = true;
}

StatusOr<std::optional<Leader>> LeaderReader::Next(Duration timeout) {
  for (bool waited = false; !stopped();) {
    if (look_) RETURN_IF_ERROR(Look());
    while (!is_new_ && !look_ && next_ < changes_.changes.size()) {
      Take(changes_.changes[next_++]);
    }
    if (look_) continue;
    if (std::exchange(is_new_, false)) return leader_;
    if (std::exchange(waited, true)) break;
    auto next = reader_->Next(timeout);
    // The next events were compacted, so read the current leader instead.
    look_ = next.status().code() == Code::kOutOfRange;
    if (look_) continue;
    if (!next.ok()) return next.status();
    changes_ = std::move(*next).value_or(WatchedChanges());
    next_ = 0;
  }
  return std::optional<Leader>();
}

bool LeaderReader::stopped() {
  const std::lock_guard lock(mutex_);
  return stopped_;
}

void LeaderReader::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  reader_->Stop();
}

}  // namespace strata
