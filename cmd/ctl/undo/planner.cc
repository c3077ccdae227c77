#include "cmd/ctl/undo/planner.h"

#include <chrono>
#include <utility>

#include "client/refusals.h"
#include "cmd/ctl/undo/archive_source.h"
#include "cmd/ctl/undo/deletion.h"
#include "cmd/ctl/undo/difference.h"
#include "cmd/ctl/undo/write_order.h"
#include "cmd/text/point_in_time.h"
#include "engine/stamp.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kKeysPerProgress = 256;

class Planner {
 public:
  using Progress = std::function<Status(const std::string&)>;

  Planner(const World& world, Cluster* cluster, const PlanRequest& request,
          const Progress& progress)
      : world_(world),
        cluster_(*cluster),
        request_(request),
        progress_(progress),
        header_{.arguments = request.selection.Arguments(),
                .any_key = request.selection.AnyKey(),
                .temporary = request.temporary} {}

  StatusOr<std::unique_ptr<Plan>> Run() {
    WriteOrder order(world_.env, request_.temp_file, request_.selection.root);
    Status status = FindTarget();
    if (status.ok()) status = Compare(&order);
    RETURN_IF_ERROR(Explained(status));
    archive_.reset();
    RETURN_IF_ERROR(progress_("ordering the changes"));
    return Plan::Create(world_.env, request_.path, std::move(header_),
                        [&](ChangeWriter* out) { return order.WriteTo(out); });
  }

 private:
  Status ReadPresent() {
    ASSIGN_OR_RETURN(const auto now, cluster_.Header(header_.any_key));
    header_.cluster_id = now.cluster_id();
    header_.revision = now.revision();
    return Status::Ok();
  }

  State past() {
    return {archive_ ? static_cast<KeySource*>(archive_.get()) : &cluster_,
            header_.target};
  }
  State now() { return {&cluster_, header_.revision}; }
  bool checks_history() const {
    return archive_ != nullptr && !request_.allow_foreign_archive;
  }

  Status FindTarget() {
    RETURN_IF_ERROR(ReadPresent());
    header_.target = request_.to_revision;
    if (request_.to_time) {
      header_.time =
          text::LocalTimeText(engine::TimestampOf(*request_.to_time));
    }
    if (request_.before_deletion) {
      // The archive may lag behind, so the cluster's history comes first.
      const auto found = RevisionBeforeDeletion(request_.selection, now());
      if (found.ok()) header_.target = *found;
      if (request_.archive.url.empty()) return found.status();
    }
    if (request_.archive.url.empty()) {
      return request_.to_time ? SeekTimeInCluster() : Status::Ok();
    }
    RETURN_IF_ERROR(SeekInArchive());
    header_.origin = archive_->Describe(header_.target);
    header_.warnings = archive_->warnings();
    return ReadPresent();  // the replay may have taken long
  }

  Status SeekTimeInCluster() {
    const StatusOr<int64_t> found = cluster_.RevisionAt(*request_.to_time);
    const Status& error = found.status();
    if (error.reason() == Reason::kAmbiguousTime ||
        error.reason() == Reason::kTimeNotRecorded ||
        error.reason() == Reason::kTimesUnsupported) {
      return error.WithMessage(error.message() +
                               " (pass --to-revision N or --archive URL, or "
                               "--before-deletion)");
    }
    ASSIGN_OR_RETURN(header_.target, found);
    return ReadPresent();  // it must not be older than the target
  }

  Status SeekInArchive() {
    ASSIGN_OR_RETURN(archive_, ArchiveSource::Open(
                                   {.archive = request_.archive,
                                    .timeline = request_.timeline,
                                    .temp_dir = request_.temp_dir,
                                    .cluster_id = request_.allow_foreign_archive
                                                      ? 0
                                                      : header_.cluster_id,
                                    .cluster_revision = header_.revision,
                                    .env = world_.env,
                                    .variables = world_.variables,
                                    .progress = progress_}));
    if (header_.target != 0) return archive_->SeekRevision(header_.target);
    ASSIGN_OR_RETURN(header_.target, archive_->SeekTime(request_.to_time));
    if (request_.before_deletion) {
      ASSIGN_OR_RETURN(header_.target,
                       RevisionBeforeDeletion(request_.selection, past()));
    }
    return Status::Ok();
  }

