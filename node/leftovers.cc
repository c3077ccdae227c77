#include "node/leftovers.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "base/format.h"
#include "base/shortage.h"
#include "engine/convertible.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "wal/log_files.h"

namespace strata::node {
namespace {

enum class Fate { kKeep, kRemove, kReport, kReportIncoming, kReportLogOrCopy };
using Judge =
    std::function<Fate(std::string_view name, const std::string& path)>;

std::string Deletable(const std::string& path) {
  return Format("{} may have a copy; delete it once it is not needed", path);
}

// Whether `path` is a folder with a file in it, at any depth. To be safe, it
// also returns true for a folder that cannot be read or is suspiciously deep.
// NOLINTNEXTLINE(misc-no-recursion): at most kMaxDepth deep
bool HoldsFiles(Env* env, const std::string& path, int depth = 0) {
  constexpr int kMaxDepth = 8;
  const auto names = env->List(path);
  if (!names.ok()) {
    // Other errors mean that it is missing, or a regular file.
    return depth > 0 || IsShortage(names.status()) ||
           names.status().code() == Code::kPermissionDenied;
  }
  for (const std::string& name : *names) {
    if (depth == kMaxDepth || HoldsFiles(env, JoinPath(path, name), depth + 1))
      return true;
  }
  return false;
}

// Whether `path` is or contains the log directory `wal`, or a copy of its
// segments. It looks for the segments' file names, because comparing paths
// would fail if --wal-dir is spelled differently or leads through a link. If
// the segments were just replaced, no copy has their names, so only the real
// log matches.
bool LeadsToLog(Env* env, const std::string& path, const std::string& wal) {
  const auto names = env->List(wal);
  if (!names.ok()) return (wal + "/").starts_with(path + "/");
  // Append each suffix of `wal` to `path`. For "/disk/member/logs/wal", the
  // suffixes are "", "/wal", "/logs/wal", ...
  for (size_t at = wal.size(); at != std::string::npos;
       at = at == 0 ? std::string::npos : wal.rfind('/', at - 1)) {
    const std::string folder = path + wal.substr(at);
    for (const std::string& name : *names) {
      if (name.ends_with(".wal") && env->Exists(JoinPath(folder, name)))
        return true;
    }
  }
  return false;
}

Status Sweep(Env* env, const std::string& directory, const Judge& judge,
             std::vector<std::string>* reported) {
  if (!env->Exists(directory)) return Status::Ok();
  ASSIGN_OR_RETURN(const auto names, env->List(directory));
  bool removed = false;
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    const Fate fate = judge(name, path);
    if (fate == Fate::kReport) reported->push_back(Deletable(path));
    if (fate == Fate::kReportIncoming) {
      reported->push_back(Format(
          "{} may have a copy. It is a database that the member receives and "
          "may need, so leave it, and erase again later or after a restart",
          path));
    }
    if (fate == Fate::kReportLogOrCopy) {
      reported->push_back(
          Format("{} has the member's log or a copy of it. Delete it only if "
                 "it is a copy",
                 path));
    }
    if (fate != Fate::kRemove) continue;
    RETURN_IF_ERROR(env->RemoveAll(path));
    removed = true;
  }
  return removed ? env->SyncDir(directory) : Status::Ok();
}

// Decides what an erasure does with a directory entry that the member does not
// use. A folder with files in it is reported, because it may hold keys or
// values. The regular files next to the member's folders hold none.
Fate JudgeFolder(Env* env, std::string_view name, const std::string& path) {
  // Ignore an unreadable lost+found. Only root can read that folder, and it is
  // empty unless fsck has found something.
  if (name == layout::kLostAndFound && !env->List(path).ok())
    return Fate::kKeep;
  return HoldsFiles(env, path) ? Fate::kReport : Fate::kKeep;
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
  // Once the log has recorded its snapshot, the member cannot start without it.
  if (name.ends_with(".snap.db") || name.ends_with(".snap.db.part"))
    return Fate::kReportIncoming;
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
  return !report.ok() || report->contains("\"key\":");
}

}  // namespace

StatusOr<std::vector<std::string>> RemoveLeftovers(const NodeOptions& options,
                                                   const NodeDeps& world,
                                                   MemberLog log) {
  Env* const env = world.env;
  const DataPaths paths(options);
  const std::string processes = JoinPath(paths.member, layout::kProcesses);
  const std::string wal = layout::WithoutLastSlashes(paths.wal);
  std::vector<std::string> left;

  const auto is_log = [&](std::string_view name, const std::string& path) {
    return log != MemberLog::kNone && name != layout::kSetAside &&
           LeadsToLog(env, path, wal);
  };
  const auto judge_log = [&](const std::string& path) {
    const bool is_certain =
        log == MemberLog::kReplaced || (wal + "/").starts_with(path + "/");
    return is_certain ? Fate::kKeep : Fate::kReportLogOrCopy;
  };
  const Judge unused = [&](std::string_view name, const std::string& path) {
    return is_log(name, path) ? judge_log(path) : JudgeFolder(env, name, path);
  };
  const Judge in_member = [&](std::string_view name, const std::string& path) {
    const bool used =
        path == paths.snap || path == paths.index || path == processes;
    return used ? Fate::kKeep : unused(name, path);
  };
  const Judge in_snap = [&](std::string_view name, const std::string& path) {
    if (path == paths.database) return Fate::kKeep;
    return is_log(name, path) ? judge_log(path) : JudgeSnapEntry(name);
  };
  // Spare segments have no records. etcd keeps a log that it has repaired.
  const Judge in_wal = [](std::string_view name, const std::string&) {
    if (name.contains(".wal.tmp")) return Fate::kRemove;  // an unfinished copy
    if (name.ends_with(wal::kTornExtension)) return Fate::kRemove;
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

  // A promoted standby needs the file `state` in its standby folder to start
  // with --standby-of, so the folder as a whole is not reported as deletable.
  // It holds a database only after an interrupted promotion.
  if (const std::string standby = StandbyPath(options);
      HoldsFiles(env, standby))
    RETURN_IF_ERROR(Sweep(env, standby, unused, &left));
  const std::string old_logs = layout::NextToLog(wal, layout::kSetAside);
  if (HoldsFiles(env, old_logs)) left.push_back(Deletable(old_logs));
  const std::string report = JoinPath(options.data_dir, layout::kRepairReport);
  if (ReportMayNameKeys(env, report)) left.push_back(Deletable(report));
  return left;
}

}  // namespace strata::node
