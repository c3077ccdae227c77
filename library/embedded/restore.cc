#include "strata/restore.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/loop/lazy_loop.h"
#include "base/posix/owner.h"
#include "base/posix/stderr_logger.h"
#include "engine/btree/pinned_backend.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/restore.h"
#include "extras/archive/writer/service.h"
#include "library/embedded/db_options.h"
#include "library/embedded/directory.h"
#include "node/directory/restore.h"
#include "snapshot/db_snapshot.h"

namespace strata::embed {
namespace {

bool IsArchiveUrl(const std::string& source) { return source.contains("://"); }

Status CheckRestorePoint(const std::string& source,
                         const RestoreBackupOptions& options) {
  if (source.empty() || source.contains('\0')) {
    return InvalidArgumentError("the source is empty or has a NUL character");
  }
  if (options.to_revision && options.to_time) {
    return InvalidArgumentError("set only one of to_revision and to_time");
  }
  if (options.to_revision && *options.to_revision <= Revision()) {
    return InvalidArgumentError("to_revision must be at least 1");
  }
  if (!IsArchiveUrl(source) &&
      (options.to_revision || options.to_time || !options.timeline.empty())) {
    return InvalidArgumentError(
        Format("to_revision, to_time and timeline need an archive's URL, such "
               "as file:///directory, but {} is a path",
               source));
  }
  return Status::Ok();
}

// A compaction may have removed the last changes from the key table.
StatusOr<Revision> RevisionOfSnapshot(Env* env, const std::string& path) {
  RETURN_IF_ERROR(snapshot::VerifyDbSnapshotFile(env, path).status());
  ASSIGN_OR_RETURN(const auto file,
                   engine::btree::PinnedBackend::Open(env, path));
  ASSIGN_OR_RETURN(const auto view, file->NewView());
  ASSIGN_OR_RETURN(const Revision newest, node::NewestRevision(*view));
  ASSIGN_OR_RETURN(const auto row, view->Get(engine::Table::kMeta,
                                             engine::meta::kScheduledCompact));
  engine::ChangeId compacted;
  bool tombstone = false;
  if (row && !engine::ParseRevisionKey(*row, &compacted, &tombstone)) {
    return DataLossError(
        Format("{}: cannot decode the compacted revision", path));
  }
  return std::max({newest, compacted.main, Revision(1)});
}

// One call of RestoreBackup.
class BackupRestore {
 public:
  BackupRestore(const node::NodeOptions& node, RestoreBackupOptions options,
                FileModes modes)
      : options_(std::move(options)),
        posix_env_(NewPosixEnv(modes)),
        env_(options_.env == Env::Posix() ? posix_env_.get() : options_.env),
        member_{.name = node.name,
                .data_dir = node.data_dir,
                .initial_cluster =
                    node.name + "=" + node.initial_advertise_peer_urls.front(),
                .initial_advertise_peer_urls = node.initial_advertise_peer_urls,
                .compression = node.compression} {}

  Status Run(const std::string& source) {
    if (!node::CheckRestoreOptions(env_, member_).ok()) {
      RETURN_IF_ERROR(env_->List(member_.data_dir).status());
      return Status(
          Code::kAlreadyExists,
          Format(
              "{} is not empty; move it away, or restore to another directory",
              member_.data_dir));
    }
    ASSIGN_OR_RETURN(revision_, IsArchiveUrl(source) ? FromArchive(source)
                                                     : FromSnapshot(source));
    return Status::Ok();
  }
  Revision revision() const { return revision_; }
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  StatusOr<Revision> FromSnapshot(const std::string& path) {
    if (env_->List(path).ok()) {
      return InvalidArgumentError(
          Format("{} is a directory, not a snapshot file; for an archive, pass "
                 "its URL, such as file:///directory",
                 path));
    }
    ASSIGN_OR_RETURN(const Revision revision, RevisionOfSnapshot(env_, path));
    node::RestoreOptions member = member_;
    member.snapshot = path;
    member.keep_revision = options_.keep_revision;
    ASSIGN_OR_RETURN(const node::RestoredMember made,
                     node::RestoreSnapshot(env_, member, Logger::Null()));
    WarnOfAlarms(made.cleared_alarms);
    return revision;
  }

  StatusOr<Revision> FromArchive(const std::string& url) {
    ASSIGN_OR_RETURN(archive::Keys keys,
                     archive::Keys::Load(env_, options_.archive_key_file));
    ASSIGN_OR_RETURN(const auto store,
                     archive::OpenStoreByDriver(url, options_.s3, env_,
                                                clock_.get(), Logger::Null()));
    archive::RestoreRequest request{.target = {.revision = options_.to_revision,
                                               .timeline = options_.timeline},
                                    .time_option = "to_time",
                                    .now = clock_->WallNow(),
                                    .member = member_};
    if (options_.to_time) {
      request.target.time =
          Duration(options_.to_time->time_since_epoch()).count();
    }
    if (options_.keep_revision) request.new_revision.emplace();
    ASSIGN_OR_RETURN(
        const archive::Restored restored,
        archive::RestoreArchive(
            archive::Archive(store.get(), std::move(keys)), request,
            {.env = env_,
             .warn = [this](const Status& error) { Warn(error.message()); },
             .keep_purged = options_.keep_purged,
             .disable_auth = options_.disable_auth}));
    WarnOfAlarms(restored.cleared_alarms);
    return restored.position.revision;
  }

  void Warn(const std::string& warning) { warnings_.push_back(warning); }
  void WarnOfAlarms(const std::vector<std::string>& cleared) {
    for (const std::string& alarm : cleared)
      Warn(Format("cleared the alarm {}", alarm));
  }

  const RestoreBackupOptions options_;
  const std::unique_ptr<Env> posix_env_;
  Env* const env_;
  const node::RestoreOptions member_;
  const std::unique_ptr<Loop> clock_ = NewLazyLoop("strata-clock");
  Revision revision_;
  std::vector<std::string> warnings_;
};

// A shortage may leave the restore's thread behind, so that thread shares the
// object, and does not use the program's logger.
StatusOr<Revision> RestoreInDomain(const std::string& source,
                                   const std::string& directory,
                                   const RestoreBackupOptions& options) {
  RETURN_IF_ERROR(CheckRestorePoint(source, options));
  const DbOptions db = {.env = options.env,
                        .logger = options.logger,
                        .compression = options.compression,
                        .file_mode = options.file_mode,
                        .directory_mode = options.directory_mode};
  ASSIGN_OR_RETURN(const auto node, ToNodeOptions(directory, db));
  const auto restore =
      std::make_shared<BackupRestore>(node, options, ModesOf(db));
  const auto domain = std::make_shared<FaultDomain>();
  Status status = RunInDomain(
      domain.get(), [restore, source] { return restore->Run(source); });
  if (domain->broken()) {
    domain->Abandon();
    return domain->error();
  }
  for (const std::string& warning : restore->warnings()) {
    OrStderr(options.logger)->Warn(warning, {{"restoring", node.data_dir}});
  }
  if (!status.ok()) return status;
  if (std::string note = RootOwnerNote(options.env, node.data_dir);
      !note.empty()) {
    note.pop_back();  // the line feed
    options.logger->Info(note);
  }
  return restore->revision();
}

}  // namespace
}  // namespace strata::embed

namespace strata {

StatusOr<Revision> RestoreBackup(const std::string& source,
                                 const std::string& directory,
                                 const RestoreBackupOptions& options) {
  return Contain(
      [&] { return embed::RestoreInDomain(source, directory, options); });
}

}  // namespace strata