  Status CheckTarget() {
    if (header_.target > header_.revision &&
        (archive_ == nullptr || checks_history())) {
      return OutOfRangeError(
          "revision " + std::to_string(header_.target) +
          " is in the future: the cluster is at revision " +
          std::to_string(header_.revision) +
          (archive_ ? "; pass --allow-foreign-archive to use the archive anyway"
                    : ""));
    }
    return checks_history() ? CheckSampleOfHistory(past(), now())
                            : Status::Ok();
  }

  Status Compare(WriteOrder* order) {
    RETURN_IF_ERROR(CheckTarget());
    ASSIGN_OR_RETURN(
        header_.fingerprint,
        TakeFingerprint(&cluster_, header_.revision, header_.any_key));
    uint64_t compared = 0;
    DeletionWarnings deletions(request_.selection);
    const auto inspect = [&](const KeyValue* before, const KeyValue* after) {
      if (++compared % kKeysPerProgress == 0) {
        RETURN_IF_ERROR(progress_(std::to_string(compared) + " keys compared"));
      }
      deletions.Inspect(before, after);
      return checks_history() ? CheckSameHistory(before, after, header_.target)
                              : Status::Ok();
    };
    const Duration time = std::chrono::system_clock::now().time_since_epoch();
    DifferenceOptions options = {
        .past = past(),
        .now = now(),
        .keep_new = request_.keep_new,
        .wall_time = time.count(),
        .past_time =
            request_.before_deletion ? 0 : request_.to_time.value_or(0),
        .inspect = inspect,
        .has_lease = [this](int64_t id) { return cluster_.HasLease(id); }};
    if (archive_ == nullptr) {
      options.server_changes = [this](const api::KeyBounds& keys) {
        return cluster_.Changes({keys.begin, keys.end}, header_.target,
                                header_.revision);
      };
      options.server_diff = [this](const Interval& keys) {
        return cluster_.Diff(keys, header_.target, header_.revision);
      };
    }
    const auto add = [&](Change change) {
      if (change.action == Action::kUnknown) header_.has_gap = true;
      return order->Add(std::move(change));
    };
    RETURN_IF_ERROR(FindDifference(request_.selection, options, add));
    if (compared == 0 && !header_.has_gap)
      RETURN_IF_ERROR(WarnUnlessKeysExist());
    ASSIGN_OR_RETURN(auto warnings, deletions.List(past(), now()));
    for (std::string& warning : warnings) {
      header_.warnings.push_back(std::move(warning));
    }
    return Status::Ok();
  }

  // The server's diff leaves out the keys that were not written.
  Status WarnUnlessKeysExist() {
    const Selection& selection = request_.selection;
    ASSIGN_OR_RETURN(const auto intervals, selection.Intervals(now(), now()));
    for (const Interval& interval : intervals) {
      for (KeyCursor keys(now(), interval);; keys.Advance()) {
        ASSIGN_OR_RETURN(const KeyValue* const kv, keys.Peek());
        if (kv == nullptr) break;
        if (selection.Contains(*kv)) return Status::Ok();
      }
    }
    header_.warnings.push_back("no key matches " + header_.arguments +
                               ", now or at revision " +
                               std::to_string(header_.target));
    return Status::Ok();
  }

  // Says what to do about a compacted revision.
  Status Explained(const Status& status) {
    if (status.reason() != Reason::kCompacted) {
      return status;
    }
    if (archive_ != nullptr) {
      if (cluster_.Get(header_.any_key, header_.revision).ok() &&
          !status.hint().empty())
        return OutOfRangeError("in the archive, " + status.hint());
      return OutOfRangeError(
          "revision " + std::to_string(header_.revision) +
          " was compacted while it was being compared; run the command again");
    }
    std::string text = header_.target == 0
                           ? status.message()
                           : "revision " + std::to_string(header_.target) +
                                 " has been compacted";
    const std::string gap = header_.target == 0 || status.hint().empty()
                                ? cluster_.DescribeGap(header_.any_key)
                                : status.hint();
    if (!gap.empty()) text += ": " + gap;
    return OutOfRangeError(
        text +
        "; pass --archive URL to read it from the archive that stratad "
        "--archive-url writes");
  }

  const World& world_;
  Cluster& cluster_;
  const PlanRequest& request_;
  const Progress& progress_;
  PlanHeader header_;
  std::unique_ptr<ArchiveSource> archive_;
};

}  // namespace

StatusOr<std::unique_ptr<Plan>> MakePlan(
    const World& world, Cluster* cluster, const PlanRequest& request,
    const std::function<Status(const std::string& text)>& progress) {
  return Planner(world, cluster, request, progress).Run();
}

}  // namespace strata::ctl::undo
