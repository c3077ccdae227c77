#include "extras/archive/restore/scratch_store.h"

#include "extras/archive/restore/replay.h"

namespace strata::archive {

ScratchStore::ScratchStore() = default;
ScratchStore::~ScratchStore() = default;

StatusOr<std::unique_ptr<ScratchStore>> ScratchStore::Open(
    const Archive& archive, const RestorePlan& plan, const std::string& parent,
    const ReplayOptions& options) {
  std::unique_ptr<ScratchStore> scratch(new ScratchStore());
  ASSIGN_OR_RETURN(scratch->dir_, node::ScratchDir::Below(options.env, parent,
                                                          archive.RandomId()));
  ASSIGN_OR_RETURN(
      scratch->replayer_,
      ReplayPlan(archive, plan, scratch->dir_->Path("store"), options));
  return scratch;
}

Status ScratchStore::Advance(const Archive& archive, const RestorePlan& plan,
                             const ReplayOptions& options) {
  return ContinueReplay(archive, plan, options, replayer_.get());
}

const engine::Store& ScratchStore::store() const { return replayer_->store(); }

Position ScratchStore::position() const { return replayer_->position(); }

}  // namespace strata::archive
