#include "node/repair/repair.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/format.h"
#include "engine/backends/backend_dir.h"
#include "engine/backends/forwarding_backend.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/dictionary_files.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/first_log.h"
#include "node/directory/restore.h"
#include "node/repair/identity.h"
#include "node/repair/kept_table.h"
#include "node/repair/key_table.h"
#include "node/repair/losses.h"
#include "node/repair/replay.h"
#include "node/repair/report_file.h"
#include "node/repair/row_checker.h"
#include "node/repair/saved_index.h"
#include "node/repair/tables.h"

namespace strata::node::repair {
namespace {

using Origin = FileState::Origin;

// At most this many states (committed versions) of the database file are
// considered, because checking each one takes a walk through the file.
constexpr size_t kStatesTried = 8;

Status RejoinInstead(const std::string& advice) {
  return FailedPreconditionError(
      Format("{}. That loses nothing. Only if they are lost too, repeat the "
             "repair with --quorum-lost (quorum_lost in the library), which "
             "creates a new cluster of one",
             advice));
}

bool IsFile(Env* env, const std::string& path) {
  return !env->List(path).ok() && env->Open(path, OpenMode::kReadOnly).ok();
}

class Repair {
 public:
  Repair(const NodeOptions& damaged, const RepairOptions* options)
      : options_(*options),
        env_(options->env),
        damaged_(damaged.data_dir),
        is_file_(IsFile(env_, damaged_)),
        paths_(damaged) {
    if (is_file_) paths_.database = damaged_;
  }

  StatusOr<RepairReport> Run(const std::string& directory) {
    RETURN_IF_ERROR(CheckPaths(directory));
    ASSIGN_OR_RETURN(file_, DamagedFile::Open(paths_.database, &options_));
    ASSIGN_OR_RETURN(log_, DamagedLog::Open(paths_.wal, &options_));
    RETURN_IF_ERROR(FindStates());
    RETURN_IF_ERROR(is_file_ ? AcceptAsBackup() : CheckLogIsOfDatabase());
    ASSIGN_OR_RETURN(identity_, Identity::Read(env_, paths_.snap, *file_,
                                               states_[0], *log_));
    if (identity_.has_other_voters && !is_file_ && !options_.quorum_lost) {
      return RejoinInstead(Format(
          "{} belongs to a member of a cluster. While the other members have a "
          "quorum, let it rejoin them: start it with --auto-rejoin, or remove "
          "it, add it again and start it with an empty directory",
          damaged_));
    }
    RestoreOptions member = NewMember(directory);
    ASSIGN_OR_RETURN(staging_, BeginRestore(env_, member));
    ASSIGN_OR_RETURN(RepairReport report, BuildBest());
    RETURN_IF_ERROR(ShowProgress(options_, {"finishing"}));
    member.snapshot = staging_->scratch().Path("db");
    if (!options_.keep_revision && MayLackWrites(report))
      report.revision = member.new_revision = RevisionBeyond(report.revision);
    ASSIGN_OR_RETURN(const RestoredMember made,
                     StageSnapshot(env_, member, *staging_, Logger::Null()));
    RETURN_IF_ERROR(CheckResult(directory));
    RETURN_IF_ERROR(staging_->Install());
    for (const std::string& alarm : made.cleared_alarms)
      report.warnings.push_back(Format("cleared the alarm {}", alarm));
    if (!log_->torn_end().empty()) {
      report.warnings.push_back(
          Format("discarded the log's last {}. After a crash, that write was "
                 "never acknowledged; but if the file was cut, writes are lost",
                 log_->torn_end()));
    }
    for (const auto* faults :
         {&std::as_const(states_[0].faults), &log_->faults()}) {
      for (const std::string& fault : *faults)
        NoteFault(DataLossError(fault), &faults_);
    }
    if (is_file_) {
      report.warnings.emplace_back(
          "a single file has no log, so writes after it was copied or saved "
          "are missing; if its data directory remains, repair that instead");
    }
    report.faults = std::move(faults_);
    SaveReport(env_, directory, &report);
    return report;
  }

 private:
  // Whether clients may have seen writes of which the new store knows nothing.
  // A lost value does not count, because the repair deletes its key, and
  // watchers see that.
  bool MayLackWrites(const RepairReport& report) const {
    return !report.uncertain_revisions.empty() || !log_->torn_end().empty() ||
           is_file_ || identity_.has_other_voters ||
           env_->Exists(paths_.shared);
  }

