#include "server/rejoin/rejoin.h"

#include <utility>

#include "base/shortage.h"
#include "server/directory/data_dir.h"
#include "server/directory/first_log.h"
#include "server/rejoin/admissions.h"
#include "server/rejoin/applicant.h"
#include "server/rejoin/monitor.h"
#include "server/rejoin/old_files.h"
#include "server/state/removed.h"
#include "wal/wal.h"

namespace strata::server::rejoin {
namespace {

using Phase = Record::Phase;

// A damaged member that could still run returns to its old files if it is not
// replaced within this many election timeouts: the others may need its vote.
constexpr int kFallbackTimeouts = 10;

}  // namespace

Rejoin::Rejoin(const NodeOptions& options, const Deps& deps)
    : context_(options, deps), strand_(deps.loop) {}

Rejoin::~Rejoin() = default;

void Rejoin::Prepare(const Start& start, const Prepared& done) {
  if (Status loaded = LoadRecord(); !loaded.ok()) return done(loaded);
  if (start.recovery_id.empty() || !start.failure.ok() ||
      context_.record.get().phase == Phase::kChosen ||
      !Wal::Exists(context_.deps.env, DataPaths(context_.options).wal)) {
    return FindId(start, done);
  }
  context_.deps.progress->set_rejoining(true);
  recovery_ = std::make_unique<Recovery>(&context_, start.recover_from,
                                         start.recovery_id);
  const Status started =
      recovery_->Start([this, start, done](Recovery::Verdict verdict) {
        Recover(start, verdict, done);
      });
  if (!started.ok()) done(started);
}

void Rejoin::Recover(const Start& start, Recovery::Verdict verdict,
                     const Prepared& done) {
  if (verdict == Recovery::Verdict::kStart) {
    context_.deps.logger->Warn(
        "--recover-from has no effect, because the cluster needs no recovery",
        {{"recovery-id", start.recovery_id}});
    return FindId(start, done);
  }
  if (verdict == Recovery::Verdict::kReplace) {
    const Status marked = MarkSuperseded(start.former);
    return marked.ok() ? FindId(start, done) : done(marked);
  }
  if (const Record& record = context_.record.get();
      record.phase == Phase::kDamaged && !record.superseded) {
    return done(FailedPreconditionError(
        "--recover-from names a damaged member (" + record.damage +
        "); name another, or delete " + context_.record.path() +
        " to use its data anyway"));
  }
  NodeOptions options = context_.options;
  const Status saved = context_.record.Save(
      {.phase = Phase::kStarted, .wal_dir = options.wal_dir});
  if (!saved.ok()) return done(saved);
  options.force_new_cluster = options.recovering = true;
  done(options);
}

void Rejoin::FindId(const Start& start, const Prepared& done) {
  const StatusOr<bool> needs_id = Assess(start);
  if (!needs_id.ok()) return done(needs_id.status());
  if (!*needs_id) return done(Finish());
  context_.deps.progress->set_rejoining(true);
  const Record& record = context_.record.get();
  if (start.recover_from == context_.options.name) {
    context_.deps.logger->Warn(
        "--recover-from names this member, which has no usable data; unless "
        "the cluster is already recovered, name another");
  }
  Applicant::Options options{.may_found = start.may_found,
                             .check_founding = start.check_founding};
  const auto contents =
      Inspect(context_.deps.env, context_.options, record.wal_dir);
  if (contents.ok() && *contents == Contents::kLog && !record.forgetful &&
      (start.failure.ok() || (start.was_running && IsDamage(start.failure)))) {
    options.deadline =
        context_.deps.loop->Now() + context_.Timeouts(kFallbackTimeouts);
  }
  applicant_ = std::make_unique<Applicant>(&context_, options);
  const Status started = applicant_->Start([this, done](const Status& status) {
    if (!status.ok()) return done(status);
    if (context_.record.get().phase == Phase::kDamaged) {
      context_.deps.logger->Warn(
          "auto-rejoin: this member was not replaced; running on its old files "
          "until the cluster can replace it");
    }
    done(Finish());
  });
  if (!started.ok()) done(started);
}

// Two processes that read the same nonce would get the same id.
Status Rejoin::LockRecord() {
  Env* const env = context_.deps.env;
  const std::string path = context_.record.path() + ".lock";
  RETURN_IF_ERROR(env->MakeDirs(DirName(path)));
  ASSIGN_OR_RETURN(lock_, env->Open(path, OpenMode::kCreate));
  return lock_->Lock();
}

Status Rejoin::LoadRecord() {
  // On a full disk no process can have created the lock, or save a record.
  if (Status locked = LockRecord();
      locked.code() != Code::kResourceExhausted || IsShortage(locked)) {
    RETURN_IF_ERROR(locked);
  }
  return context_.record.Load(context_.deps.logger);
}

StatusOr<bool> Rejoin::Assess(const Start& start) {
  if (IsSuperseded(start.failure))
    RETURN_IF_ERROR(MarkSuperseded(start.former));
  const Record& record = context_.record.get();
  if (IsMemberRemoved(start.failure) && !record.agreed) return start.failure;
  if (record.phase == Phase::kChosen) return false;
  ASSIGN_OR_RETURN(
      const Contents contents,
      Inspect(context_.deps.env, context_.options, record.wal_dir));
  if (contents == Contents::kLog && context_.options.force_new_cluster) {
    RETURN_IF_ERROR(start.failure);
    RETURN_IF_ERROR(context_.record.Save(
        {.phase = Phase::kStarted, .wal_dir = context_.options.wal_dir}));
    return false;
  }
  if (contents == Contents::kNothing && record.phase <= Phase::kEmpty) {
    context_.deps.logger->Info(
        "auto-rejoin: the data directory is empty; looking for the cluster");
    if (record.phase == Phase::kEmpty) return true;
    RETURN_IF_ERROR(context_.record.Save(
        {.phase = Phase::kEmpty, .nonce = context_.NewNonce()}));
    return true;
  }
  Status damage = start.failure;
  if (contents != Contents::kLog) {
    damage = DataLossError("the log in " + DataPaths(context_.options).wal +
                           " is missing");
  }
  if (damage.ok() && !record.agreed && !record.forgetful) {
    RETURN_IF_ERROR(KeepData());
    return false;
  }
  RETURN_IF_ERROR(MarkDamaged(damage));
  return true;
}

// The old id is already removed, and must not vote with the other old members.
Status Rejoin::MarkSuperseded(const PeerState& former) {
  if (context_.record.get().superseded) return Status::Ok();
  Record record{.phase = Phase::kDamaged,
                .nonce = context_.NewNonce(),
                .damage = "the cluster was recovered without this member",
                .agreed = true,
                .forgetful = true,
                .superseded = true,
                .wal_dir = context_.options.wal_dir};
  for (const snapshot::MemberRecord& member : former.members) {
    if (member.id == former.id) {
      record.learner = member.is_learner && !member.becomes_voter;
    } else {
      record.peers.push_back(member.peer_urls);
    }
  }
  return context_.record.Save(record);
}

Status Rejoin::MarkDamaged(const Status& damage) {
  if (context_.record.get().superseded) {
    context_.deps.logger->Warn(
        "auto-rejoin: the cluster was recovered from another member; this one "
        "rejoins it, and sets its files aside");
    return Status::Ok();
  }
  const Record record = context_.Damaged(damage);
  if (!record.agreed) context_.Count(Step::kDamageFound, record.damage);
  context_.deps.logger->Error(
      "auto-rejoin: the data directory is damaged; its files stay in place "
      "until the leader replaces this member",
      {{"data-dir", context_.options.data_dir}, {"error", record.damage}});
  return context_.record.Save(record);
}

// The files may have been repaired, or written by a start without the option.
Status Rejoin::KeepData() {
  const Record& old = context_.record.get();
  const std::string& wal_dir = context_.options.wal_dir;
  if (old.phase == Phase::kStarted && old.wal_dir == wal_dir) {
    return Status::Ok();
  }
  const bool has_nonce = old.nonce != 0;
  const Status saved =
      context_.record.Save({.phase = Phase::kStarted,
                            .founders = old.founders,
                            .initial_cluster = old.initial_cluster,
                            .peers = old.peers,
                            .diverged = old.diverged,
                            .admission = old.admission,
                            .wal_dir = wal_dir});
  // A member with a full disk can still serve reads.
  const bool full =
      saved.code() == Code::kResourceExhausted && !IsShortage(saved);
  return full && !has_nonce ? Status::Ok() : saved;
}

// The log is created before the record gives up the id, and the node opens only
// after that. So a crash neither loses the id nor lets it be used twice.
Status Rejoin::CreateLog() {
  const Deps& deps = context_.deps;
  Record record = context_.record.get();
  if (const uint64_t set = std::exchange(record.set_aside, 0); set != 0) {
    RETURN_IF_ERROR(SetAside(deps.env, context_.options, set));
    RETURN_IF_ERROR(context_.record.Save(record));
    context_.Count(Step::kSetAside, SetPath(context_.options, set));
    deps.logger->Warn("auto-rejoin: set the old files aside",
                      {{"path", SetPath(context_.options, set)}});
  }
  const DataPaths paths(context_.options);
  if (!Wal::Exists(deps.env, paths.wal)) {
    const ExistingCluster& ids = record.admission.cluster;
    RETURN_IF_ERROR(
        Wal::Create(deps.env, paths.wal,
                    EncodeLogOwner({.member = ids.self, .cluster = ids.id}),
                    {.segment_bytes = context_.options.wal_segment_bytes},
                    deps.logger)
            .status());
  }
  RETURN_IF_ERROR(deps.env->SyncDir(DirName(paths.wal)));
  record.phase = Phase::kStarted;
  record.wal_dir = context_.options.wal_dir;
  return context_.record.Save(record);
}

StatusOr<NodeOptions> Rejoin::Finish() {
  const Record& record = context_.record.get();
  const bool is_new = record.phase == Phase::kChosen;
  if (is_new) RETURN_IF_ERROR(CreateLog());
  NodeOptions options = context_.options;
  if (record.joining()) options.join = record.admission.cluster;
  if (record.admission.level && (is_new || record.joining())) {
    options.level = record.admission.level;
  }
  if (!record.initial_cluster.empty()) {
    options.initial_cluster = record.initial_cluster;
  }
  return options;
}

void Rejoin::Attach(const OpenNode& open,
                    std::function<void(const Status&)> replace) {
  node_ = open.node;
  applicant_ = nullptr;
  auto orders = ReadOrders(context_.deps.env, context_.options.data_dir);
  if (orders.ok()) context_.orders = *std::move(orders);
  admissions_ = std::make_unique<Admissions>(&context_, open);
  monitor_ = std::make_unique<Monitor>(&context_, open, std::move(replace));
}

void Rejoin::Detach() {
  monitor_ = nullptr;
  admissions_ = nullptr;
  lock_ = nullptr;
  node_ = nullptr;
}

void Rejoin::Describe(std::function<void(const PeerState&)> reply) {
  strand_.Post([this, reply = std::move(reply)] {
    if (applicant_ != nullptr) return reply(applicant_->Describe());
    if (node_ == nullptr) {
      return reply({.condition = PeerState::Condition::kWaiting});
    }
    PeerState state = DescribeNode(*node_);
    state.nonce = context_.record.get().nonce;
    state.founders = context_.record.get().founders;
    state.recovery_ids = context_.orders.recovery_ids;
    reply(state);
  });
}

void Rejoin::Apply(const Application& application, bool certified,
                   std::function<void(StatusOr<Admission>)> reply) {
  strand_.Post([this, application, certified, reply = std::move(reply)] {
    if (admissions_ == nullptr) {
      return reply(UnavailableError("the leader has stopped"));
    }
    admissions_->Apply(application, certified, reply);
  });
}

void Rejoin::Dialed(const Urls& urls) {
  strand_.Post([this, urls] {
    if (applicant_ != nullptr) applicant_->Dialed(urls);
  });
}

bool MayHeal(const Status& failure) {
  return IsDamage(failure) || IsMemberRemoved(failure);
}

PeerState DescribeNode(const Node& node) {
  PeerState state{.condition = PeerState::Condition::kRunning,
                  .cluster = node.cluster_id(),
                  .id = node.member_id(),
                  .leader = node.replication().leader,
                  .level = node.level()};
  for (const auto& [id, member] : node.membership().members) {
    state.members.push_back(member);
  }
  return state;
}

Status RejoinDisabledError() {
  return FailedPreconditionError(
      "the leader runs without --auto-rejoin; give all members that flag, or "
      "replace this member by hand and start it once without the flag");
}

}  // namespace strata::server::rejoin
