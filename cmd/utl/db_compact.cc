#include "cmd/utl/commands.h"
#include "cmd/utl/offline_store.h"
#include "cmd/utl/output.h"
#include "cmd/utl/target.h"

namespace strata::utl {
namespace {

struct CompactOptions {
  Target target;
  int64_t revision = 0;
  std::string level;
};

Status Compact(const Context& context, const CompactOptions& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  ASSIGN_OR_RETURN(const auto offline,
                   OfflineStore::Open(context, path, options.level,
                                      OfflineStore::Use::kWrite));
  RETURN_IF_ERROR(offline->Compact(Revision(options.revision)));
  if (context.format == Format::kSimple) {
    *context.out << "compacted revision " << options.revision << "\n";
  } else {
    PrintFields(context, {{"file", path}, {"compacted", options.revision}});
  }
  return Status::Ok();
}

}  // namespace

void AddDbCompact(Command* db) {
  auto options = std::make_shared<CompactOptions>();
  Command* command = db->Add(
      "compact", "CHANGES THE FILE: discard the history before a revision");
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("rev", &options->revision, "Oldest revision to keep")
      ->required = true;
  command->flags.Add(
      "etcd-level", &options->level,
      "etcd level: 3.4, 3.5, 3.6 or 3.7 (default: detected from the file)");
  command->notes =
      "Like `etcdctl compaction`, but offline and not replicated: use etcdctl\n"
      "for members of a cluster. The space becomes free inside the file;\n"
      "`stratautl defrag` returns it to the file system. Example:\n\n"
      "  stratautl db compact --rev 700 --data-dir /var/lib/etcd/default";
  SetRun(command, options, Compact);
}

}  // namespace strata::utl
