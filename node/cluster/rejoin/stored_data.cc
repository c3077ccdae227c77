#include "node/cluster/rejoin/stored_data.h"

#include <memory>

#include "engine/meta.h"
#include "node/cluster/lineage/tracker.h"
#include "node/directory/data_dir.h"
#include "node/directory/read_only_store.h"

namespace strata::node::rejoin {
namespace {

ReadOnlyOptions ReaderOptionsOf(const Context& context) {
  return {.data_dir = context.options.data_dir,
          .wal_dir = context.options.wal_dir,
          .env = context.deps.env,
          .logger = Logger::Null(),
          // Borrowed, because no store outlives a call in this file.
          .clock = {std::shared_ptr<void>(), context.deps.loop}};
}

}  // namespace

StatusOr<Lineage> ReadLineage(const Context& context, const LogSummary& log) {
  if (log.lineage) return *log.lineage;
  // No leader has term 1, so the database's record would be that of a backup.
  if (log.last.term <= Term(1)) {
    ASSIGN_OR_RETURN(
        const auto opened,
        ReadOnlyStore::OpenAt(ReaderOptionsOf(context), log.commit));
    HistoryTracker tracker(context.deps.random_seed);
    tracker.Enable();
    RETURN_IF_ERROR(
        tracker.Load(opened->mutable_store(), {.term = log.last.term}));
    return tracker.history().lineage;
  }
  ASSIGN_OR_RETURN(const auto backend,
                   engine::btree::PinnedBackend::Open(
                       context.deps.env, DataPaths(context.options).database));
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  ASSIGN_OR_RETURN(const auto record,
                   view->Get(engine::Table::kMeta, engine::meta::kHistory));
  return DecodeHistory(record.value_or("")).value_or(History()).lineage;
}

Status CountKeys(const Context& context, DataSummary* data) {
  ASSIGN_OR_RETURN(const auto opened,
                   ReadOnlyStore::Open(ReaderOptionsOf(context)));
  data->revision = opened->store().revision();
  data->keys = static_cast<uint64_t>(opened->store().stats().keys);
  return Status::Ok();
}

}  // namespace strata::node::rejoin
