#include "cmd/ctl/tools/snapshot.h"

#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/logger.h"
#include "base/posix/owner.h"
#include "cmd/ctl/commands.h"
#include "cmd/utl/snapshot/snapshot_restore.h"
#include "cmd/utl/utl.h"

namespace strata::ctl {
namespace {

// Prints as etcdctl 3.5, the last release that has the command.
line::Outcome ShowStatus(Context& context) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "snapshot status requires exactly one argument");
  }
  if (!context.env->Exists(context.arguments[0])) {
    return NotFoundError(
        Format("stat {}: no such file or directory", context.arguments[0]));
  }
  std::vector<std::string> words = {"snapshot", "status",
                                    "--etcdutl-release=3.5"};
  const OutputFormat format = context.output->options().format;
  if (format == OutputFormat::kJson || format == OutputFormat::kPlain) {
    words.insert(words.end(), {"-w", "json"});
  } else if (format == OutputFormat::kTable) {
    words.insert(words.end(), {"-w", "table"});
  } else if (format == OutputFormat::kFields) {
    words.insert(words.end(), {"-w", "fields"});
  }
  words.insert(words.end(), {"--", context.arguments[0]});
  return line::Outcome::Silently(
      utl::Run(words, {.env = context.env,
                       .out = context.out,
                       .err = context.err,
                       .err_is_terminal = context.err_is_terminal}));
}

line::Outcome Restore(Context& context, node::RestoreOptions* options) {
  if (context.arguments.size() != 1) {
    return line::Outcome::BadArguments(
        "snapshot restore requires exactly one argument");
  }
  RETURN_IF_ERROR(utl::CheckRevisionFlags(*options));
  options->snapshot = context.arguments[0];
  ASSIGN_OR_RETURN(
      const node::RestoredMember made,
      node::RestoreSnapshot(context.env, *options, Logger::Null()));
  // Like etcdctl's log, this goes to stderr, and stdout stays empty.
  *context.err << "restored " << options->snapshot << " to " << made.data_dir
               << ": member " << HexId(made.member.value()) << " of cluster "
               << HexId(made.cluster.value()) << ", revision "
               << made.revision.value() << "\n"
               << node::ClearedAlarmsNote(made.cleared_alarms)
               << RootOwnerNote(context.env, made.data_dir, options->wal_dir);
  return {};
}

void AddSnapshotRestore(Command* snapshot) {
  const auto options = std::make_shared<utl::RestoreArguments>();
  Command* const restore = snapshot->Add(
      "restore <file>", "Restores a snapshot file to a new data directory");
  utl::AddRestoreFlags(options.get(), &restore->flags);
  restore->notes =
      "Restore every member of the new cluster from the same file, on its own "
      "machine.\n"
      "The revision moves a billion ahead, so that watchers and caches "
      "resynchronize.\n\n"
      "Example\n"
      "  snapshot restore backup.db --name m1 --data-dir m1.etcd \\\n"
      "    --initial-cluster m1=http://h1:2380,m2=http://h2:2380 \\\n"
      "    --initial-advertise-peer-urls http://h1:2380";
  restore->offline = true;
  restore->run = [options](Context& context) {
    return Restore(context, &options->restore);
  };
}

}  // namespace

void AddSnapshot(Command* root) {
  Command* const snapshot =
      root->Add("snapshot <command>", "Saves, inspects and restores backups",
                Group::kTools);
  Command* const save = snapshot->Add(
      "save <file>", "Saves a snapshot of a member's database to a file");
  save->notes =
      "--endpoints must name one member. The file is verified before it is "
      "renamed\n"
      "into place.\n\n"
      "Example\n"
      "  snapshot save backup.db --endpoints http://10.0.0.1:2379";
  save->run = SaveSnapshot;
  Command* const status = snapshot->Add(
      "status <file>", "Shows a snapshot file's hash, revision and size");
  status->offline = true;
  status->run = ShowStatus;
  AddSnapshotRestore(snapshot);
}

}  // namespace strata::ctl