  Status CheckPaths(const std::string& directory) const {
    if (damaged_.empty() || directory.empty() ||
        (damaged_ + directory).find('\0') != std::string::npos) {
      return InvalidArgumentError(
          "a directory's name is empty or has a NUL character");
    }
    if ((directory + "/")
            .starts_with(layout::WithoutLastSlashes(damaged_) + "/")) {
      return InvalidArgumentError(
          Format("a repair does not change {}; name a new directory outside it",
                 damaged_));
    }
    if (!is_file_) {
      RETURN_IF_ERROR(
          env_->List(paths_.member)
              .status()
              .WithContext(
                  Format("{} is not a readable data directory", damaged_)));
    } else if (!options_.wal_dir.empty() ||
               (("/" + damaged_).ends_with("/db") &&
                Wal::Exists(env_, DirName(damaged_) + "/../wal"))) {
      return InvalidArgumentError(
          Format("{} is only one file of a store; name its data directory, so "
                 "that the log and the index are used too",
                 damaged_));
    }
    if (!options_.wal_dir.empty())
      RETURN_IF_ERROR(env_->List(paths_.wal).status());
    if (env_->Exists(engine::BackendPath(paths_.snap, BackendKind::kLevelDb))) {
      return FailedPreconditionError(
          Format("{} uses the LevelDB backend; run `stratautl db convert --to "
                 "btree` on a copy, and repair that",
                 damaged_));
    }
    if (!env_->Exists(paths_.database) && !Wal::Exists(env_, paths_.wal)) {
      return NotFoundError(
          Format("{} has neither a database nor a log", damaged_));
    }
    if (env_->Exists(paths_.shared) && !options_.quorum_lost) {
      return RejoinInstead(
          Format("{} is only a copy of a replication log's tables. Start the "
                 "instance with an empty directory",
                 damaged_));
    }
    if (CheckRestoreOptions(env_, NewMember(directory)).status().reason() ==
        Reason::kDirectoryNotEmpty) {
      return Status(
          Code::kAlreadyExists,
          Format("{} is not an empty directory; name a new one", directory),
          Reason::kDirectoryNotEmpty);
    }
    return Status::Ok();
  }

  // Runs the checks of `stratautl db check` on the staged database. A fault
  // there is a bug of the repair or an error of the new disk.
  Status CheckResult(const std::string& directory) const {
    constexpr uint64_t kCheckedPerProgress = 1024;
    RETURN_IF_ERROR(ShowProgress(options_, {"checking"}));
    NodeOptions staged;
    staged.data_dir = staging_->data_dir();
    ASSIGN_OR_RETURN(const auto file,
                     btree::Inspection::Open(env_, DataPaths(staged).database));
    Status fault = file->faults().empty() ? Status::Ok() : file->faults()[0];
    if (fault.ok()) {
      RowChecker checker(file.get(), file->metas().Newest(),
                         [&fault](const Status& found) {
                           if (fault.ok()) fault = found;
                         });
      RepairProgress now = {"checking", 0, file->pages()};
      const auto count = [&](const auto& /*page*/) {
        return ++now.done % kCheckedPerProgress == 0
                   ? ShowProgress(options_, now)
                   : Status::Ok();
      };
      RETURN_IF_ERROR(checker.Run(count).status());
    }
    if (fault.ok()) return Status::Ok();
    return InternalError(Format(
        "the repaired store fails its own check ({}), so it was not written to "
        "{}. Keep {}, which is unchanged, and repeat the repair to another "
        "disk. If that fails too, report this message as a bug, and restore a "
        "backup or read the intact records with `stratautl db dump`",
        fault.message(), directory, damaged_));
  }

  // If the user has named a single file instead of a directory, it is treated
  // as a backup. A backup has no log, so if its newest state is known, the
  // missing log is not reported as a loss.
  Status AcceptAsBackup() {
    if (states_[0].newest()) {
      log_->EndAt(states_[0].applied);
    } else if (found_.key_leaves.empty() && found_.roots.empty()) {
      return InvalidArgumentError(
          Format("{} has no page of a database; if it is compressed or "
                 "encrypted, unpack it first",
                 damaged_));
    }
    return Status::Ok();
  }

