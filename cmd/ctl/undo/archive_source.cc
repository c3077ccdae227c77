#include "cmd/ctl/undo/archive_source.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "archive/format/catalog.h"
#include "archive/format/names.h"
#include "archive/restore/open.h"
#include "archive/restore/plan.h"
#include "archive/restore/scratch_store.h"
#include "base/bytes.h"
#include "base/loop.h"
#include "base/random.h"
#include "base/text.h"
#include "engine/changes.h"
#include "engine/keyspace/stamps.h"
#include "engine/store/past_range.h"
#include "engine/store/past_reader.h"
#include "engine/store/store.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kArchivePageBytes = 4 << 20;
constexpr int64_t kHistorySampleKeys = 256;
constexpr char kForeignAdvice[] =
    "; check --archive and --timeline, or pass --allow-foreign-archive to use "
    "it anyway";

class ReplayedArchive : public ArchiveSource {
 public:
  explicit ReplayedArchive(ArchiveSourceOptions options)
      : options_(std::move(options)), clock_(NewThreadedLoop("undo")) {}

  Status ReadCatalog() {
    ASSIGN_OR_RETURN(
        archive::OpenedArchive made,
        archive::OpenArchive(options_.archive,
                             {.env = options_.env,
                              .clock = clock_.get(),
                              .random_seed = Random::SeedFromSystem(),
                              .variables = options_.variables}));
    opened_.emplace(std::move(made));
    ASSIGN_OR_RETURN(catalog_, archive::ReadCatalog(opened().archive));
    return Status::Ok();
  }

  StatusOr<int64_t> SeekTime(std::optional<int64_t> time) override {
    RETURN_IF_ERROR(Seek({.time = time}));
    if (!time || !reads_kept_) return store().revision().value();
    const auto found = engine::RevisionAt(
        *store().Pin()->keyspace(), Timestamp(Duration(*time)), std::nullopt);
    if (found.ok()) return found->value();
    return OutOfRangeError(
        "that time is before the archive's first base, and not in its kept "
        "history: " +
        found.status().message());
  }

  Status SeekRevision(int64_t revision) override {
    const auto has_it = [&] {
      return scratch_ != nullptr && revision <= store().revision().value() &&
             (reads_kept_ || revision >= store().compact_revision().value());
    };
    if (!has_it()) RETURN_IF_ERROR(Seek({.revision = Revision(revision)}));
    if (has_it()) return Status::Ok();
    return OutOfRangeError("the archive does not have revision " +
                           std::to_string(revision) + "; the nearest is " +
                           std::to_string(store().revision().value()));
  }

  StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) override {
    RETURN_IF_ERROR(SeekRevision(request.revision()));
    ASSIGN_OR_RETURN(
        const RangeResult result,
        engine::ReadPastRange(*store().Pin(),
                              {.range = {request.key(), request.range_end()},
                               .limit = request.limit(),
                               .revision = Revision(request.revision()),
                               .keys_only = request.keys_only(),
                               .uncounted = true,
                               .max_bytes = kArchivePageBytes}));
    etcdserverpb::RangeResponse response;
    response.set_more(result.more);
    for (const std::string_view bytes : result.kvs) {
      if (!response.add_kvs()->ParseFromArray(bytes.data(),
                                              static_cast<int>(bytes.size()))) {
        return DataLossError("the archive has an invalid key-value: " +
                             Printable(bytes));
      }
    }
    return response;
  }

  StatusOr<Deadlines> ReadDeadlines(const std::vector<std::string>& keys,
                                    int64_t revision) override {
    RETURN_IF_ERROR(SeekRevision(revision));
    Deadlines deadlines;
    for (const std::string& key : keys) {
      ASSIGN_OR_RETURN(
          const std::optional<Timestamp> deadline,
          engine::ReadPastDeadline(*store().Pin(), key, Revision(revision)));
      if (deadline) {
        deadlines[key] = Duration(deadline->time_since_epoch()).count();
      }
    }
    return deadlines;
  }

  StatusOr<std::vector<HistoryGap>> Gaps(const Interval& keys,
                                         int64_t revision) override {
    RETURN_IF_ERROR(SeekRevision(revision));
    return engine::PastReader(*store().Pin())
        .Gaps({keys.begin, keys.end}, Revision(revision), kGapsMax);
  }

  // Each base begins a stretch of history; they are searched newest first.
  StatusOr<int64_t> LastDeletion(const std::string& key,
                                 int64_t until) override {
    RETURN_IF_ERROR(SeekRevision(until));
    while (true) {
      int64_t deleted = 0;
      const auto find = [&](const engine::PastChange& change) {
        if (change.is_delete) deleted = change.kv.mod_revision.value();
        return deleted == 0;
      };
      const Status read =
          engine::ReadKeyHistory(store(), key, Revision(until), SIZE_MAX, find)
              .status();
      if (read.reason() != Reason::kCompacted) RETURN_IF_ERROR(read);
      if (deleted != 0) return deleted;
      if (reads_kept_)
        return NotFoundError("the archive has no deletion of it");
      // A compaction drops a deletion at its own revision too.
      const int64_t oldest = store().compact_revision().value();
      until = std::min(oldest, until - 1);
      if (until <= 1) return NotFoundError("the archive has no deletion of it");
      const Status earlier = Seek({.revision = Revision(until)});
      if (earlier.code() == Code::kOutOfRange) {
        return NotFoundError(
            "the archive has no deletion of it after revision " +
            std::to_string(oldest));
      }
      RETURN_IF_ERROR(earlier);
      until = std::min(until, store().revision().value());
    }
  }

  std::string Describe(int64_t revision) const override {
    const archive::Position end = scratch_->position();
    return "timeline " + archive::TimelineText(timeline_) + " of " +
           options_.archive.url +
           (store().revision().value() == revision
                ? ", " + archive::TimeText(end.time)
                : "");
  }

  const std::vector<std::string>& warnings() const override {
    return warnings_;
  }

 private:
  const archive::OpenedArchive& opened() const { return *opened_; }
  const engine::Store& store() const { return scratch_->store(); }

  // Whether `id` is a timeline of the live cluster, or an ancestor of one.
  bool LeadsToCluster(archive::TimelineId id) const {
    for (const archive::TimelineInfo& own : catalog_.timelines) {
      if (own.record.cluster.value() != options_.cluster_id) continue;
      const archive::TimelineInfo* at = &own;
      for (size_t i = 0; at != nullptr && i < catalog_.timelines.size(); ++i) {
        if (at->id() == id) return true;
        at = catalog_.Find(at->record.parent.timeline);
      }
    }
    return false;
  }

  // The cluster shows whether there are changes after the archive's end.
  Status CheckReachesTime(const archive::RestorePlan& plan) const {
    if (!plan.after_end || options_.cluster_id == 0) return Status::Ok();
    const Revision live(options_.cluster_revision);
    const auto continues = [&plan](const archive::TimelineInfo& other) {
      return other.record.parent.timeline == plan.timeline &&
             other.record.created > plan.target.time;
    };
    if (live <= plan.end.revision ||
        std::ranges::any_of(catalog_.timelines, continues)) {
      return Status::Ok();
    }
    return FailedPreconditionError(
        "the state at that time is unknown, because the archive ends before "
        "it. It is between " +
        archive::PositionText(plan.end) + " and the cluster's revision " +
        std::to_string(live.value()) +
        "; wait until that is archived, or choose a point with --to-revision");
  }

  const archive::TimelineInfo* FirstTimeline() const {
    for (const archive::TimelineInfo& timeline : catalog_.timelines) {
      if (!timeline.bases.empty() &&
          archive::TimelineText(timeline.id()).starts_with(options_.timeline) &&
          (options_.cluster_id == 0 || LeadsToCluster(timeline.id()))) {
        return &timeline;
      }
    }
    return nullptr;
  }

  Status Seek(const archive::Target& target) {
    Status replayed = Replay(target);
    const archive::TimelineInfo* const timeline = FirstTimeline();
    if (replayed.code() != Code::kOutOfRange || timeline == nullptr)
      return replayed;
    const archive::Position& first = timeline->bases.front().position;
    if (target.revision.value_or(first.revision) >= first.revision &&
        target.time.value_or(first.time) >= first.time) {
      return replayed;
    }
    // Not by revision: a later entry of that revision may remove a rule.
    RETURN_IF_ERROR(
        Replay({.index = first.index,
                .timeline = archive::TimelineText(timeline->id())}));
    reads_kept_ = engine::KeptState(*store().Pin()->keyspace()).used();
    return reads_kept_ ? Status::Ok() : replayed;
  }

  Status Replay(archive::Target target) {
    if (target.timeline.empty()) target.timeline = options_.timeline;
    ASSIGN_OR_RETURN(const archive::RestorePlan plan,
                     archive::PlanRestore(opened().archive, catalog_, target));
    if (options_.cluster_id != 0 && !LeadsToCluster(plan.timeline)) {
      return FailedPreconditionError(
          "timeline " + archive::TimelineText(plan.timeline) + " of " +
          options_.archive.url + " belongs to cluster " +
          HexId(plan.cluster.value()) + ", but this is cluster " +
          HexId(options_.cluster_id) + kForeignAdvice);
    }
    RETURN_IF_ERROR(CheckReachesTime(plan));
    scratch_.reset();
    reads_kept_ = false;
    timeline_ = plan.timeline;
    warnings_ = plan.warnings;
    const archive::ReplayOptions replay = {
        .env = options_.env,
        .progress =
            [this](const archive::Progress& now) {
              const uint64_t total =
                  std::max({now.total, now.done, uint64_t{1}});
              return options_.progress(std::string(now.phase) + ", " +
                                       std::to_string(100 * now.done / total) +
                                       "%");
            },
        .warn =
            [this](const Status& why) { warnings_.push_back(why.message()); },
        .keep_history = true};
    ASSIGN_OR_RETURN(scratch_,
                     archive::ScratchStore::Open(opened().archive, plan,
                                                 options_.temp_dir, replay));
    return Status::Ok();
  }

  const ArchiveSourceOptions options_;
  const std::unique_ptr<Loop> clock_;
  std::optional<archive::OpenedArchive> opened_;
  archive::Catalog catalog_;
  std::unique_ptr<archive::ScratchStore> scratch_;
  bool reads_kept_ = false;  // scratch_ is the first base, and has kept history
  archive::TimelineId timeline_;
  std::vector<std::string> warnings_;
};

}  // namespace

