// The part of Replicators that writes a sorted load past the log.
#include "node/member_machine.h"
#include "node/replication/local_replicator.h"
#include "node/replicators.h"

namespace strata::node {

// Whatever follows the log, now or later, needs every record there: other
// members, the processes of a shared store, and an archive. The history is
// tracked as long as a store may return to its archive.
bool Replicators::TakesLoads() const {
  return HasPrivateLog() && local_ != nullptr && raft_ == nullptr &&
         member_->world.apply_hook == nullptr && !member_->history.enabled() &&
         member_->options.backend == BackendKind::kBtree;
}

std::optional<StatusOr<Revision>> Replicators::Load(
    const engine::SortedPuts& puts, std::string_view by,
    const std::function<void(const std::function<void()>&)>& on_loop) {
  std::optional<StatusOr<Revision>> result;
  if (!TakesLoads()) return result;
  engine::Store* const store = parts_.store;
  const auto load = [&](const engine::Store::IngestPuts& ingest) {
    MemberMachine* const machine = parts_.machine;
    if (machine->IsHalted() || !machine->applier()->AdmitsAll()) return;
    const auto space = parts_.proposals->TryAdmit(puts);
    if (!space.has_value()) return;
    const Revision before = store->revision();
    const engine::Stamp stamp = {
        .micros = engine::Stamp::MicrosOf(member_->wall.WallNow()), .by = by};
    StatusOr<Revision> after =
        local_->CommitUnlogged(before, [&](LogIndex index, Term term) {
          return ingest(puts, stamp, index, term);
        });
    if (!after.ok() || *after > before) result = std::move(after);
  };
  // The background work may wait for the loop, so it must be paused first.
  store->Ingest([&](const engine::Store::IngestPuts& ingest) {
    on_loop([&] { load(ingest); });
  });
  return result;
}

}  // namespace strata::node