  RestoreOptions NewMember(const std::string& directory) const {
    const snapshot::MemberRecord& self = identity_.self;
    RestoreOptions member = {.name = self.name,
                             .data_dir = directory,
                             .initial_advertise_peer_urls = self.peer_urls,
                             .move_snapshot = true};
    for (const std::string& url : self.peer_urls) {
      if (!member.initial_cluster.empty()) member.initial_cluster += ",";
      member.initial_cluster += self.name + "=" + url;
    }
    return member;
  }

  // Ranks a state of the database file; a higher rank is better. The state of
  // the newest meta page is best, then those that the log reaches, and among
  // those the one with the latest entry. A state that is ahead of the log ranks
  // low, because it may be left from before a restore, which starts a new log.
  std::tuple<bool, bool, LogIndex, size_t> RankOf(const FileState& one) const {
    return {one.newest(), !log_->MayEndEarly(one.applied), one.applied,
            one.buckets.size()};
  }

  // Adds the database state with this root page to states_ if it is readable,
  // and keeps only the kStatesTried best.
  Status AddState(const btree::PageRef& root, Origin origin) {
    StatusOr<FileState> state =
        FileState::Read(*file_, root, origin, found_.last_bucket);
    if (!state.ok()) {
      if (origin != Origin::kSearch) NoteFault(state.status(), &faults_);
      return IsDamage(state.status()) ? Status::Ok() : state.status();
    }
    states_.push_back(*std::move(state));
    std::ranges::stable_sort(states_, std::greater(),
                             std::bind_front(&Repair::RankOf, this));
    if (states_.size() > kStatesTried) states_.pop_back();
    return Status::Ok();
  }

  // Only the newest state counts, because a restored file may still have an
  // older one from before its jump.
  Status CheckLogIsOfDatabase() const {
    if (!states_[0].newest() ||
        states_[0].compacted >= LeastCompactionOf(log_->metadata())) {
      return Status::Ok();
    }
    return FailedPreconditionError(
        Format("{} is not the database of this log, but from before the "
               "restore that began it, so a repair would mix two stores. Put "
               "the right file back, or restore a backup",
               paths_.database));
  }

  // Collects the file's usable states (committed versions) in states_, and
  // checks the best one for damage. It searches all pages only if the newest
  // state and the log do not give the exact store. If it finds no state,
  // states_ gets FileState::Unknown.
  Status FindStates() {
    const btree::MetaPair& metas = file_->metas();
    std::vector<btree::PageId> named;
    for (int slot = 0; slot < 2; ++slot) {
      if (!metas.faults[slot].empty()) {
        faults_.push_back(Format("{}: meta {}: {}", paths_.database, slot,
                                 metas.faults[slot]));
        continue;
      }
      const bool newest =
          slot == metas.Newest() && metas.faults[1 - slot].empty();
      const auto root = btree::RootOf(
          metas.metas[slot], metas.marks[slot].value_or(btree::Mark()));
      if (file_->Read(root).ok()) named.push_back(root.id);
      RETURN_IF_ERROR(
          AddState(root, newest ? Origin::kNewestMeta : Origin::kOtherMeta));
    }
    if (!states_.empty() && states_[0].newest()) {
      RETURN_IF_ERROR(states_[0].Check(*file_));
      if (states_[0].whole() && log_->Continues(states_[0].applied))
        return Status::Ok();
    }
    ASSIGN_OR_RETURN(found_, FoundPages::Search(*file_, options_));
    // If the file was truncated, no page may be left that names the last
    // tables, and they would seem never to have existed. The log still proves
    // that the table of times existed, because each entry that records a
    // revision has a time too.
    ASSIGN_OR_RETURN(const LogPlaces places, LogPlaces::Read(*log_));
    if (!places.all().empty()) {
      found_.last_bucket = std::max(found_.last_bucket,
                                    engine::TableName(engine::Table::kTimes));
    }
    for (const btree::PageId root : found_.roots) {
      if (std::ranges::count(named, root) == 0)
        RETURN_IF_ERROR(AddState({root}, Origin::kSearch));
    }
    if (states_.empty()) states_.push_back(FileState::Unknown());
    return states_[0].newest() ? Status::Ok() : CheckBestStates();
  }

