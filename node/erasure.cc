#include "node/erasure.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/format.h"
#include "base/mutex.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/change_reader.h"
#include "engine/store/pinned_reader.h"
#include "node/cluster/members/member_context.h"
#include "node/directory/snapshotter.h"
#include "node/leftovers.h"

namespace strata::node {
namespace {

// PushLog is repeated at this interval, because its entry may be lost, the
// snapshotter may be busy, or the disk may be full.
constexpr Duration kLogPushInterval = std::chrono::seconds(1);
constexpr Duration kLogPatience = std::chrono::minutes(1);
constexpr Duration kUploadPatience = std::chrono::seconds(30);
constexpr Duration kUploadPoll = std::chrono::milliseconds(100);

Remnant UnarchivedRemnant(const Status& cause) {
  return {
      .kind = Remnant::Kind::kLog,
      .description = Format("the log keeps it, because the archive still needs "
                            "the log ({}); repeat this once archiving works",
                            cause.message())};
}

// The archive deletes a base, and the changes after it, once the next base is
// older than the retention.
Remnant ArchiveRemnant(const ArchiveOptions& archive, int64_t wall_nanos) {
  Remnant remnant = {.kind = Remnant::Kind::kArchive,
                     .description = Format("the archive {}", archive.url)};
  if (archive.retention == Duration::zero()) {
    remnant.description += " keeps everything, because its retention is 0";
    return remnant;
  }
  remnant.description +=
      " keeps it until the next base is older than the retention";
  for (const Duration part :
       {Duration(wall_nanos), archive.base_interval, archive.retention}) {
    remnant.until += std::chrono::ceil<std::chrono::seconds>(part).count();
  }
  return remnant;
}

}  // namespace

struct Erasure::Outcome {
  Mutex mutex;
  std::optional<Status> status GUARDED_BY(mutex);
  ShrinkProgress shrink GUARDED_BY(mutex);
  bool abandoned GUARDED_BY(mutex) = false;
};

Erasure::~Erasure() {
  if (outcome_ == nullptr) return;
  const MutexLock lock(&outcome_->mutex);
  outcome_->abandoned = true;
}

Erasure::Done Erasure::Await(Stage stage, EraseStep step) {
  outcome_ = std::make_shared<Outcome>();
  stage_ = stage;
  progress_.step = step;
  progress_.blocked = false;
  return [outcome = outcome_](const Status& status) {
    const MutexLock lock(&outcome->mutex);
    outcome->status = status;
  };
}

StatusOr<bool> Erasure::Poll(const ArchiveOptions& archive) {
  RETURN_IF_ERROR(failure_);
  // Fail if the member has failed. After a failed write of the log or the
  // database, the erasure's steps would never finish.
  RETURN_IF_ERROR(deps_.member->failure());
  std::optional<Status> ended = Status::Ok();
  if (outcome_ != nullptr) {
    const MutexLock lock(&outcome_->mutex);
    ended = outcome_->status;
    if (stage_ == Stage::kDatabase) {
      progress_.written_bytes = outcome_->shrink.written_bytes;
      progress_.blocked = outcome_->shrink.blocker.has_value();
    }
  }
  if (progress_.blocked) deps_.blocked();
  if (ended) failure_ = Advance(*ended, archive);
  RETURN_IF_ERROR(failure_);
  return stage_ == Stage::kDone;
}

Status Erasure::Advance(const Status& status, const ArchiveOptions& archive) {
  const Time now = deps_.member->world.loop->Now();
  switch (stage_) {
    case Stage::kNothing:
      deps_.read_index(Await(Stage::kCatchUp, EraseStep::kCompaction));
      break;
    case Stage::kCatchUp:
      RETURN_IF_ERROR(status);
      ReadRevision();
      deps_.store->AfterCompactions(
          Await(Stage::kCompaction, EraseStep::kCompaction));
      break;
    case Stage::kCompaction:
      RETURN_IF_ERROR(NoteReader(status));
      deps_.store->PurgeIndex(Await(Stage::kIndex, EraseStep::kIndex));
      break;
    case Stage::kIndex:
      RETURN_IF_ERROR(status);
      ShrinkDatabase();
      break;
    case Stage::kDatabase:
      RETURN_IF_ERROR(NoteReader(status));
      if (!ReplacesLog()) return Finish(archive);
      stage_ = Stage::kArchive;
      log_deadline_ = now + kUploadPatience;
      [[fallthrough]];
    case Stage::kArchive:
      if (const StatusOr<bool> may = MayDropLog(now); !may.ok()) {
        result_.remnants.push_back(UnarchivedRemnant(may.status()));
        return Finish(archive);
      } else if (*may) {
        log_request_ = deps_.wal->Forget();
        log_from_ = deps_.member->log.load()->GetStatus().last_index + 1;
        log_deadline_ = now + kLogPatience;
        PushLog();
      }
      break;
    case Stage::kLog:
      if (deps_.wal->HasForgotten(log_request_)) return Finish(archive);
      RETURN_IF_ERROR(
          CheckLogPush(status, now).WithContext("cannot replace the log"));
      if (now >= next_push_) PushLog();
      break;
    case Stage::kDone:
      break;
  }
  return Status::Ok();
}

// The other steps still remove what the reader does not hold.
Status Erasure::NoteReader(const Status& status) {
  if (status.code() != Code::kAborted) return status;
  result_.remnants.push_back(
      {.kind = Remnant::Kind::kReader,
       .description = Format("the database keeps it for a reader ({}); close "
                             "or refresh the reader, and erase again",
                             status.message())});
  return Status::Ok();
}

void Erasure::ReadRevision() {
  const Revision at = std::max(deps_.store->compact_revision(), Revision());
  result_.revision = at;
  applied_ = deps_.store->applied();
  if (at == Revision()) return;
  const StatusOr<bool> deletes = engine::DeletesAny(
      *deps_.store, at, [](std::string_view) { return true; });
  result_.keeps_deleted_keys = deletes.ok() && *deletes;
}

void Erasure::ShrinkDatabase() {
  const Done done = Await(Stage::kDatabase, EraseStep::kDatabase);
  deps_.store->Shrink(
      [outcome = outcome_](const ShrinkProgress& step) {
        const MutexLock lock(&outcome->mutex);
        outcome->shrink = step;
        return !outcome->abandoned;
      },
      [done](const StatusOr<ShrinkProgress>& end) { done(end.status()); });
}

bool Erasure::ReplacesLog() const {
  return deps_.wal != nullptr && deps_.snapshotter != nullptr &&
         deps_.member->options.keep_log;
}

// An archive that lacks the entry of a purge cannot tell which keys to hide,
// and refuses all earlier points. After a crash, only the log has that entry.
StatusOr<bool> Erasure::MayDropLog(Time now) {
  if (upload_ == nullptr ||
      engine::KeptState(*deps_.store->Pin()->keyspace()).policy().purges == 0)
    return true;
  if (now < next_push_) return false;
  next_push_ = now + kUploadPoll;
  ASSIGN_OR_RETURN(const bool uploaded, upload_(applied_));
  if (uploaded || now < log_deadline_) return uploaded;
  return UnavailableError("it has not caught up within 30 s");
}

void Erasure::PushLog() {
  const MemberContext& member = *deps_.member;
  next_push_ = member.world.loop->Now() + kLogPushInterval;
  // A new member would otherwise be sent the old entries from memory.
  deps_.snapshotter->TakeAt(member.log.load()->GetStatus().last_index + 1,
                            /*withheld=*/applied_);
  deps_.log_entry(Await(Stage::kLog, EraseStep::kLog));
}

// A full disk, a lack of file descriptors and an election are temporary, so
// their errors are returned only after the deadline.
Status Erasure::CheckLogPush(const Status& logged, Time now) const {
  const bool late = now >= log_deadline_;
  if (late || logged.code() == Code::kDataLoss) RETURN_IF_ERROR(logged);
  Status taken = deps_.snapshotter->FailureFrom(log_from_);
  if (late || taken.code() != Code::kResourceExhausted) RETURN_IF_ERROR(taken);
  if (!late) return Status::Ok();
  // The error suggests a full disk, because the log itself reports no error if
  // it has no space for a new segment.
  return UnavailableError(
      "no raft snapshot has released it for a minute; check the free disk "
      "space");
}

Status Erasure::Finish(const ArchiveOptions& archive) {
  const NodeOptions& options = deps_.member->options;
  const NodeDeps& world = deps_.member->world;
  std::vector<Remnant>& remnants = result_.remnants;
  progress_.step = EraseStep::kLog;
  progress_.blocked = false;
  MemberLog log = MemberLog::kNone;
  if (deps_.wal != nullptr)
    log = stage_ == Stage::kLog ? MemberLog::kReplaced : MemberLog::kUnchanged;
  ASSIGN_OR_RETURN(const std::vector<std::string> left,
                   RemoveLeftovers(options, world, log));
  for (const std::string& text : left) {
    remnants.push_back({.kind = Remnant::Kind::kFiles, .description = text});
  }
  if (deps_.wal != nullptr && options.keep_log && !ReplacesLog()) {
    remnants.push_back(
        {.kind = Remnant::Kind::kLog,
         .description = Format("the backend \"mem\" needs all of {}; save a "
                               "snapshot, and restore it into a new directory",
                               DataPaths(options).wal)});
  }
  if (engine::KeptState(*deps_.store->Pin()->keyspace())
          .progress()
          .Total()
          .versions > 0) {
    remnants.push_back(
        {.kind = Remnant::Kind::kKept,
         .description = "kept history has the versions that rules cover, or "
                        "that a purge has saved; `stratactl purge` or the "
                        "library's purge removes those of a key"});
  }
  if (!archive.url.empty()) {
    remnants.push_back(ArchiveRemnant(archive, world.loop->WallNow()));
  }
  // A standby's log is the archive.
  if (deps_.wal == nullptr && world.source == nullptr) {
    remnants.push_back(
        {.kind = Remnant::Kind::kReplication,
         .description =
             "the shared log (PostgreSQL's tables) keeps it until later "
             "snapshots replace the old ones and the log is trimmed; "
             "PostgreSQL's own files and backups keep it longer, and other "
             "instances until they are erased"});
  }
  stage_ = Stage::kDone;
  world.logger->Info("erased compacted data",
                     {{"compact-revision", result_.revision.value()},
                      {"remnants", remnants.size()}});
  return Status::Ok();
}

}  // namespace strata::node
