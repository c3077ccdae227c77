#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/live_store.h"
#include "cmd/utl/replication/commands.h"
#include "cmd/utl/replication/transfer.h"
#include "cmd/utl/snapshot/snapshot_restore.h"
#include "extras/archive/format/records.h"
#include "extras/archive/writer/source.h"
#include "node/common/layout.h"

namespace strata::utl {
namespace {

struct ImportOptions {
  std::string source = {};
  std::string wal_dir = {};
  node::RestoreOptions restore = {};
  TransferOptions transfer = {};
};

// A directory can be read while Strata runs, but its later writes would be
// lost.
Status CheckNotInUse(Env* env, const std::string& data_dir) {
  const auto file = env->Open(DatabaseIn(data_dir), OpenMode::kReadOnly);
  if (!file.ok()) return Status::Ok();  // OpenLiveStore explains it
  ASSIGN_OR_RETURN(const bool in_use, (*file)->HasWriter());
  if (!in_use) return Status::Ok();
  return FailedPreconditionError(
      Format("{} is in use, so its later writes would be lost; stop the "
             "server, or import a snapshot of it",
             data_dir));
}

// Writes the directory's state, with what only its log has, to the file `to`.
Status CopyDirectory(const Context& context, const node::ReadOnlyStore* live,
                     const std::string& to, Transfer* transfer) {
  ASSIGN_OR_RETURN(const auto file,
                   context.env->Open(to, OpenMode::kCreateNew));
  const uint64_t total = live->store().Sizes().file_bytes;
  uint64_t written = 0;
  RETURN_IF_ERROR(live->WriteSnapshot([&](std::string_view piece) {
    RETURN_IF_ERROR(file->WriteAt(written, piece));
    written += piece.size();
    return transfer->Report("reading", written, total);
  }));
  return live->CheckIntact();
}

// If the directory was just restored from an archive, the log's timeline is to
// succeed the restored one. One that has archived since has its own timeline.
StatusOr<node::TableRows> OriginRecord(Env* env, const std::string& data_dir) {
  ASSIGN_OR_RETURN(const auto origin, archive::ReadOrigin(env, data_dir));
  if (!origin || env->Exists(node::layout::InMember(
                     data_dir, node::layout::kArchiveBookmark))) {
    return node::TableRows();
  }
  return node::TableRows{
      {archive::kSeedOriginKey, archive::EncodeRecord(*origin)}};
}

Status ImportStore(const Context& context, const ImportOptions& options,
                   Transfer* transfer) {
  node::RestoreOptions restore = options.restore;
  node::SeedOptions seed;
  restore.snapshot = options.source;
  if (context.env->List(options.source).ok()) {
    RETURN_IF_ERROR(CheckNotInUse(context.env, options.source));
    LiveTarget target;
    target.data_dir = options.source;
    target.wal_dir = options.wal_dir;
    ASSIGN_OR_RETURN(const auto live, OpenLiveStore(context, target));
    seed.confirm = [&, live] {
      if (live->PinsNewestState())
        return CheckNotInUse(context.env, options.source);
      return FailedPreconditionError(
          Format("{} has changed during the import; keep its server stopped",
                 options.source));
    };
    // A sole member has every write. One of several may lack the last ones.
    ASSIGN_OR_RETURN(const auto members,
                     live->store().List(engine::Table::kMembers));
    if (members.size() <= 1) restore.keep_revision = true;
    restore.snapshot = transfer->ScratchPath("db");
    restore.move_snapshot = true;
    RETURN_IF_ERROR(
        CopyDirectory(context, live.get(), restore.snapshot, transfer));
    ASSIGN_OR_RETURN(seed.meta, OriginRecord(context.env, options.source));
  }
  return transfer->Import(std::move(restore), std::move(seed), Json::object());
}

line::Outcome RunImport(const Context& context, const ImportOptions& options) {
  RETURN_IF_ERROR(CheckRevisionFlags(options.restore));
  if (options.source.contains("://")) {
    return InvalidArgumentError(
        "SOURCE must be a data directory or a snapshot file. Restore an "
        "archive with `stratautl archive restore` first; for kine, use "
        "`stratautl replication import-kine`");
  }
  return Transfer::Run(context, options.transfer, [&](Transfer* transfer) {
    return ImportStore(context, options, transfer);
  });
}

}  // namespace

void AddReplicationImport(Command* replication) {
  auto options = std::make_shared<ImportOptions>();
  Command* command = replication->Add(
      "import", "Seed an empty database from a data directory or a snapshot");
  command->positionals
      .Add("SOURCE", &options->source,
           "A data directory of etcd or Strata that is not in use, or a "
           "snapshot file")
      ->required = true;
  Transfer::AddFlags(&options->transfer, command);
  command->flags.Add("wal-dir", &options->wal_dir,
                     "The member's --wal-dir, if it has one");
  command->flags.Add(
      "skip-hash-check", &options->restore.skip_hash_check,
      "Skip the SHA-256 check; required for a copy of a db file");
  AddRevisionFlags(&options->restore, &command->flags);
  command->notes =
      "Writes to the database, and does not change SOURCE. Keys, history,\n"
      "leases, users and roles are kept. The revision moves a billion ahead,\n"
      "unless SOURCE is the directory of a cluster's only member. After an\n"
      "interruption, run it again. Start the servers afterwards. Example:\n\n"
      "  stratautl replication import /var/lib/etcd/default \\\n"
      "    --replication-url postgres://strata@db/strata";
  SetRun(command, options, RunImport);
}

}  // namespace strata::utl
