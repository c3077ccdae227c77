#include "server/node/leftovers.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "base/shortage.h"
#include "engine/convertible.h"
#include "server/directory/data_dir.h"
#include "server/layout.h"

namespace strata::server {
namespace {

enum class Fate { kKeep, kRemove, kReport };
using Judge =
    std::function<Fate(std::string_view name, const std::string& path)>;

bool HasEntries(Env* env, const std::string& path) {
  const auto names = env->List(path);
  if (names.ok()) return !names->empty();
  // Other errors mean that it is missing, or a regular file.
  return IsShortage(names.status()) ||
         names.status().code() == Code::kPermissionDenied;
}

Status Sweep(Env* env, const std::string& directory, const Judge& judge,
             std::vector<std::string>* reported) {
  if (!env->Exists(directory)) return Status::Ok();
  ASSIGN_OR_RETURN(const auto names, env->List(directory));
  bool removed = false;
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    const Fate fate = judge(name, path);
    if (fate == Fate::kReport) reported->push_back(path);
    if (fate != Fate::kRemove) continue;
    RETURN_IF_ERROR(env->RemoveAll(path));
    removed = true;
  }
  return removed ? env->SyncDir(directory) : Status::Ok();
}

// In member/snap, beside the database.
Fate JudgeSnapEntry(std::string_view name) {
  // The log for a snapshot's receiver is empty while it has this name.
  if (name == "db.tmp.log") return Fate::kKeep;
  // From an interrupted defragmentation or transfer, also of etcd.
  if (name.starts_with("db.tmp") || name.starts_with("tmp")) {
    return Fate::kRemove;
  }
  // Raft snapshots have only the members.
  for (const char* end : {".snap", ".snap.tmp", ".snap.broken"}) {
    if (name.ends_with(end)) return Fate::kKeep;
  }
  return Fate::kReport;
}

// In place, because a process that is opening the store may have it mapped.
Status OverwriteWithZeros(Env* env, const std::string& path) {
  constexpr uint64_t kPieceBytes = 1 << 20;
  if (!env->Exists(path)) return Status::Ok();
  ASSIGN_OR_RETURN(const auto file, env->Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  for (uint64_t at = 0; at < size; at += kPieceBytes) {
    const std::string zeros(std::min(kPieceBytes, size - at), '\0');
    RETURN_IF_ERROR(file->WriteAt(at, zeros));
  }
  return file->Sync();
}

// A repair's report has no values, but it names the keys that have lost any.
bool ReportMayNameKeys(Env* env, const std::string& path) {
  constexpr uint64_t kReadBytesMax = 1 << 20;
  if (!env->Exists(path)) return false;
  const auto report = ReadFile(env, path, kReadBytesMax);
  return !report.ok() || report->find("\"key\":") != std::string::npos;
}

}  // namespace

StatusOr<std::vector<std::string>> RemoveLeftovers(const NodeOptions& options,
                                                   const NodeDeps& world,
                                                   bool has_log) {
  Env* const env = world.env;
  const DataPaths paths(options);
  const std::string processes = JoinPath(paths.member, layout::kProcesses);
  const std::string wal = layout::WithoutLastSlashes(paths.wal);
  std::vector<std::string> left;

  const Judge in_member = [&](std::string_view, const std::string& path) {
    const bool used = path == paths.snap || path == paths.index ||
                      path == processes ||
                      (has_log && (wal + "/").starts_with(path + "/"));
    return used || !HasEntries(env, path) ? Fate::kKeep : Fate::kReport;
  };
  const Judge in_snap = [&](std::string_view name, const std::string& path) {
    return path == paths.database ? Fate::kKeep : JudgeSnapEntry(name);
  };
  // Spare segments have no records. etcd keeps a log that it has repaired.
  const Judge in_wal = [](std::string_view name, const std::string&) {
    if (name.ends_with(".wal.tmp")) return Fate::kRemove;  // of a rebuild
    return name.ends_with(".broken") ? Fate::kReport : Fate::kKeep;
  };
  RETURN_IF_ERROR(Sweep(env, paths.member, in_member, &left));
  RETURN_IF_ERROR(Sweep(env, paths.snap, in_snap, &left));
  RETURN_IF_ERROR(Sweep(env, paths.wal, in_wal, &left));
  if (options.index_file.changes == 0) {
    const Judge in_index = [](std::string_view name, const std::string&) {
      return name.ends_with(engine::kDictionarySuffix) ? Fate::kKeep
                                                       : Fate::kRemove;
    };
    RETURN_IF_ERROR(Sweep(env, paths.index, in_index, &left));
  }

  // The processes of a shared store clear these files themselves.
  if (world.apply_hook == nullptr) {
    const Judge in_processes = [](std::string_view name, const std::string&) {
      return name.starts_with("request-") || name.starts_with("reply-")
                 ? Fate::kRemove
                 : Fate::kKeep;
    };
    RETURN_IF_ERROR(Sweep(env, processes, in_processes, &left));
    RETURN_IF_ERROR(OverwriteWithZeros(env, JoinPath(processes, "state")));
  }

  for (const std::string& path :
       {layout::NextToLog(wal, layout::kSetAside), StandbyPath(options)}) {
    if (HasEntries(env, path)) left.push_back(path);
  }
  const std::string report = JoinPath(options.data_dir, layout::kRepairReport);
  if (ReportMayNameKeys(env, report)) left.push_back(report);
  return left;
}

}  // namespace strata::server
