#include "cmd/ctl/undo/archive_source.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "archive/format/catalog.h"
#include "archive/format/names.h"
#include "archive/restore/plan.h"
#include "base/bytes.h"
#include "base/text.h"
#include "db/archived/past_store.h"
#include "engine/stamp.h"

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
      : options_(std::move(options)) {}

  Status ReadCatalog() {
    const auto progress = [this](const std::string& text) {
      return text.empty() ? Status::Ok() : options_.progress(text);
    };
    const auto warn = [this](const std::string& text) {
      warnings_.push_back(text);
    };
    ASSIGN_OR_RETURN(replays_,
                     archived::Replays::Open({.archive = options_.archive,
                                              .temp_dir = options_.temp_dir,
                                              .env = options_.env,
                                              .variables = options_.variables,
                                              .progress = progress,
                                              .warn = warn}));
    purges_.emplace(replays_.get());
    return Status::Ok();
  }

  StatusOr<int64_t> SeekTime(std::optional<int64_t> time) override {
    RETURN_IF_ERROR(Seek({.time = time}));
    if (!time || !reads_kept_) return newest();
    const auto found = scratch_->RevisionAt(engine::TimestampOf(*time));
    if (found.ok()) return found->value();
    return OutOfRangeError(
        "that time is before the archive's first base, and not in its kept "
        "history: " +
        found.status().message());
  }

  Status SeekRevision(int64_t revision) override {
    const auto has_it = [&] {
      return scratch_ != nullptr && revision <= newest() &&
             (reads_kept_ || revision >= scratch_->floor().value());
    };
    if (!has_it()) RETURN_IF_ERROR(Seek({.revision = Revision(revision)}));
    if (has_it()) return Status::Ok();
    return OutOfRangeError("the archive does not have revision " +
                           std::to_string(revision) + "; the nearest is " +
                           std::to_string(newest()));
  }

  StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) override {
    ASSIGN_OR_RETURN(const ReadView view, ViewAt(request.revision()));
    ASSIGN_OR_RETURN(const RangeResult result,
                     view.Range({.range = {request.key(), request.range_end()},
                                 .limit = request.limit(),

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
    ASSIGN_OR_RETURN(const ReadView view, ViewAt(revision));
    const std::vector<std::string_view> names(keys.begin(), keys.end());
    ASSIGN_OR_RETURN(const auto found, view.GetDeadlines(names));
    Deadlines deadlines;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!found[i]) continue;
      deadlines[keys[i]] = Duration(found[i]->time_since_epoch()).count();
    }
    return deadlines;
  }

  StatusOr<std::vector<HistoryGap>> Gaps(const Interval& keys,
                                         int64_t revision) override {
    RETURN_IF_ERROR(SeekRevision(revision));
    return scratch_->Gaps({keys.begin, keys.end}, Revision(revision));
  }

  // Each base begins a stretch of history; they are searched newest first.
  StatusOr<int64_t> LastDeletion(const std::string& key,
                                 int64_t until) override {
    RETURN_IF_ERROR(SeekRevision(until));
    while (true) {
      for (Revision at(until);;) {
        const auto last = scratch_->History(key, {.limit = 1, .revision = at});
        if (last.status().reason() == Reason::kCompacted) break;
        RETURN_IF_ERROR(last.status());
        if (last->empty()) break;
        const WatchedChange& change = last->front();
        if (change.is_delete) return change.kv->mod_revision.value();
        at = change.kv->create_revision - 1;
      }
      if (reads_kept_)
        return NotFoundError("the archive has no deletion of it");
      // A compaction drops a deletion at its own revision too.
      const int64_t oldest = scratch_->floor().value();
      until = std::min(oldest, until - 1);
      if (until <= 1) return NotFoundError("the archive has no deletion of it");
      const Status earlier = Seek({.revision = Revision(until)});
      if (earlier.code() == Code::kOutOfRange) {
        return NotFoundError(
            "the archive has no deletion of it after revision " +
            std::to_string(oldest));
      }
      RETURN_IF_ERROR(earlier);
      until = std::min(until, newest());
    }
  }

  std::string Describe(int64_t revision) const override {
    const archive::Position end = scratch_->position();
    return "timeline " + archive::TimelineText(timeline_) + " of " +
           options_.archive.url +
           (newest() == revision ? ", " + archive::TimeText(end.time) : "");
  }

  const std::vector<std::string>& warnings() const override {
    return warnings_;
  }

 private:
  const archive::Catalog& catalog() const { return replays_->catalog(); }
  int64_t newest() const { return scratch_->position().revision.value(); }

  StatusOr<ReadView> ViewAt(int64_t revision) {
    RETURN_IF_ERROR(SeekRevision(revision));
    return scratch_->NewView(Revision(revision));
  }

  // Whether `id` is a timeline of the live cluster, or an ancestor of one.
  bool LeadsToCluster(archive::TimelineId id) const {
    for (const archive::TimelineInfo& own : catalog().timelines) {
      if (own.record.cluster.value() != options_.cluster_id) continue;
      const archive::TimelineInfo* at = &own;
      for (size_t i = 0; at != nullptr && i < catalog().timelines.size(); ++i) {
        if (at->id() == id) return true;
        at = catalog().Find(at->record.parent.timeline);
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
        std::ranges::any_of(catalog().timelines, continues)) {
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
    for (const archive::TimelineInfo& timeline : catalog().timelines) {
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
    reads_kept_ = scratch_->has_kept_history();
    return reads_kept_ ? Status::Ok() : replayed;
  }

  Status Replay(archive::Target target) {
    if (target.timeline.empty()) target.timeline = options_.timeline;
    ASSIGN_OR_RETURN(
        const archive::RestorePlan plan,
        archive::PlanRestore(replays_->archive(), catalog(), target));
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
    for (const std::string& warning : plan.warnings) replays_->Warn(warning);
    ASSIGN_OR_RETURN(scratch_,
                     archived::PastStore::Open(*replays_, &*purges_, plan));
    return Status::Ok();
  }

  const ArchiveSourceOptions options_;
  std::unique_ptr<archived::Replays> replays_;
  std::optional<archived::PurgeFinder> purges_;
  std::shared_ptr<const archived::PastStore> scratch_;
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
