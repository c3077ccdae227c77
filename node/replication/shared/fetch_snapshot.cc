#include "node/replication/shared/fetch_snapshot.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/format.h"
#include "engine/backends/btree_backend.h"
#include "node/replication/incoming_database.h"
#include "node/stats/node_stats.h"
#include "snapshot/db_snapshot.h"

namespace strata::node {
namespace {

// Writes the database to the path of index 0. Returns the plug-in's index.
StatusOr<uint64_t> Download(Replication* log, const NodeDeps& world,
                            const std::string& snap_directory,
                            Compression compression) {
  const auto counters = std::make_unique<NodeCounters>();
  ASSIGN_OR_RETURN(
      const auto file,
      raft::ReceiveDatabase(
          world.env, world.loop, counters.get(), snap_directory, LogIndex(), 0,
          [] {}, StoreDatabaseWith(compression, world.env)));
  snapshot::Sha256 checksum;
  std::string tail;  // the last bytes so far, which may be the checksum
  Status written;
  const StatusOr<uint64_t> index =
      log->FetchSnapshot([&](std::string_view piece) {
        tail += piece;
        if (!written.ok() || tail.size() <= snapshot::kSha256Bytes) {
          return written;
        }
        const std::string_view bytes(tail.data(),
                                     tail.size() - snapshot::kSha256Bytes);
        checksum.Update(bytes);
        written = file->Write(bytes);
        tail.erase(0, bytes.size());
        return written;
      });
  RETURN_IF_ERROR(written);
  RETURN_IF_ERROR(index.status());
  if (checksum.Finish() != tail) {
    return DataLossError(
        Format("the replication log's snapshot at entry {} is damaged: "
               "checksum mismatch",
               *index));
  }
  RETURN_IF_ERROR(file->Finish());
  return *index;
}

StatusOr<LogState> StateOfFile(const NodeDeps& world, const std::string& path) {
  BtreeOptions btree;
  btree.initial_mmap_bytes = 0;
  ASSIGN_OR_RETURN(
      const auto backend,
      engine::OpenBtreeBackend(world.env, path, btree, world.logger));
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  ASSIGN_OR_RETURN(const TableRows meta,
                   ListTable(*view, engine::Table::kMeta));
  return LogState::Load(meta);
}

}  // namespace

StatusOr<LogState> FetchDatabase(Replication* log, const NodeDeps& world,
                                 const std::string& snap_directory,
                                 Compression compression) {
  ASSIGN_OR_RETURN(const uint64_t index,
                   Download(log, world, snap_directory, compression));
  const std::string path =
      raft::IncomingDatabasePath(snap_directory, LogIndex());
  StatusOr<LogState> state = StateOfFile(world, path);
  if (!state.ok() || state->index().value() != index) {
    RETURN_IF_ERROR(world.env->Remove(path));
    return DataLossError(Format(
        "the replication log's snapshot at entry {} is invalid: {}", index,
        state.ok() ? Format("it has the state after entry {}", state->index())
                   : state.status().message()));
  }
  RETURN_IF_ERROR(world.env->Rename(
      path, raft::IncomingDatabasePath(snap_directory, state->index())));
  return state;
}

Status RemoveFetched(Env* env, const std::string& snap_directory) {
  return raft::RemoveIncoming(env, snap_directory,
                              /*keep=*/LogIndex(UINT64_MAX));
}

}  // namespace strata::node