StatusOr<std::unique_ptr<ArchiveSource>> ArchiveSource::Open(
    ArchiveSourceOptions options) {
  auto source = std::make_unique<ReplayedArchive>(std::move(options));
  RETURN_IF_ERROR(source->ReadCatalog());
  return std::unique_ptr<ArchiveSource>(std::move(source));
}

Status CheckSameHistory(const KeyValue* archived, const KeyValue* live,
                        int64_t revision) {
  if (live == nullptr || live->mod_revision() > revision) return Status::Ok();
  if (archived != nullptr && archived->mod_revision() == live->mod_revision() &&
      archived->value() == live->value()) {
    return Status::Ok();
  }
  return FailedPreconditionError(
      "the archive is not of this cluster's lineage: at revision " +
      std::to_string(revision) + " they differ in key " +
      QuotedShort(live->key(), 256) + kForeignAdvice);
}

Status CheckSampleOfHistory(State archived, State live) {
  KeyCursor keys(live, Interval::OfPrefix(""));
  for (int64_t i = 0; i < kHistorySampleKeys; ++i, keys.Advance()) {
    const StatusOr<KeyValue*> kv = keys.Peek();
    if (kv.status().code() == Code::kPermissionDenied) break;
    RETURN_IF_ERROR(kv.status());
    if (*kv == nullptr) break;
    const auto read = archived.source->Get((*kv)->key(), archived.revision);
    if (read.status().reason() == Reason::kCompacted) continue;
    ASSIGN_OR_RETURN(const auto past, read);
    RETURN_IF_ERROR(
        CheckSameHistory(past ? &*past : nullptr, *kv, archived.revision));
  }
  return Status::Ok();
}

}  // namespace strata::ctl::undo
