#include "archive/restore/restore.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "archive/restore/replay.h"
#include "archive/restore/scratch_dir.h"
#include "base/bytes.h"
#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "server/directory/identity.h"
#include "snapshot/db_snapshot.h"

namespace strata::archive {
namespace {

std::string WithoutLastSlashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

// 0 for a single member, which gets the id that `snapshot restore` gives it.
uint64_t ClusterSalt(size_t members, const Origin& origin) {
  if (members < 2) return 0;
  std::string point;
  AppendBig64(&point, origin.timeline.value());
  AppendBig64(&point, origin.position.index.value());
  AppendBig64(&point, static_cast<uint64_t>(origin.new_revision.value()));
  snapshot::Sha256 hash;
  hash.Update(point);
  return LoadBig64(hash.Finish().data()) | 1;
}

struct Database {
  std::string path = {};
  Restored restored = {};
  std::unique_ptr<engine::Backend> backend = nullptr;
};

StatusOr<Database> MakeDatabase(const Archive& archive, const RestorePlan& plan,
                                Revision new_revision, const ScratchDir& dir,
                                const ReplayOptions& options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Replayer> replayer,
                   ReplayPlan(archive, plan, dir.Path("store"), options));
  const Position position = replayer->position();
  if (new_revision != Revision() && new_revision <= position.revision) {
    return InvalidArgumentError("the new revision must be above " +
                                std::to_string(position.revision.value()));
  }
  RETURN_IF_ERROR(options.Report({"writing the result", 0, 1}));
  RETURN_IF_ERROR(replayer->Close());
  Database database{
      .path = replayer->database(),
      .restored = {position, std::max(new_revision, position.revision)}};
  ASSIGN_OR_RETURN(database.backend,
                   engine::OpenBtreeBackend(options.env, database.path,
                                            kScratchBtree, Logger::Null()));
  engine::Batch batch;
  {
    ASSIGN_OR_RETURN(const auto view, database.backend->NewView());
    ASSIGN_OR_RETURN(database.restored.cleared_alarms,
                     server::ClearAlarms(*view, &batch));
  }
  batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
  if (new_revision != Revision()) server::BumpRevision(new_revision, &batch);
  RETURN_IF_ERROR(database.backend->Write(batch));
  return database;
}

// Moves the content of `from` into `to`, which is created if needed.
Status MoveContent(Env* env, const std::string& from, const std::string& to) {
  if (!env->Exists(to)) {
    RETURN_IF_ERROR(env->Rename(from, to));
    return env->SyncDir(DirName(to));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env->List(from));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(env->Rename(JoinPath(from, name), JoinPath(to, name)));
  }
  return env->SyncDir(to);
}

// Builds the directories in `dir`, and renames them. A separate log comes last,
// as no server starts on a database without one.
StatusOr<server::RestoredMember> Install(server::RestoreOptions member,
                                         const Origin& origin,
                                         const ScratchDir& dir,
                                         const ReplayOptions& options) {
  Env* const env = options.env;
  const std::string data_dir = std::exchange(member.data_dir, dir.Path("data"));
  const std::string wal_dir = WithoutLastSlashes(member.wal_dir);
  std::unique_ptr<ScratchDir> wal_scratch;
  if (wal_dir.starts_with(data_dir + "/")) {
    member.wal_dir = member.data_dir + wal_dir.substr(data_dir.size());
  } else if (!wal_dir.empty()) {
    ASSIGN_OR_RETURN(wal_scratch,
                     ScratchDir::At(env, wal_dir + server::kRestoringName));
    member.wal_dir = wal_scratch->Path("wal");
  }
  ASSIGN_OR_RETURN(server::RestoredMember made,
                   server::RestoreSnapshot(env, member, Logger::Null()));
  RETURN_IF_ERROR(WriteOrigin(env, member.data_dir, origin));
  RETURN_IF_ERROR(options.Report({"writing the result", 1, 1}));
  RETURN_IF_ERROR(MoveContent(env, member.data_dir, data_dir));
  if (wal_scratch != nullptr) {
    RETURN_IF_ERROR(MoveContent(env, member.wal_dir, wal_dir));
  }
  made.data_dir = data_dir;
  return made;
}

}  // namespace

