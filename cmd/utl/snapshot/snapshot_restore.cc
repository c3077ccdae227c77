#include "cmd/utl/snapshot/snapshot_restore.h"

#include <chrono>

#include "base/bytes.h"
#include "base/long_step.h"
#include "base/posix/owner.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/snapshot/commands.h"

namespace strata::utl {
namespace {

// Shows the lines of a LongStep, which have the field "done".
class StepLineLogger final : public Logger {
 public:
  explicit StepLineLogger(const Context& context)
      : line_(context, "progress", "", 0) {}

  bool Enabled(LogLevel level) const override {
    return level == LogLevel::kInfo;
  }
  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (fields.size() == 0 || fields.begin()->name != "done") return;
    const MutexLock lock(&mutex_);
    line_.Say(std::string(message));
  }

 private:
  Mutex mutex_;
  Progress line_ GUARDED_BY(mutex_);
};

StatusOr<node::RestoredMember> RestoreAndShow(
    const Context& context, const node::RestoreOptions& options) {
  StepLineLogger terminal(context);
  StepBoard steps(&terminal, [] {
    return Time(std::chrono::steady_clock::now().time_since_epoch());
  });
  return node::RestoreSnapshot(context.env, options, &steps);
}

line::Outcome Restore(const Context& context, RestoreArguments options) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "snapshot restore requires exactly one argument");
  }
  if (const Status valid = CheckRevisionFlags(options.restore); !valid.ok())
    return line::Outcome::BadArguments(valid.message());
  options.restore.snapshot = context.arguments[0];
  ASSIGN_OR_RETURN(const node::RestoredMember made,
                   RestoreAndShow(context, options.restore));
  *context.err << node::ClearedAlarmsNote(made.cleared_alarms)
               << RootOwnerNote(context.env, made.data_dir,
                                options.restore.wal_dir);
  PrintFields(context, {{"data_dir", made.data_dir},
                        {"name", options.restore.name},
                        {"member_id", HexId(made.member.value())},
                        {"cluster_id", HexId(made.cluster.value())},
                        {"revision", made.revision.value()}});
  return Status::Ok();
}

constexpr char kNotes[] =
    "The flags are etcdutl's. Restore every member of the new cluster from\n"
    "the same file, on its own machine. Give a new --initial-cluster-token,\n"
    "so that old members cannot join by mistake. Then start stratad or etcd\n"
    "on the directory, with the same --name. Example:\n\n"
    "  stratautl snapshot restore backup.db --name m1 --data-dir m1.etcd \\\n"
    "    --initial-cluster m1=http://h1:2380,m2=http://h2:2380 \\\n"
    "    --initial-advertise-peer-urls http://h1:2380\n\n"
    "Unlike etcdutl, this moves the revision a billion ahead, so that "
    "watchers\n"
    "and caches resynchronize. The history stays. --keep-revision gives\n"
    "etcdutl's result, which is needed if etcdutl restores other members.";

}  // namespace

void AddNewMemberFlags(node::RestoreOptions* restore, line::Flags* flags) {
  flags->Add("data-dir", &restore->data_dir,
             "Data directory to create (default: <name>.etcd)");
  flags->Add("wal-dir", &restore->wal_dir,
             "WAL directory, if not inside the data directory");
  flags->Add("name", &restore->name, "This member's name");
  flags->Add("initial-cluster", &restore->initial_cluster,
             "name=url,... of all members of the new cluster");
  flags->Add("initial-cluster-token", &restore->initial_cluster_token,
             "Token that makes the new cluster's IDs unique");
  flags->Add("initial-advertise-peer-urls",
             &restore->initial_advertise_peer_urls, "Peer URLs of this member");
  flags->AddCustom("compression", "none",
                   "none, or zstd for a member with --backend-compression=zstd",
                   [restore](const std::string& word) {
                     if (word != "none" && word != "zstd") {
                       return InvalidArgumentError("expected one of none,zstd");
                     }
                     restore->compression = word == "zstd" ? Compression::kZstd
                                                           : Compression::kNone;
                     return Status::Ok();
                   });
}

void AddRestoreFlags(RestoreArguments* options, line::Flags* flags) {
  node::RestoreOptions* const restore = &options->restore;
  AddNewMemberFlags(restore, flags);
  flags->Add("skip-hash-check", &restore->skip_hash_check,
             "Skip the SHA-256 check; required for a copy of a db file");
  flags->AddSize("initial-memory-map-size", &options->initial_mmap_bytes,
                 "Accepted for compatibility; has no effect");
  AddRevisionFlags(restore, flags);
}

Status CheckRevisionFlags(const node::RestoreOptions& restore) {
  if ((restore.bump_revision > 0) != restore.mark_compacted) {
    return InvalidArgumentError(
        "--mark-compacted required if --revision-bump > 0");
  }
  if (!restore.keep_revision || restore.bump_revision == 0) return Status::Ok();
  return InvalidArgumentError(
      "pass only one of --keep-revision and --bump-revision");
}

void AddRevisionFlags(node::RestoreOptions* restore, line::Flags* flags) {
  restore->keep_revision = false;
  flags->Add("keep-revision", &restore->keep_revision,
             "Do not move the revision ahead; only safe if no client has seen "
             "a later one");
  flags->Add("bump-revision", &restore->bump_revision,
             "Increase the latest revision by exactly this amount");
  flags->Add("mark-compacted", &restore->mark_compacted,
             "Treat earlier revisions as compacted; required with "
             "--bump-revision, and allowed only then");
}

void AddSnapshotRestore(Command* snapshot) {
  auto options = std::make_shared<RestoreArguments>();
  Command* command = snapshot->Add(
      "restore FILE", "Restore a snapshot to a new data directory");
  AddRestoreFlags(options.get(), &command->flags);
  command->notes = kNotes;
  SetRun(command, options, Restore);
}

}  // namespace strata::utl
