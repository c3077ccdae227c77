#include "node/workers.h"

#include <utility>
#include <vector>

#include "engine/history/read/skips.h"
#include "node/cluster/members/leader_client.h"
#include "node/common/errors.h"
#include "node/state/history_age.h"

namespace strata::node {

void Workers::Start(LogIndex snapshot_index, AppliedPosition* applied) {
  const NodeOptions& options = member_->options;
  if (options.backend != BackendKind::kMem) {
    snapshotter_ = std::make_unique<Snapshotter>(
        options, member_->world, member_->level, store_, &member_->cluster,
        proposals_->replicator(), snapshot_index, &member_->counters);
    applied->SetSnapshotter(snapshotter_.get());
  }
  StartCompactor();
}

void Workers::StartCompactor() {
  compactor_ = std::make_unique<AutoCompactor>(
      member_->options.auto_compaction, member_->world.loop,
      AutoCompactor::Store{
          [store = store_] { return store->revision(); },
          [requests = requests_](Revision revision, auto done) {
            requests->Compact(revision, std::move(done));
          },
          [member = member_, proposals = proposals_] {
            return !proposals->elects_leader() ||
                   member->EstablishedTerm() != Term();
          },
          [store = store_, clocks = clocks_,
           period = member_->options.auto_compaction.period,
           age = HistoryAge(store_, member_->options.auto_compaction.period,
                            member_->world.logger)]() mutable {
            const std::optional<int64_t> now = clocks->AgingNow(period);
            const Revision keep = now ? age.OldestToKeep(*now) : Revision();
            return keep > std::max(store->retained_revision(), Revision(1))
                       ? keep
                       : Revision();
          },
          [store = store_](int64_t count) {
            const auto before = engine::RevisionBefore(*store, count);
            return before.ok() ? *before : Revision();
          }},
      member_->world.logger);
  compactor_->Start();
}

void Workers::MakeChecker() {
  const NodeDeps& world = member_->world;
  checker_ = std::make_unique<CorruptionChecker>(
      member_->options.corruption_check,
      CorruptionChecker::World{
          .self = member_->self,
          .loop = world.loop,
          .worker = world.helper != nullptr ? world.helper : world.flusher,
          .store = store_,
          .logger = world.logger,
          .leads =
              [member = member_] {
                return member->EstablishedTerm() != Term();
              },
          .others =
              [member = member_] {
                std::vector<MemberId> others;
                for (const auto& [id, other] :
                     member->cluster.membership().members) {
                  if (id != member->self) others.push_back(id);
                }
                return others;
              },
          .hashes_compact_revision = member_->level.AllHashCompactRevision(),
          .ask =
              [client = world.leader_client](MemberId other, Revision revision,
                                             auto reply) {
                if (client == nullptr) return reply(errors::NotCapable());
                client->HashKv(other, revision, std::move(reply));
              },
          .read_index =
              [proposals = proposals_](auto done) {
                proposals->ReadIndex(std::move(done));
              },
          .raise = [requests = requests_](
                       MemberId wrong) { requests->RaiseCorrupt(wrong); }});
}

}  // namespace strata::node
