#include "node/cluster/rejoin/rejoin.h"

#include <utility>

#include "base/check.h"
#include "base/format.h"
#include "base/shortage.h"
#include "node/cluster/rejoin/admissions.h"
#include "node/cluster/rejoin/applicant.h"
#include "node/cluster/rejoin/monitor.h"
#include "node/cluster/rejoin/old_files.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/first_log.h"
#include "node/directory/member_level.h"
#include "node/state/removed.h"
#include "raft/log.h"
#include "wal/wal.h"

namespace strata::node::rejoin {
namespace {

using Action = StartPlan::Action;
using Cause = StartPlan::Cause;
using Phase = Record::Phase;

// A damaged member that could still run returns to its old files if it is not
// replaced within this many election timeouts: the others may need its vote.
constexpr int kFallbackTimeouts = 10;

}  // namespace

Rejoin::Rejoin(const NodeOptions& options, const Deps& deps)
    : context_(options, deps), tasks_(deps.loop) {}

Rejoin::~Rejoin() = default;

void Rejoin::Prepare(const Start& start, const Prepared& done) {
  const StatusOr<StartFacts> facts = GatherFacts(start);
  if (!facts.ok()) return done(facts.status());
  const auto execute = [this, start, contents = facts->disk.contents,
                        done](const StartPlan& plan) {
    Execute(start, contents, plan, done);
  };
  const StartPlan plan = DecideStart(*facts);
  if (plan.cause != Cause::kNeedsPeers) return execute(plan);
  context_.deps.progress->set_rejoining(true);
  recovery_ = std::make_unique<Recovery>(&context_, *facts, start.recovery_id);
  if (Status started = recovery_->Start(execute); !started.ok()) done(started);
}

StatusOr<StartFacts> Rejoin::GatherFacts(const Start& start) {
  RETURN_IF_ERROR(LoadRecord());
  if (IsSuperseded(start.failure))
    RETURN_IF_ERROR(MarkSuperseded(start.former));
  const NodeOptions& options = context_.options;
  const Record& record = context_.record.get();
  const bool damaged = record.phase == Phase::kDamaged && !record.superseded;
  StartFacts facts{
      .flags = {.name = options.name,
                .auto_rejoin = true,
                .join_existing = !start.may_found,
                .force = options.force_new_cluster,
                .recover_from = start.recover_from,
                .new_recovery_id = !start.recovery_id.empty(),
                .discard_later_commits = start.discard_later_commits,
                .restore_flags = start.restore == Restore::kNamedBackup},
      .disk = {.failure = start.failure,
               .had_id = record.phase > Phase::kEmpty,
               .has_new_id = record.phase == Phase::kChosen,
               .replacement_agreed = record.agreed,
               .forgetful = record.forgetful,
               .superseded = record.superseded,
               .damage = damaged ? record.damage : ""}};
  // The files may be half set aside then.
  if (facts.disk.has_new_id) return facts;
  ASSIGN_OR_RETURN(facts.disk.contents,
                   Inspect(context_.deps.env, options, record.wal_dir));
  return facts;
}

void Rejoin::Execute(const Start& start, Contents contents,
                     const StartPlan& plan, const Prepared& done) {
  if (plan.cause == Cause::kNamedIsDamaged) {
    return done(plan.status.WithMessage(
        Format("{}; name another, or delete {} to use its data anyway",
               plan.status.message(), context_.record.path())));
  }
  if (plan.action == Action::kRefuse) return done(plan.status);
  if (!plan.status.ok()) context_.deps.logger->Warn(plan.status.message());
  if (plan.action == Action::kForce) return done(Force(start, plan));
  if (plan.cause == Cause::kHasNewId) return done(Finish());
  if (plan.action == Action::kOpen) {
    const Status kept = KeepData();
    return kept.ok() ? done(Finish()) : done(kept);
  }
  // Founding and restoring are decided once the Applicant has asked the peers.
  CHECK(plan.action == Action::kJoin);
  const Status saved = GiveUpId(start, contents, plan.cause);
  return saved.ok() ? FindId(start, contents, done) : done(saved);
}

StatusOr<NodeOptions> Rejoin::Force(const Start& start, const StartPlan& plan) {
  NodeOptions options = context_.options;
  Record record{.phase = Phase::kStarted, .wal_dir = options.wal_dir};
  if (plan.cause == Cause::kRecovery) {
    options.force_new_cluster = options.recovering = true;
    if (!start.discard_later_commits) record.recovered_log = recovery_->log();
  }
  RETURN_IF_ERROR(context_.record.Save(record));
  return options;
}

Status Rejoin::GiveUpId(const Start& start, Contents contents, Cause cause) {
  if (cause == Cause::kEmpty) {
    context_.deps.logger->Info(
        "auto-rejoin: the data directory is empty; looking for the cluster");
    if (context_.record.get().phase == Phase::kEmpty) return Status::Ok();
    return context_.record.Save(
        {.phase = Phase::kEmpty, .nonce = context_.NewNonce()});
  }
  if (cause == Cause::kSuperseded)
    RETURN_IF_ERROR(MarkSuperseded(start.former));
  if (contents == Contents::kLog) return MarkDamaged(start.failure);
  return MarkDamaged(DataLossError(
      Format("the log in {} is missing", DataPaths(context_.options).wal)));
}

void Rejoin::FindId(const Start& start, Contents contents,
                    const Prepared& done) {
  context_.deps.progress->set_rejoining(true);
  const Record& record = context_.record.get();
  if (start.recover_from == context_.options.name) {
    context_.deps.logger->Warn(
        "--recover-from names this member, which has no usable data; unless "
        "the cluster is already recovered, name another");
  }
  Applicant::Options options{.may_found = start.may_found,
                             .check_founding = start.check_founding,
                             .restore = start.restore};
  if (contents == Contents::kLog && !record.forgetful &&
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
  const std::string path =
      layout::InMember(context_.options.data_dir, layout::kRejoinLock);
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
    // A refusal would leave the cluster with a member that never starts.
    const auto level =
        MemberLevel(*record.admission.level, options.level, /*alone=*/false);
    options.level = level.ok() ? *level : record.admission.level;
    if (!level.ok()) {
      context_.deps.logger->Warn(
          "joining at the cluster's level; correct the flag before the next "
          "start",
          {{"error", level.status()}});
    }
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
  tasks_.Post([this, reply = std::move(reply)] {
    if (applicant_ != nullptr) return reply(applicant_->Describe());
    if (node_ == nullptr) {
      return reply(
          {.condition = PeerState::Condition::kWaiting,
           .log = recovery_ != nullptr ? recovery_->log() : std::nullopt,
           .data = recovery_ != nullptr ? recovery_->data() : std::nullopt});
    }
    PeerState state = DescribeNode(*node_);
    state.nonce = context_.record.get().nonce;
    state.founders = context_.record.get().founders;
    state.recovery_ids = context_.orders.recovery_ids;
    if (node_->history().lineage.origin == Origin::kCloned) {
      state.moved_log = context_.record.get().recovered_log;
    }
    reply(state);
  });
}

void Rejoin::Apply(const Application& application, bool certified,
                   std::function<void(StatusOr<Admission>)> reply) {
  tasks_.Post([this, application, certified, reply = std::move(reply)] {
    if (admissions_ == nullptr) {
      return reply(UnavailableError("the leader has stopped"));
    }
    admissions_->Apply(application, certified, reply);
  });
}

void Rejoin::Dialed(const Urls& urls) {
  tasks_.Post([this, urls] {
    if (applicant_ != nullptr) applicant_->Dialed(urls);
  });
}

bool MayHeal(const Status& failure) {
  // Such a member may hold the only copy of acknowledged writes.
  if (raft::IsLeaderLacksEntry(failure)) return false;
  return IsDamage(failure) || IsMemberRemoved(failure);
}

DataSummary DescribeData(Node& node) {
  return {.lineage = node.history().lineage,
          .revision = node.store()->revision(),
          .keys = static_cast<uint64_t>(node.store()->stats().keys)};
}

PeerState DescribeNode(Node& node) {
  const ReplicatorStatus status = node.replication();
  const snapshot::Membership membership = node.membership();
  // A node does not track which of its entries are writes.
  const LogSummary::Point last = {
      status.leader == MemberId() ? status.last_term : status.term,
      status.last_index};
  LogSummary log{.cluster = node.cluster_id(),
                 .member = node.member_id(),
                 .last = last,
                 .write = last,
                 .commit = status.committed};
  PeerState state{.condition = PeerState::Condition::kRunning,
                  .cluster = node.cluster_id(),
                  .log = std::move(log),
                  .data = DescribeData(node),
                  .id = node.member_id(),
                  .leader = status.leader,
                  .level = node.level()};
  for (const auto& [id, member] : membership.members) {
    state.members.push_back(member);
  }
  return state;
}

Status RejoinDisabledError() {
  return FailedPreconditionError(
      "the leader runs without --auto-rejoin; give all members that flag, or "
      "replace this member by hand and start it once without the flag");
}

}  // namespace strata::node::rejoin
