#include "raft/group/snapshots.h"

#include <algorithm>
#include <optional>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "snapshot/snap_file.h"
#include "snapshot/state_file.h"

namespace strata::raft {
namespace {

class CheckedStateFile final : public IncomingSnapshot {
 public:
  explicit CheckedStateFile(IncomingOptions::Target target)
      : target_(std::move(target)),
        checker_(Format("the received {}", target_.path)) {}

  Status Write(std::string_view bytes) override {
    const uint64_t offset = checker_.offset();
    RETURN_IF_ERROR(checker_.Add(bytes));
    return target_.write(offset, bytes);
  }
  Status Finish() override { return checker_.Finish(); }

 private:
  const IncomingOptions::Target target_;
  snapshot::StateChecker checker_;
};

}  // namespace

// One snapshot, from the capture of its state until its file is obsolete.
class GroupSnapshots::Job {
 public:
  explicit Job(Snapshot of) : snapshot(std::move(of)) {}

  LogIndex index() const { return snapshot.metadata.index; }
  void SetWork(std::function<Status()> work) {
    const MutexLock lock(&mutex_);
    work_ = std::move(work);
  }
  // Returns once the snapshot's file is written. If a thread that sends the
  // snapshot calls this before the saver's loop does, that thread writes the
  // file itself. Any thread.
  Status Save() {
    const MutexLock lock(&mutex_);
    if (work_ != nullptr) saved_ = std::exchange(work_, nullptr)();
    if (!saved_.ok()) is_useless = true;
    return saved_;
  }

  const Snapshot snapshot;
  bool is_captured = true;  // bound to the node's loop
  // Set if the snapshot's file could not be written, or is damaged.
  std::atomic<bool> is_useless = false;

