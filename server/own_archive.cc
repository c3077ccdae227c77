#include "server/own_archive.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <ranges>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/posix/environment.h"
#include "base/random.h"
#include "engine/btree/pinned_backend.h"
#include "engine/history/state/kept_state.h"
#include "engine/history/table.h"
#include "engine/meta.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/restore.h"
#include "extras/archive/restore/purges.h"
#include "node/cluster/lineage/history.h"

namespace strata::server {
namespace {

constexpr Duration kCatalogPatience = std::chrono::seconds(10);

struct SnapshotFacts {
  Revision revision = {};
  uint64_t lineage = 0;  // 0: unknown
  uint64_t purges = 0;
  bool has_auth = false;
};

StatusOr<SnapshotFacts> ReadSnapshotFacts(Env* env, const std::string& path) {
  using engine::Table;
  ASSIGN_OR_RETURN(const auto file,
                   engine::btree::PinnedBackend::Open(env, path));
  ASSIGN_OR_RETURN(const auto view, file->NewView());
  ASSIGN_OR_RETURN(const Revision newest, node::NewestRevision(*view));
  ASSIGN_OR_RETURN(
      const Revision compacted,
      engine::ReadCompaction(*view, engine::meta::kScheduledCompact));
  ASSIGN_OR_RETURN(const auto plan, engine::keep::ReadPlan(*view));
  ASSIGN_OR_RETURN(const auto record,
                   view->Get(Table::kMeta, engine::meta::kHistory));
  const auto history = node::DecodeHistory(record.value_or(""));
  ASSIGN_OR_RETURN(const auto auth, view->Get(Table::kAuth, "authEnabled"));
  return SnapshotFacts{.revision = std::max(newest, compacted),
                       .lineage = history ? history->lineage.id : 0,
                       .purges = plan ? plan->policy.purges : 0,
                       .has_auth = auth == "\1"};
}

// The newest timeline with a base that has this lineage, or descends from one
// that has it; null if there is none.
const archive::TimelineInfo* NewestDescendant(const archive::Catalog& catalog,
                                              uint64_t lineage) {
  const auto has_lineage = [&](archive::TimelineId id) {
    const archive::TimelineInfo* const timeline = catalog.Find(id);
    return timeline != nullptr && timeline->record.history == lineage;
  };
  for (const auto& timeline : std::views::reverse(catalog.timelines)) {
    if (lineage != 0 && !timeline.bases.empty() &&
        std::ranges::any_of(catalog.Lineage(timeline.id()), has_lineage)) {
      return &timeline;
    }
  }
  return nullptr;
}

// A snapshot file has no position in the archive from which the later purges
// could be repeated, and their entries may have expired.
Status CheckExposesNothing(const SnapshotFacts& snapshot,
                           const engine::Store& latest,
                           const std::string& url) {
  if (engine::KeptState(*latest.Pin()->keyspace()).policy().purges >
      snapshot.purges) {
    return FailedPreconditionError(Format(
        "the archive shows that keys were purged after this snapshot, which "
        "would bring them back. --restore-archive={} --restore-to-revision={} "
        "restores the same state, and repeats the purges. Or give the member a "
        "new --archive-url, and purge again",
        url, snapshot.revision));
  }
  ASSIGN_OR_RETURN(const bool has_auth, archive::HasAuthEnabled(latest));
  if (!has_auth || snapshot.has_auth) return Status::Ok();
  return FailedPreconditionError(
      "the archive shows that authentication was turned on after this "
      "snapshot, so anyone could read and write the restored store. Restore "
      "a later backup, or give the member a new --archive-url and turn it on "
      "again");
}

}  // namespace

OwnArchive::OwnArchive(const ArchiveOptions& options, Env* env, Logger* logger)
    : env_(env), logger_(logger) {
  if (options.url.empty()) return;
  if (const Status read = ReadCatalog(options); !read.ok()) {
    logger_->Warn(
        "cannot read the archive, so its revisions and purges are unknown",
        {{"error", read}});
  }
}

Status OwnArchive::ReadCatalog(const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(archive::OpenedArchive opened,
                   archive::OpenArchive(
                       options, {.env = env_,
                                 .clock = loop_.get(),
                                 .logger = logger_,
                                 .random_seed = Random::SeedFromSystem(),
                                 .variables = EnvironmentVariables("AWS_")}));
  opened_.emplace(std::move(opened));
  const auto promise =
      std::make_shared<std::promise<StatusOr<archive::Catalog>>>();
  auto catalog = promise->get_future();
  loop_->Post([this, promise] {
    promise->set_value(archive::ReadCatalog(opened_->archive));
  });
  if (catalog.wait_for(kCatalogPatience) != std::future_status::ready)
    opened_->store->Cancel();
  ASSIGN_OR_RETURN(catalog_, catalog.get());
  return Status::Ok();
}

Status OwnArchive::PrepareRestore(
    node::RestoreOptions* restore,
    std::function<Status(const archive::Progress&)> progress) const {
  if (catalog_.timelines.empty()) return Status::Ok();
  // The restore has better words for a file that is missing or damaged.
  const auto snapshot = ReadSnapshotFacts(env_, restore->snapshot);
  if (!snapshot.ok()) return Status::Ok();
  if (!restore->keep_revision && restore->new_revision == Revision()) {
    restore->new_revision =
        node::RevisionBeyond(std::max(snapshot->revision, HighestRevision()));
  }
  const archive::TimelineInfo* const timeline =
      NewestDescendant(catalog_, snapshot->lineage);
  if (timeline == nullptr) return Status::Ok();
  const archive::ReplayOptions replay{.env = env_,
                                      .progress = std::move(progress)};
  archive::PurgeFinder finder({.archive = &opened_->archive,
                               .catalog = &catalog_,
                               .options = &replay,
                               .scratch_parent = restore->data_dir});
  const auto latest = finder.ReplayTo(*timeline, timeline->End());
  if (latest.ok()) {
    return CheckExposesNothing(*snapshot, **latest, opened_->archive.UrlOf(""));
  }
  if (latest.status().code() == Code::kCanceled) return latest.status();
  logger_->Warn("cannot replay the archive, so a later purge would be missed",
                {{"error", latest.status()}});
  return Status::Ok();
}

}  // namespace strata::server