  // Among the states that tie for the best rank, prefers one without damage.
  // Ties occur because a compaction or a shrink commits several times without a
  // new log entry. The pages of the older states may have been reused, and only
  // a walk of each tree shows which is complete.
  Status CheckBestStates() {
    FileState& best = states_[0];
    RETURN_IF_ERROR(best.Check(*file_));
    for (auto at = states_.begin() + 1;
         at != states_.end() && !best.whole() && RankOf(*at) == RankOf(best);
         ++at) {
      FileState tied = *at;
      RETURN_IF_ERROR(tied.Check(*file_));
      if (!tied.whole()) continue;
      best = std::move(tied);
      states_.erase(at);
      break;
    }
    return Status::Ok();
  }

  // Builds the new database from the most suitable state of the file. Any
  // undamaged state gives the exact store if the log has all later entries.
  // That includes the empty state, if the log begins with the first write. If
  // there is no such state, the best one is completed as far as possible.
  StatusOr<RepairReport> BuildBest() {
    states_.emplace_back();
    const FileState& best = states_[0];
    ASSIGN_OR_RETURN(const LogPlaces places, LogPlaces::Read(*log_));
    for (FileState& state : states_) {
      if (places.HasLoad(state.applied, best.applied)) continue;
      // If parents do not store their children's checksums, an older root may
      // lead to pages that were reused since, without any sign of that. And a
      // log that ends before the best state cannot bring an older state up to
      // date.
      const bool trusted =
          state.has_links || state.origin != Origin::kSearch || &state == &best;
      if (!trusted || !log_->Continues(state.applied) ||
          log_->last() < best.applied)
        continue;
      if (&state != &best) RETURN_IF_ERROR(state.Check(*file_));
      if (!state.whole()) continue;
      ASSIGN_OR_RETURN(RepairReport report,
                       Build(state, /*is_outdated=*/false));
      // A store's revision can be bumped without a log entry, as by a recovery,
      // and a replay would miss that jump. So the result
      // from an older commit of the file is accepted only if it has reached the
      // highest revision on any page.
      if (state.newest() ||
          report.revision >= std::max(found_.newest, best.compacted))
        return report;
    }
    // Decide whether the file had later commits than the best state. The meta
    // pages may be older than the rest of the file, for example in a copy of a
    // running store. One sign is a log that begins after the state. Another is
    // that the state's index files were replaced, but a crash before new index
    // files are recorded looks the same. So a state that ends exactly where the
    // log does counts as current in any case, even without the newest meta
    // page.
    const bool ends_with_log = best.applied == log_->last() &&
                               log_->Continues(best.applied) && best.has_links;
    const bool is_current =
        ends_with_log ||
        (best.newest() && log_->first() <= best.applied + 1 &&
         !SavedIndex::HasReplaced(env_, paths_.index, best.index_manifest));
    return Build(best, !is_current);
  }

  // Repeats TryBuild until its replay of the log agrees with the intact rows.
  // Each attempt begins its replay later than the one before, so the loop ends.
  StatusOr<RepairReport> Build(const FileState& state, bool is_outdated) {
    for (Revision failed_rewind;;) {
      ASSIGN_OR_RETURN(auto report,
                       TryBuild(state, is_outdated, &failed_rewind));
      if (report) return *std::move(report);
    }
  }

