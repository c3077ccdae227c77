#include "cmd/utl/replication/transfer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/logger.h"
#include "base/random.h"
#include "cmd/common/postgres_log.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/utl/common/target.h"
#include "engine/backends/btree_backend.h"
#include "plugins/postgres/conninfo.h"

namespace strata::utl {
namespace {

std::string VariableOr(const Context& context, const std::string& name,
                       const std::string& otherwise) {
  const auto found = context.variables.find(name);
  const bool set = found != context.variables.end() && !found->second.empty();
  return set ? found->second : otherwise;
}

}  // namespace

void Transfer::AddFlags(TransferOptions* options, Command* command) {
  options->postgres.name.clear();
  // No client waits, and the commit of a large snapshot takes a while.
  options->postgres.timeout = std::chrono::seconds(30);
  command->flags.Add("replication-url", &options->url,
                     "Strata's database: postgres://user@host/database "
                     "(default: $ETCD_REPLICATION_URL)");
  command->flags.Add("replication-name", &options->postgres.name,
                     "The log's name in that database (default: "
                     "$ETCD_REPLICATION_NAME, or strata)");
  command->flags.Add("replication-timeout", &options->postgres.timeout,
                     "How long to wait for a database that does not respond");
  command->flags.Add("scratch-dir", &options->scratch_dir,
                     "Where to keep a temporary copy of the store (default: "
                     "$TMPDIR, or /tmp)");
}

line::Outcome Transfer::Run(const Context& context, TransferOptions options,
                            const Work& work) {
  if (options.url.empty()) {
    options.url = VariableOr(context, "ETCD_REPLICATION_URL", "");
  }
  if (options.url.empty()) {
    return InvalidArgumentError(
        "specify the database with --replication-url: the PostgreSQL in which "
        "Strata keeps the store, whatever the data comes from");
  }
  RETURN_IF_ERROR(postgres::CheckConnectionString(options.url)
                      .WithContext("--replication-url"));
  if (options.postgres.name.empty()) {
    options.postgres.name =
        VariableOr(context, "ETCD_REPLICATION_NAME", PostgresOptions().name);
  }
  if (options.scratch_dir.empty()) {
    options.scratch_dir = VariableOr(context, "TMPDIR", "/tmp");
  }
  Transfer transfer(context);
  RETURN_IF_ERROR(transfer.stop_.status());
  transfer.log_ = line::NewPostgresLog(options.url, options.postgres);
  ASSIGN_OR_RETURN(transfer.scratch_,
                   node::ScratchDir::Below(context.env, options.scratch_dir,
                                           Random::SeedFromSystem()));
  const ctl::Interrupts interrupts([&transfer] {
    transfer.interrupted_ = true;
    transfer.stop_.Set();
    transfer.log_->Stop();
  });
  const Status status = line::WithReplicationFlags(work(&transfer));
  if (status.ok() || !transfer.interrupted_) return status;
  return {Status(Code::kCanceled, "interrupted; the command can be repeated"),
          line::Exit::kInterrupted};
}

Status Transfer::Report(std::string_view phase, uint64_t done, uint64_t total) {
  if (interrupted_) return Status(Code::kCanceled, "interrupted");
  if (!context_.err_is_terminal) return Status::Ok();
  if (!progress_) progress_.emplace(context_, "replication", "", 0);
  std::string text(phase);
  if (done > 0) text += ", " + HumanBytes(done);
  if (total > 0) text += Format(" of {}", HumanBytes(std::max(done, total)));
  progress_->Say(text);
  return Status::Ok();
}

Status Transfer::Import(node::RestoreOptions source, node::SeedOptions seed,
                        Json extra) {
  // Of the restored member, only the database is used.
  source.data_dir = ScratchPath("restored");
  source.initial_cluster = source.name + "=http://localhost:2380";
  source.initial_advertise_peer_urls = {"http://localhost:2380"};
  source.wal_segment_bytes = 1 << 20;
  RETURN_IF_ERROR(Report("checking", 0, 0));
  ASSIGN_OR_RETURN(const node::RestoredMember restored,
                   node::RestoreSnapshot(context_.env, source, Logger::Null()));
  ASSIGN_OR_RETURN(
      const auto database,
      engine::OpenBtreeBackend(context_.env, DatabaseIn(source.data_dir),
                               {.initial_mmap_bytes = 0, .fsync = false},
                               Logger::Null()));
  seed.progress = std::bind_front(&Transfer::Report, this);
  ASSIGN_OR_RETURN(const node::Seeded seeded,
                   node::SeedLog(database.get(), log_.get(), seed));
  HideProgress();
  *context_.err << node::ClearedAlarmsNote(restored.cleared_alarms);
  if (seeded.repeated) {
    *context_.err << "note: an earlier run has already imported this data\n";
  }
  extra["revision"] = seeded.revision.value();
  extra["leases"] = seeded.leases;
  extra["users"] = seeded.users;
  extra["roles"] = seeded.roles;
  extra["level"] = seeded.level;
  PrintFields(context_, extra);
  return Status::Ok();
}

}  // namespace strata::utl