 private:
  Mutex mutex_;
  std::function<Status()> work_ GUARDED_BY(mutex_);
  Status saved_ GUARDED_BY(mutex_);
};

GroupSnapshots::GroupSnapshots(World world, const Snapshot& newest)
    : world_(std::move(world)),
      durable_index_(newest.metadata.index),
      durable_commands_(CommandsIn(newest)) {
  if (durable_index_ > LogIndex()) newest_ = std::make_shared<Job>(newest);
}

IncomingOptions GroupSnapshots::Incoming() {
  return {.filter = [](IncomingOptions::Target target) {
    return std::make_unique<CheckedStateFile>(std::move(target));
  }};
}

void GroupSnapshots::Take(const Snapshot& state) {
  is_taking_ = true;
  const auto job = newest_ = std::make_shared<Job>(state);
  job->is_captured = false;
  world_.applier->loop()->Post([this, job] {
    StateMachine::Saver saver;
    if (world_.applier->is_halted() ||
        !world_.applier->Guard("StateMachine::Snapshot", [&] {
          saver = world_.applier->machine()->Snapshot();
        })) {
      return;
    }
    job->SetWork([this, &job = *job, saver = std::move(saver)] {
      return Write(job, saver);
    });
    world_.loop->Post([this, job] { Captured(job); });
    world_.saver->Post([this, job] {
      const Status status = job->Save();
      world_.loop->Post([this, job, status] { Saved(job, status); });
    });
  });
}

void GroupSnapshots::Captured(const std::shared_ptr<Job>& job) {
  job->is_captured = true;
  if (is_cancelled_) return;
  for (const auto& offer : std::exchange(offers_, {})) offer();
}

// Writes a local snapshot through ReceiveDatabase, so that its file is named
// and made durable in the same way as one received from the leader.
Status GroupSnapshots::Write(const Job& job, const StateMachine::Saver& saver) {
  ASSIGN_OR_RETURN(const auto file,
                   ReceiveDatabase(world_.env, world_.loop, world_.counters,
                                   world_.directory, job.index(),
                                   /*number=*/0, [] {}));
  uint64_t file_bytes = 0;
  const auto save = [&](std::ostream& out) {
    Status saved;
    if (world_.applier->Guard("StateMachine::Saver",
                              [&] { saved = saver(out); }))
      return saved;
    return EtcdError(Reason::kStopped);
  };
  RETURN_IF_ERROR(
      snapshot::WriteState(job.index(), save, [&](std::string_view bytes) {
        file_bytes += bytes.size();
        return is_cancelled_ ? EtcdError(Reason::kStopped) : file->Write(bytes);
      }));
  RETURN_IF_ERROR(file->Finish());
  last_file_bytes_ = file_bytes;
  const SnapshotMetadata& metadata = job.snapshot.metadata;
  return snapshot::WriteSnapFile(world_.env, world_.directory,
                                 {.index = metadata.index,
                                  .term = metadata.term,
                                  .conf_state = metadata.conf_state,
                                  .data = job.snapshot.data});
}

// Only the entries up to the previous snapshot are released. The log keeps the
// later ones, so that a member that lags only a little needs no snapshot.
void GroupSnapshots::Saved(const std::shared_ptr<Job>& job,
                           const Status& status) {
  if (is_cancelled_) return;
  const auto done = [this, job](const Status& outcome) {
    is_taking_ = false;
    if (outcome.ok()) return Recorded(job->snapshot);
    world_.logger->Warn("failed to take a snapshot, so the log grows",
                        {{"error", outcome}});
  };
  // A newer snapshot may have been installed from the leader while this one was
  // being saved.
  if (!status.ok() || job->index() <= durable_index_) return done(status);
  const SnapshotMetadata& metadata = job->snapshot.metadata;
  replica_->SnapshotTaken({metadata.index, metadata.term, metadata.conf_state},
                          /*release=*/durable_index_, done);
}

void GroupSnapshots::Recorded(const Snapshot& snapshot) {
  if (is_cancelled_) return;
  durable_index_ = std::max(durable_index_, snapshot.metadata.index);
  durable_commands_ = std::max(durable_commands(), CommandsIn(snapshot));
  world_.saver->Post(
      [this, newest = durable_index_] { RemoveOlderFiles(newest); });
}

// Removes the snapshot files before `index`. Files after it stay, because they
// may have been received and still wait to be installed.
void GroupSnapshots::RemoveOlderFiles(LogIndex index) const {
  const auto remove = [&]() -> Status {
    RETURN_IF_ERROR(
        RemoveStaleSnapshots(world_.env, world_.directory, index - 1));
    ASSIGN_OR_RETURN(const auto names, world_.env->List(world_.directory));
    // The name of a .snap file is TERM-INDEX.snap, with 16 hex digits in each
    // number.
    const std::string end = Hex16(index.value()) + ".snap";
    for (const std::string& name : names) {
      if (name.ends_with(".snap") && name.size() == 17 + end.size() &&
          name.substr(17) < end) {
        RETURN_IF_ERROR(world_.env->Remove(JoinPath(world_.directory, name)));
      }
    }
    return Status::Ok();
  };
  if (const Status status = remove(); !status.ok())
    world_.logger->Warn("failed to remove an old snapshot",
                        {{"error", status}});
}

// Raft rejects a snapshot from before the receiver was added.
bool GroupSnapshots::NewestServes(MemberId to) const {
  if (newest_ == nullptr || newest_->is_useless) return false;
  const SnapshotMetadata& metadata = newest_->snapshot.metadata;
  return replica_->TermAt(metadata.index).has_value() &&
         Configuration::From(metadata.conf_state).Contains(to);
}

void GroupSnapshots::Offer(
    Message message, const Snapshot& state,
    std::function<void(StatusOr<OutgoingSnapshot>)> done) {
  if (!NewestServes(message.to)) {
    if (is_taking_)
      return done(UnavailableError("an earlier snapshot is still being saved"));
    Take(state);
  }
  auto offer = [this, job = newest_, message = std::move(message),
                done = std::move(done)] { done(Outgoing(message, job)); };
  newest_->is_captured ? offer() : offers_.push_back(std::move(offer));
}

OutgoingSnapshot GroupSnapshots::Outgoing(Message message,
                                          const std::shared_ptr<Job>& job) {
  message.snapshot = job->snapshot;
  const auto write = [this, job](const OutgoingSnapshot::Sink& sink) {
    RETURN_IF_ERROR(job->Save());
    const auto file =
        world_.env->Open(IncomingDatabasePath(world_.directory, job->index()),
                         OpenMode::kReadOnly);
    Status status = file.ok() ? snapshot::CopyState(**file, job->index(), sink)
                              : file.status();
    // The next offer takes a new snapshot, which also replaces the bad file.
    if (!file.ok() || status.code() == Code::kDataLoss) job->is_useless = true;
    return status;
  };
  return {.message = std::move(message),
          .write_database = write,
          .database_bytes = last_file_bytes_,
          .done = nullptr};
}

Status GroupSnapshots::Restore(const Snapshot& snapshot) {
  const LogIndex index = snapshot.metadata.index;
  const std::string path = IncomingDatabasePath(world_.directory, index);
  const auto file = world_.env->Open(path, OpenMode::kReadOnly);
  if (file.status().code() == Code::kNotFound)
    return DataLossError(Format("{} is missing", path));
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(last_file_bytes_, (*file)->Size());
  RETURN_IF_ERROR(snapshot::ReadState(**file, index, [&](std::istream& in) {
    Status restored;
    const Status ran = FaultDomain::RunCallback(
        [&] { restored = world_.applier->machine()->Restore(in); });
    return (ran.ok() ? restored : InternalError(ran.message()))
        .WithContext(Format("StateMachine::Restore of {}", path));
  }));
  world_.applier->set_applied(CommandsIn(snapshot));
  return Status::Ok();
}

void GroupSnapshots::Install(const Snapshot& snapshot,
                             std::function<void(const Status&)> done) {
  world_.applier->loop()->Post([this, snapshot, done = std::move(done)] {
    if (world_.applier->is_halted()) return;
    const Status status = Restore(snapshot);
    if (!status.ok()) world_.applier->Halt();
    world_.loop->Post([this, snapshot, done, status] {
      if (is_cancelled_) return;
      if (status.ok()) {
        newest_ = std::make_shared<Job>(snapshot);
        Recorded(snapshot);
      }
      done(status);
    });
  });
}

}  // namespace strata::raft
