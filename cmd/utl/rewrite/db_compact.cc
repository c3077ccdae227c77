#include "base/cli/numbers.h"
#include "base/cli/point_in_time.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/offline_store.h"
#include "cmd/utl/rewrite/commands.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"
#include "engine/store/pinned_reader.h"

namespace strata::utl {
namespace {

struct CompactOptions {
  Target target;
  std::string point;
  std::string level;
};

StatusOr<Revision> OldestToKeep(const engine::Store& store,
                                const std::string& point) {
  if (const auto number = line::ParseSigned(point); number.ok())
    return Revision(*number);
  RETURN_IF_ERROR(RefuseCapitalM(point));
  ASSIGN_OR_RETURN(const PointInTime time,
                   text::ParseTimeFlag(point, Tense::kPast));
  return engine::RevisionAt(*store.Pin()->keyspace(),
                            engine::TimestampOf(time.nanos));
}

Status Compact(const Context& context, const CompactOptions& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  RETURN_IF_ERROR(RefuseBackupFile(context.env, path));
  ASSIGN_OR_RETURN(const auto offline,
                   OfflineStore::Open(context, path, options.level,
                                      OfflineStore::Use::kWrite));
  ASSIGN_OR_RETURN(const Revision revision,
                   OldestToKeep(*offline->store(), options.point));
  RETURN_IF_ERROR(offline->Compact(revision));
  if (context.format == OutputFormat::kSimple) {
    *context.out << "compacted revision " << revision.value() << "\n";
  } else {
    PrintFields(context, {{"file", path}, {"compacted", revision.value()}});
  }
  return Status::Ok();
}

}  // namespace

void AddDbCompact(Command* db) {
  auto options = std::make_shared<CompactOptions>();
  Command* command = db->Add(
      "compact", "CHANGES THE FILE: discard the history before a revision");
  AddTarget(command, &options->target, "FILE");
  command->flags
      .Add("rev", &options->point,
           "Oldest revision to keep, or a time such as 30d")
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
