#include "node/member_store.h"

#include <memory>
#include <utility>

#include "engine/store/open_store.h"
#include "node/limits/space/disk_space.h"
#include "node/replication/log_before_store.h"
#include "node/storage_settings.h"

namespace strata::node {

namespace {

engine::IndexFileOptions IndexFilesOf(const MemberContext& member) {
  engine::IndexFileOptions files = member.options.index_file;
  const bool any =
      files.changes > 0 && member.options.backend != BackendKind::kMem;
  files.env = any ? member.world.env : nullptr;
  files.directory = DataPaths(member.options).index;
  files.owner = member.self.value();
  files.value_bytes = IndexValueBytes(member.options);
  files.converts = member.options.index_value_bytes.has_value();
  if (member.options.backend == BackendKind::kBtree) {
    files.residence = engine::Residence::Of(member.options.btree);
  }
  return files;
}

engine::WorkOptions WorkOf(const MemberContext& member) {
  const bool embedded_alone =
      member.options.checkpoint_on_stop && member.world.transport == nullptr;
  return {
      .hashes_compactions = !embedded_alone || member.world.observer != nullptr,
      .yields_disk = !embedded_alone ||
                     member.options.durability.mode != DurabilityMode::kNone,
      .spares_cpu = !member.options.checkpoint_on_stop};
}

}  // namespace

engine::StoreOptions MakeStoreOptions(MemberContext* member) {
  engine::StoreOptions options;
  options.level = member->level;
  options.batch_interval = member->options.batch_interval;
  options.batch_changes = member->options.batch_changes;
  options.scrub = member->options.scrub;
  options.shrink = member->options.shrink;
  options.index_file = IndexFilesOf(*member);
  options.cache_bytes = member->options.cache_bytes;
  options.cache_budget = member->options.cache_budget;
  options.flusher = member->world.flusher;
  options.helper = member->world.helper;
  options.on_fatal = [member](const Status& status) { member->Fail(status); };
  options.on_damage = [member](const Status& damage, bool halted) {
    member->damage.Report(damage, halted);
  };
  options.before_flush = LogBeforeStore(&member->log);
  // The last call may come after the member is destroyed.
  options.after_flush = [weak = std::weak_ptr(member->space),
                         next =
                             member->world.after_flush](const Status& status) {
    if (const auto space = weak.lock()) space->Refresh();
    if (next != nullptr) next(status);
  };
  return options;
}

StatusOr<MemberStore> OpenMemberStore(MemberContext* member, DataDir* dir) {
  MemberStore opened;
  const engine::StoreOptions options = MakeStoreOptions(member);
  ASSIGN_OR_RETURN(opened.store,
                   engine::OpenStore(std::move(dir->backend), options,
                                     WorkOf(*member), member->world.logger));
  const NodeDeps& world = member->world;
  const engine::BackendSizes sizes = opened.store->Sizes();
  StorageSettings::Of(member->options, sizes).Log(world.logger);
  WarnOfIgnoredOptions(
      member->options, sizes,
      world.discard_logger != nullptr ? world.discard_logger : world.logger);
  if (dir->alone && member->world.transport == nullptr) return opened;
  auto replaceable =
      std::make_unique<ReplaceableStore>(std::move(opened.store));
  opened.replaceable = replaceable.get();
  opened.store = std::move(replaceable);
  return opened;
}

}  // namespace strata::node
