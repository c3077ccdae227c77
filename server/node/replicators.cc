#include "server/node/replicators.h"

#include <future>
#include <string>
#include <utility>

#include "server/errors.h"

namespace strata::server {

Status Replicators::CheckBackend(const NodeOptions& options) {
  if (options.backend == BackendKind::kBtree) return Status::Ok();
  return UnimplementedError(
      "cluster members require the btree backend: --backend " +
      std::string(engine::BackendName(options.backend)) +
      " is for a single node only");
}

void Replicators::Use(std::unique_ptr<Replicator> replicator) {
  replicator_ = std::move(replicator);
  proposals_->Start(replicator_.get());
  member_->log = replicator_.get();
}

void Replicators::OpenAlone(LogPosition position, std::unique_ptr<Wal> wal) {
  const NodeOptions& options = member_->options;
  Use(std::make_unique<LocalReplicator>(
      member_->self, position, std::move(wal), options.max_wals,
      options.durability, machine_, member_->world.loop, member_->world.logger,
      &member_->counters));
}

void Replicators::OpenRaft(DataDir* dir, LogIndex applied) {
  RaftReplicator::Options options;
  options.start = {.hard_state = dir->hard_state,
                   .applied = applied,
                   .conf_state = member_->cluster.conf_state()};
  options.log_before = dir->snapshot_index;
  options.log_before_term = dir->snapshot_term;
  options.entries = std::move(dir->entries);
  auto raft = MakeRaft(std::move(options), std::move(dir->wal));
  proposals_->UseRaft(raft.get());
  Use(std::move(raft));
}

std::unique_ptr<RaftReplicator> Replicators::MakeRaft(
    RaftReplicator::Options options, std::unique_ptr<Wal> wal) {
  const NodeOptions& given = member_->options;
  const NodeWorld& world = member_->world;
  options.self = member_->self;
  options.heartbeat_interval = given.heartbeat_interval;
  options.election_timeout = given.election_timeout;
  options.pre_vote = given.pre_vote;
  options.election_tick_advance = given.initial_election_tick_advance;
  options.random_seed = proposals_->ids()->Next() ^ world.random_seed;
  options.max_wals = given.max_wals;
  options.max_log_bytes = given.max_log_bytes;
  options.snap_directory = DataPaths(given).snap;
  options.conf_state_in_log = member_->level.StoresConfState();
  return std::make_unique<RaftReplicator>(
      std::move(options),
      RaftReplicator::World{.env = world.env,
                            .loop = world.loop,
                            .log = world.log,
                            .transport = world.transport,
                            .logger = world.logger,
                            .counters = &member_->counters,
                            .space = member_->space.get()},
      std::move(wal), machine_);
}

void Replicators::Grow(std::function<void(const Status&)> done) {
  if (!proposals_->alone()) return done(Status::Ok());
  if (const Status status = member_->CheckTransport(); !status.ok()) {
    return done(status);
  }
  member_->world.loop->Post(
      [this, done = std::move(done)] { done(GrowNow()); });
}

// The log of a member that is alone is a raft log, and raft goes on where it
// ends. Nobody else has a vote yet, so this member leads as soon as its own
// vote is on the disk.
Status Replicators::GrowNow() {
  if (!proposals_->alone()) return Status::Ok();
  if (stays_alone_) return errors::Stopped();
  RETURN_IF_ERROR(CheckBackend(member_->options));
  auto* const local = static_cast<LocalReplicator*>(replicator_.get());
  RETURN_IF_ERROR(
      local->HandOver([this](std::unique_ptr<Wal> wal, LogPosition at) {
        RaftReplicator::Options options;
        options.start = {.hard_state = {.term = at.term,
                                        .vote = member_->self,
                                        .commit = at.last_index},
                         .applied = at.last_index,
                         .conf_state = member_->cluster.conf_state()};
        options.log_before = at.last_index;
        options.log_before_term = at.term;
        grown_ = MakeRaft(std::move(options), std::move(wal));
        return grown_.get();
      }));
  proposals_->UseRaft(grown_.get());
  member_->world.logger->Info(
      "switched to raft replication; members can now be added");
  start_raft_();
  return Status::Ok();
}

void Replicators::StayAlone() {
  std::promise<void> decided;
  member_->world.loop->Post([&] {
    stays_alone_ = true;
    decided.set_value();
  });
  decided.get_future().wait();
}

void Replicators::HandOver() {
  RaftReplicator* const raft = proposals_->raft();
  std::promise<MemberId> successor;
  member_->world.loop->Post(
      [&] { successor.set_value(raft->BestSuccessor()); });
  const MemberId to = successor.get_future().get();
  if (to == MemberId()) return;
  const auto moved = std::make_shared<std::promise<Status>>();
  raft->MoveLeader(to,
                   [moved](const Status& status) { moved->set_value(status); });
  moved->get_future().wait_for(member_->options.election_timeout);
}

}  // namespace strata::server