  // Builds the new database from `state`. If the replay of the log contradicts
  // the intact rows, this returns nullopt, and sets `*failed_rewind` to the
  // revision at which that replay began.
  StatusOr<std::optional<RepairReport>> TryBuild(const FileState& state,
                                                 bool is_outdated,
                                                 Revision* failed_rewind) {
    const ScratchDir& scratch = staging_->scratch();
    RETURN_IF_ERROR(env_->RemoveAll(scratch.Path("db")));
    const bool compressed =
        !found_.dictionary_leaves.empty() ||
        states_[0].buckets.contains(btree::kUsageBucket) ||
        !btree::DictionaryFiles(env_, paths_.database).Read().empty();
    ASSIGN_OR_RETURN(LogPlaces places, LogPlaces::Read(*log_));
    Attempt attempt = {
        .options = options_,
        .file = *file_,
        .found = found_,
        .log = *log_,
        .paths = paths_,
        .state = state,
        .is_outdated = is_outdated,
        .failed_rewind = *failed_rewind,
        .places = std::move(places),
        .draft = Draft(env_, scratch.Path("db"),
                       compressed ? Compression::kZstd : Compression::kNone),
        .findings = Findings(options_.max_listed)};
    if (!file_->has_checksums()) {
      attempt.findings.Warn(
          "pages that etcd wrote have no checksum, so damage inside their "
          "values cannot be found");
    }
    RETURN_IF_ERROR(ShowProgress(options_, {"copying"}));
    RETURN_IF_ERROR(attempt.draft.Open());
    RETURN_IF_ERROR(CopyTables(&attempt));
    RETURN_IF_ERROR(ReadKeptAccount(&attempt));
    ASSIGN_OR_RETURN(CopiedKeys keys, CopyKeys(&attempt));
    RETURN_IF_ERROR(ReconcileTables(keys.place.revision, &attempt));
    RETURN_IF_ERROR(ReconcileKeptHistory(&keys, &attempt));
    ASSIGN_OR_RETURN(const auto last, Replay(keys, &attempt));
    if (!last) {
      if (std::exchange(*failed_rewind, keys.place.revision) >=
          keys.place.revision)
        return InternalError(
            "the repaired store does not reach the revision of its rows");
      return std::optional<RepairReport>();
    }
    RETURN_IF_ERROR(ReconcileTables(*last, &attempt));
    RETURN_IF_ERROR(
        SettleAuth(identity_.has_logins || found_.has_accounts, &attempt));
    RETURN_IF_ERROR(attempt.draft.Release().status());
    return std::optional(attempt.findings.Report());
  }

  // Opens the new database as a store, replays the log, and reports what is
  // lost (losses.h). Returns the new store's revision, or nullopt if the replay
  // contradicts the intact rows.
  StatusOr<std::optional<Revision>> Replay(const CopiedKeys& keys,
                                           Attempt* attempt) {
    RETURN_IF_ERROR(ShowProgress(options_, {"replaying"}));
    ASSIGN_OR_RETURN(auto deadlines,
                     FindLostDeadlines(keys.place.revision, attempt));
    ASSIGN_OR_RETURN(auto leases, AddStandInLeases(keys, attempt));
    engine::ScratchStore store;
    Losses losses(&keys, std::move(deadlines), std::move(leases), &store,
                  attempt);
    {
      // The store gets only a forwarder to the backend. If Open fails, it
      // destroys the backend that it was given, but the real one must outlive
      // the view `draft`.
      ASSIGN_OR_RETURN(const std::shared_ptr<engine::Backend> backend,
                       attempt->draft.Release());
      ASSIGN_OR_RETURN(const auto draft, backend->NewView());
      RETURN_IF_ERROR(
          store.Open(std::make_unique<engine::SharedBackend>(backend), env_,
                     staging_->scratch().Path("index"), identity_.level,
                     {.hashes_compactions = false,
                      .yields_disk = false,
                      .lost_value = kLostValue}));
      ASSIGN_OR_RETURN(const bool agrees, ReplayLog(keys, identity_.level,
                                                    *draft, &store, attempt));
      if (!agrees) return std::optional<Revision>();
      RETURN_IF_ERROR(losses.ListVersions(*draft));
    }
    ASSIGN_OR_RETURN(const Revision last, losses.Settle());
    return std::optional(last);
  }

  const RepairOptions& options_;
  Env* const env_;
  const std::string damaged_;
  const bool is_file_;  // a backup, and not a directory
  DataPaths paths_;
  std::unique_ptr<DamagedFile> file_;
  std::optional<DamagedLog> log_;
  FoundPages found_;
  std::vector<FileState> states_;  // the best first, by RankOf
  Identity identity_;
  std::vector<std::string> faults_;
  std::unique_ptr<Staging> staging_;
};

}  // namespace

StatusOr<RepairReport> RepairDirectory(const std::string& damaged,
                                       const std::string& directory,
                                       const RepairOptions& options) {
  NodeOptions node;
  node.data_dir = damaged;
  node.wal_dir = options.wal_dir;
  return Repair(node, &options).Run(directory);
}

}  // namespace strata::node::repair