StatusOr<ClusterId> RestoredClusterId(const server::RestoreOptions& member,
                                      const Origin& origin) {
  ASSIGN_OR_RETURN(const auto members,
                   server::ParseInitialCluster(member.initial_cluster,
                                               member.initial_cluster_token));
  return server::RestoredClusterId(members,
                                   ClusterSalt(members.size(), origin));
}

StatusOr<Restored> RestoreDataDir(const Archive& archive,
                                  const RestorePlan& plan,
                                  Revision new_revision,
                                  const server::RestoreOptions& member,
                                  const ReplayOptions& options) {
  Env* const env = options.env;
  ASSIGN_OR_RETURN(const server::RestoredMember checked,
                   server::CheckRestoreOptions(env, member));
  ASSIGN_OR_RETURN(const auto members,
                   server::ParseInitialCluster(member.initial_cluster,
                                               member.initial_cluster_token));
  const std::string data_dir = WithoutLastSlashes(checked.data_dir);
  // An existing directory may be a mount point, which no rename can cross.
  ASSIGN_OR_RETURN(
      const std::unique_ptr<ScratchDir> dir,
      ScratchDir::At(env, data_dir + (env->Exists(data_dir) ? "/" : "") +
                              server::kRestoringName));
  ASSIGN_OR_RETURN(Database database,
                   MakeDatabase(archive, plan, new_revision, *dir, options));
  database.backend.reset();
  Restored restored = database.restored;
  Origin origin{plan.timeline, restored.position, new_revision};
  const uint64_t salt = ClusterSalt(members.size(), origin);
  origin.cluster = server::RestoredClusterId(members, salt);
  origin.end = plan.timeline_end;
  ASSIGN_OR_RETURN(
      restored.member,
      Install(
          {.snapshot = database.path,
           .name = member.name,
           .data_dir = data_dir,
           .wal_dir = member.wal_dir,
           .initial_cluster = member.initial_cluster,
           .initial_cluster_token = member.initial_cluster_token,
           .initial_advertise_peer_urls = member.initial_advertise_peer_urls,
           .move_snapshot = true,
           .cluster_salt = salt},
          origin, *dir, options));
  return restored;
}

StatusOr<Restored> RestoreSnapshotFile(const Archive& archive,
                                       const RestorePlan& plan,
                                       Revision new_revision,
                                       const std::string& path,
                                       const ReplayOptions& options) {
  Env* const env = options.env;
  if (env->Exists(path)) return FailedPreconditionError(path + " exists");
  ASSIGN_OR_RETURN(const std::unique_ptr<ScratchDir> dir,
                   ScratchDir::At(env, path + server::kRestoringName));
  ASSIGN_OR_RETURN(const Database database,
                   MakeDatabase(archive, plan, new_revision, *dir, options));
  ASSIGN_OR_RETURN(const auto view, database.backend->NewView());
  Progress progress{"writing the result", 0,
                    database.backend->Sizes().file_bytes};
  RETURN_IF_ERROR(snapshot::WriteDbSnapshotFile(
      env, dir->Path("snapshot"), [&](const snapshot::ByteSink& sink) {
        return database.backend->WriteSnapshot(
            *view, [&](std::string_view piece) {
              progress.done += piece.size();
              RETURN_IF_ERROR(options.Report(progress));
              return sink(piece);
            });
      }));
  RETURN_IF_ERROR(env->Rename(dir->Path("snapshot"), path));
  RETURN_IF_ERROR(env->SyncDir(DirName(path)));
  return database.restored;
}

}  // namespace strata::archive
