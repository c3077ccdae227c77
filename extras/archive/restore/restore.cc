#include "extras/archive/restore/restore.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "extras/archive/restore/later_changes.h"
#include "extras/archive/restore/replay.h"
#include "node/common/layout.h"
#include "node/directory/identity.h"
#include "snapshot/db_snapshot.h"

namespace strata::archive {
namespace {

constexpr int64_t kClockSkewNanos = int64_t{60} * 1'000'000'000;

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
                                Revision new_revision,
                                const node::ScratchDir& dir,
                                const ReplayOptions& options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Replayer> replayer,
                   ReplayPlan(archive, plan, dir.Path("store"), options));
  const Position position = replayer->position();
  RETURN_IF_ERROR(HonorLaterChanges(
      archive, plan, new_revision, dir.Path("later"), options, replayer.get()));
  const Revision last = replayer->store().revision();
  if (new_revision != Revision() && new_revision <= last) {
    return InvalidArgumentError(
        Format("the new revision must be above {}", last));
  }
  RETURN_IF_ERROR(options.Report({"writing the result", 0, 1}));
  RETURN_IF_ERROR(replayer->Close());
  Database database{
      .path = replayer->database(),
      .restored = {plan.timeline, position, std::max(new_revision, last)}};
  ASSIGN_OR_RETURN(
      database.backend,
      engine::OpenBtreeBackend(options.env, database.path, kScratchBtree,
                               Logger::Null(), options.compression));
  engine::Batch batch;
  {
    ASSIGN_OR_RETURN(const auto view, database.backend->NewView());
    ASSIGN_OR_RETURN(database.restored.cleared_alarms,
                     node::ClearAlarms(*view, &batch));
  }
  batch.Erase(engine::Table::kMeta, engine::meta::kIndexFile);
  if (new_revision != Revision()) {
    RETURN_IF_ERROR(
        node::BumpRevision(database.backend.get(), new_revision, &batch));
  }
  RETURN_IF_ERROR(database.backend->Write(batch));
  return database;
}

// Read access must be enough for a restore.
void Reserve(const Archive& archive, const Reservation& reservation,
             const ReplayOptions& options) {
  if (reservation.revision == Revision()) return;
  const Status put = archive.PutReservation(reservation);
  if (put.ok()) return;
  options.Warn(put.WithMessage(
      Format("cannot record the new revision in the archive: {}; until the new "
             "cluster has archived, give any other restore a higher one, as "
             "with a --new-revision well above {}",
             put.message(), reservation.revision)));
}

}  // namespace

StatusOr<ClusterId> RestoredClusterId(const node::RestoreOptions& member,
                                      const Origin& origin) {
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(member.initial_cluster,
                                             member.initial_cluster_token));
  return node::RestoredClusterId(members, ClusterSalt(members.size(), origin));
}

Status CheckRestoreTime(const Catalog& catalog, int64_t time, int64_t now,
                        const std::string& option,
                        const ReplayOptions& options) {
  int64_t latest = now;
  for (const TimelineInfo& timeline : catalog.timelines) {
    latest = std::max(latest, timeline.End().time);
  }
  if (time > latest && time - latest > kClockSkewNanos) {
    return InvalidArgumentError(Format(
        "{} {} is in the future; check the time zone", option, TimeText(time)));
  }
  if (latest - kClockSkewNanos > now) {
    options.Warn(FailedPreconditionError(
        Format("the archive ends at {}, which is in the future; a clock is "
               "wrong, so the state may be that of another time",
               TimeText(latest))));
  }
  return Status::Ok();
}

StatusOr<Restored> RestoreArchive(const Archive& archive,
                                  const RestoreRequest& request,
                                  const ReplayOptions& options) {
  ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(archive));
  if (request.target.time) {
    RETURN_IF_ERROR(CheckRestoreTime(catalog, *request.target.time, request.now,
                                     request.time_option, options));
  }
  ASSIGN_OR_RETURN(const RestorePlan plan,
                   PlanRestore(archive, catalog, request.target));
  for (const std::string& warning : plan.warnings) {
    options.Warn(FailedPreconditionError(warning));
  }
  const Revision highest = catalog.HighestRevision();
  const Revision next =
      request.new_revision.value_or(node::RevisionBeyond(highest));
  if (next != Revision() && next <= highest) {
    return InvalidArgumentError(
        Format("the new revision must be above {}, the highest revision in the "
               "archive",
               highest));
  }
  return RestoreDataDir(archive, plan, next, request.member, options);
}

StatusOr<Restored> RestoreDataDir(const Archive& archive,
                                  const RestorePlan& plan,
                                  Revision new_revision,
                                  const node::RestoreOptions& member,
                                  const ReplayOptions& options) {
  Env* const env = options.env;
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(member.initial_cluster,
                                             member.initial_cluster_token));
  ASSIGN_OR_RETURN(const std::unique_ptr<node::Staging> staging,
                   node::BeginRestore(env, member));
  ReplayOptions replay = options;
  replay.compression = member.compression;
  ASSIGN_OR_RETURN(Database database, MakeDatabase(archive, plan, new_revision,
                                                   staging->scratch(), replay));
  database.backend.reset();
  Restored restored = database.restored;
  Origin origin{plan.timeline, restored.position, new_revision};
  node::RestoreOptions staged = member;
  staged.snapshot = database.path;
  staged.move_snapshot = true;
  if (staged.cluster_salt == 0) {
    staged.cluster_salt = ClusterSalt(members.size(), origin);
  }
  ASSIGN_OR_RETURN(restored.member,
                   node::StageSnapshot(env, staged, *staging, Logger::Null()));
  origin.cluster = restored.member.cluster;
  origin.end = plan.timeline_end;
  RETURN_IF_ERROR(WriteOrigin(env, staging->data_dir(), origin));
  RETURN_IF_ERROR(options.Report({"writing the result", 1, 1}));
  RETURN_IF_ERROR(staging->Install());
  // The other members recognize their revision by the cluster's flags.
  Reservation reservation{.revision = new_revision};
  if (members.size() > 1) {
    ASSIGN_OR_RETURN(reservation.cluster, RestoredClusterId(member, {}));
    reservation.member = restored.member.member;
  }
  Reserve(archive, reservation, options);
  return restored;
}

StatusOr<Restored> RestoreSnapshotFile(const Archive& archive,
                                       const RestorePlan& plan,
                                       Revision new_revision,
                                       const std::string& path,
                                       const ReplayOptions& options) {
  Env* const env = options.env;
  if (env->Exists(path))
    return FailedPreconditionError(Format("{} exists", path));
  ASSIGN_OR_RETURN(const std::unique_ptr<node::ScratchDir> dir,
                   node::ScratchDir::At(env, path + node::layout::kRestoring));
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
  Reserve(archive, {.revision = new_revision}, options);
  return database.restored;
}

}  // namespace strata::archive
