#include "cmd/ctl/undo/cluster_planner.h"

#include <algorithm>
#include <utility>

#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "cmd/ctl/undo/deletion.h"
#include "cmd/ctl/undo/fingerprint.h"
#include "cmd/ctl/undo/object_plan.h"
#include "cmd/ctl/undo/sorter.h"
#include "cmd/history/suggest.h"
#include "cmd/history/undo_arguments.h"
#include "engine/stamp.h"
#include "extras/archive/format/names.h"
#include "extras/kubernetes/related.h"
#include "library/archived/point.h"

namespace strata::ctl::undo {
namespace {

constexpr uint64_t kKeysPerProgress = 256;
// Of the keys and prefixes on the command line, this many are checked for a
// match.
constexpr size_t kCheckedNamesMax = 100;

// Whether --only-deleted selects it. An interrupted undo may have brought it
// back without its owners.
bool IsStillToComeBack(const KeyValue* past, const KeyValue* now) {
  if (past == nullptr) return false;
  return kubernetes::IsGone(now) ||
         (now->create_revision != past->create_revision &&
          kubernetes::HasLostOwners(readable::DecodeStored(past->value),
                                    readable::DecodeStored(now->value)));
}

class ClusterPlanner {
 public:
  using Progress = std::function<Status(const std::string&)>;

  ClusterPlanner(const World& world, Cluster* cluster,
                 const PlanRequest& request, const Progress& progress)
      : world_(world),
        cluster_(*cluster),
        request_(request),
        progress_(progress),
        header_{.arguments = request.selection.Arguments() +
                             (request.raw ? " --raw" : "") +
                             (request.only_deleted ? " --only-deleted" : ""),
                .any_key = request.selection.AnyKey(),
                .temporary = request.temporary,
                .by = request.by,
                .spares_locks = true,
                .marks_objects = true,
                .keep_new = request.keep_new,
                .only_deleted = request.only_deleted,
                .must_be_atomic = request.atomic == true} {}

  StatusOr<std::unique_ptr<Plan>> Run() {
    Sorter sorter(
        world_.env, request_.temp_file,
        kubernetes::WriteOrder(request_.selection.root, request_.for_kubectl));
    Status status = FindTarget();
    if (status.ok()) status = GoBeforeUninstall();
    if (status.ok()) status = Compare(&sorter);
    if (status.ok()) status = CheckNoNamespace();
    RETURN_IF_ERROR(Explained(status));
    archive_.reset();
    RETURN_IF_ERROR(progress_("ordering the changes"));
    if (std::string advice = sorter.Settle();
        !advice.empty() && !request_.for_kubectl)
      header_.warnings.push_back(std::move(advice));
    return Plan::Create(world_.env, request_.path, std::move(header_),
                        [&](ChangeWriter* out) { return sorter.WriteTo(out); });
  }

 private:
  Status ReadPresent() {
    ASSIGN_OR_RETURN(const auto now, cluster_.Header(header_.any_key));
    header_.cluster_id = now.cluster_id();
    header_.revision = now.revision();
    return Status::Ok();
  }

  State past() {
    return {archive_ ? archive_.get() : cluster_.db(),
            Revision(header_.target)};
  }
  State now() { return {cluster_.db(), Revision(header_.revision)}; }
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
      const auto found =
          RevisionBeforeDeletion(&cluster_, request_.selection, now());
      if (found.ok()) header_.target = found->value();
      if (request_.archive.url.empty()) return found.status();
    }
    if (request_.archive.url.empty()) {
      return request_.to_time ? SeekTimeInCluster() : Status::Ok();
    }
    RETURN_IF_ERROR(SeekInArchive());
    return ReadPresent();  // the replay may have taken long
  }

  Status SeekTimeInCluster() {
    const auto found =
        cluster_.db()->RevisionAt(engine::TimestampOf(*request_.to_time));
    const Status& error = found.status();
    if (error.reason() == Reason::kAmbiguousTime ||
        error.reason() == Reason::kTimeNotRecorded ||
        error.reason() == Reason::kTimesUnsupported) {
      return error.WithMessage(Format(
          "{} (pass --to REVISION or --archive URL, or --before-deletion)",
          error.message()));
    }
    RETURN_IF_ERROR(error);
    header_.target = found->value();
    return ReadPresent();  // it must not be older than the target
  }

  Status SeekInArchive() {
    const auto progress = [this](const std::string& text) {
      return text.empty() ? Status::Ok() : progress_(text);
    };
    const auto warn = [this](const std::string& text) {
      header_.warnings.push_back(text);
    };
    archive::Target target = {.time = request_.to_time,
                              .timeline = request_.timeline};
    if (header_.target != 0) target.revision = Revision(header_.target);
    const archived::LiveCluster live = {
        request_.allow_foreign_archive ? 0 : header_.cluster_id,
        now().revision};
    ASSIGN_OR_RETURN(archived::ArchivePoint point,
                     archived::OpenArchivePoint({.archive = request_.archive,
                                                 .temp_dir = request_.temp_dir,
                                                 .env = world_.env,
                                                 .variables = world_.variables,
                                                 .progress = progress,
                                                 .warn = warn},
                                                target, live));
    archive_ = std::move(point.db);
    if (request_.before_deletion && !target.revision) {
      ASSIGN_OR_RETURN(point.revision, RevisionBeforeDeletion(
                                           &cluster_, request_.selection,
                                           {archive_.get(), point.revision}));
    }
    header_.target = point.revision.value();
    header_.origin =
        Format("timeline {} of {}", point.timeline, request_.archive.url);
    RETURN_IF_ERROR(archive_->NewPartialView(point.revision).status());
    const ChangeIterator last = archive_->Changes(
        {.after = point.revision - 1, .until = point.revision, .limit = 1});
    if (last->time) {
      header_.origin +=
          ", " +
          archive::TimeText(Duration(last->time->time_since_epoch()).count());
    }
    return Status::Ok();
  }

  Status GoBeforeUninstall() {
    const Selection& selection = request_.selection;
    if (!request_.before_deletion || request_.raw ||
        selection.whole_spaces().empty())
      return Status::Ok();
    auto found =
        kubernetes::FindUninstall(selection.root, selection.spaces[0], past());
    // The archive ends just before the deletion.
    if (found.status().reason() == Reason::kFutureRevision)
      found = kubernetes::FindUninstall(selection.root, selection.spaces[0],
                                        {cluster_.db(), past().revision});
    RETURN_IF_ERROR(found.status());
    header_.target = found->before.value();
    if (!found->warning.empty()) header_.warnings.push_back(found->warning);
    ASSIGN_OR_RETURN(const bool is_back,
                     IsBackAlready(selection, past(), now()));
    if (!is_back) return Status::Ok();
    header_.only_deleted = true;
    header_.warnings.push_back(
        "that deletion of the namespace has been undone already, so this only "
        "brings back what is missing from then; for a later mistake, pass "
        "--to");
    return Status::Ok();
  }

  // Fills `related`, and includes its keys.
  StatusOr<std::vector<KeyBounds>> FindRanges(kubernetes::Related* related) {
    const Selection& selection = request_.selection;
    ASSIGN_OR_RETURN(auto selected, selection.Intervals(past(), now()));
    RETURN_IF_ERROR(selection.CheckKinds(selected));
    if (request_.raw) return selected;
    api::KeyIntervals all;
    for (const KeyBounds& keys : selected) {
      all.Add(keys);
      if (!selection.names.empty() && api::IsOneKey(keys))
        RETURN_IF_ERROR(related->AddObject(keys.begin));
    }
    RETURN_IF_ERROR(related->AddReleases(selection.whole_spaces()));
    if (!related->warning().empty())
      header_.warnings.push_back(related->warning());
    ASSIGN_OR_RETURN(const auto more, related->Ranges());
    for (const KeyBounds& keys : more) all.Add(keys);
    return all.List();
  }

  kubernetes::ObjectPlannerOptions ObjectOptions(
      const kubernetes::Related* related) {
    const std::string& archive = request_.archive.url;
    return {.root = request_.selection.root,
            .past = past(),
            .now = now(),
            .keep_new = request_.keep_new,
            .for_kubectl = request_.for_kubectl,
            .is_named = std::bind_front(&Selection::Names, &request_.selection),
            .insists =
                std::bind_front(&Selection::NamesObject, &request_.selection),
            .is_doubtful =
                std::bind_front(&kubernetes::Related::IsDoubtful, related),
            .line = {.connection = request_.connection,
                     .archive = archive.empty() ? ""
                                                : Format(" --archive {}",
                                                         ShellWord(archive))}};
  }

  Status CheckTarget() {
    if (header_.target > header_.revision &&
        (archive_ == nullptr || checks_history())) {
      return OutOfRangeError(Format(
          "revision {} is in the future: the cluster is at revision {}{}",
          header_.target, header_.revision,
          archive_ ? "; pass --allow-foreign-archive to use the archive anyway"
                   : ""));
    }
    if (!checks_history()) return Status::Ok();
    ASSIGN_OR_RETURN(shares_keys_, CheckSampleOfHistory(past(), now()));
    return Status::Ok();
  }

  Status Compare(Sorter* sorter) {
    RETURN_IF_ERROR(CheckTarget());
    ASSIGN_OR_RETURN(
        header_.fingerprint,
        TakeFingerprint(*cluster_.db(), header_.revision, header_.any_key));
    uint64_t compared = 0;
    const Selection& selection = request_.selection;
    DeletionWarnings deletions(&cluster_, selection);
    kubernetes::Related related(selection.root, past(), now());
    bool has_objects = !selection.objects.empty();
    const auto select = [&](const KeyValue* before,
                            const KeyValue* after) -> StatusOr<bool> {
      const KeyValue& either = before != nullptr ? *before : *after;
      if (!selection.Contains(either) && !related.Contains(before, after))
        return false;
      if (++compared % kKeysPerProgress == 0) {
        RETURN_IF_ERROR(progress_(Format("{} keys compared", compared)));
      }
      if (header_.only_deleted && !IsStillToComeBack(before, after))
        return false;
      if (checks_history())
        RETURN_IF_ERROR(CheckSameHistory(before, after, past().revision));
      shares_keys_ |= IsSameLife(before, after);
      return true;
    };
    const auto add = [&](const Change& change) {
      if (change.action == Action::kUnknown) header_.has_gap = true;
      if (change.action == Action::kLeave) header_.leaves_objects = true;
      deletions.Inspect(change);
      return sorter->Add(change);
    };
    ObjectPlan objects(world_.env, request_.temp_file, ObjectOptions(&related),
                       add);
    const auto judge = [&](Change change) {
      kubernetes::MarkObject(selection.root, &change);
      has_objects = has_objects || change.alone;
      return request_.raw ? add(change) : objects.Add(std::move(change));
    };
    ASSIGN_OR_RETURN(const auto intervals, FindRanges(&related));
    ASSIGN_OR_RETURN(
        auto ranges,
        strata::undo::PlanChanges({.past = past(),
                                   .present = now(),
                                   .keep_new = request_.keep_new,
                                   .past_time = request_.to_time.value_or(0),
                                   .select = select},
                                  intervals, judge));
    RETURN_IF_ERROR(objects.Finish());
    Warn(objects.warnings());
    if (has_objects) {
      if (!request_.raw) header_.intent_root = selection.root;
      header_.obstacle =
          "each of Kubernetes' objects gets a revision of its own";
    } else if (request_.atomic == false) {
      header_.obstacle = "you have passed --atomic=false";
    } else if (request_.temporary) {
      header_.ranges = std::move(ranges);
    }
    if (!header_.has_gap) RETURN_IF_ERROR(RefuseUnknownKeys(compared > 0));
    RETURN_IF_ERROR(compared == 0 && !header_.has_gap ? WarnUnlessObjectsExist()
                                                      : WarnOfUnknownNames());
    ASSIGN_OR_RETURN(const auto warnings,
                     deletions.List(past(), now(), request_.raw));
    Warn(warnings);
    return Status::Ok();
  }

  void Warn(const std::vector<std::string>& warnings) {
    header_.warnings.insert(header_.warnings.end(), warnings.begin(),
                            warnings.end());
  }

  // Behind a namespace, the keys have other names than in the archive, and the
  // plan would delete them.
  Status CheckNoNamespace() {
    if (!checks_history() || shares_keys_ || !cluster_.IsProxy())
      return Status::Ok();
    return FailedPreconditionError(
               "--endpoints is a proxy, and none of its keys was found in the "
               "archive")
        .WithReason(Reason::kForeignHistory);
  }

  // One typo among several names.
  Status WarnOfUnknownNames() {
    const Selection& selection = request_.selection;
    for (size_t i = 0;
         selection.names.size() > 1 && i < selection.objects.size(); ++i) {
      ASSIGN_OR_RETURN(
          const bool exists,
          kubernetes::MayExist(selection.objects[i], past(), now()));
      if (exists) continue;
      const std::string& space = selection.objects[i].space();
      header_.warnings.push_back(
          Format("no object matches {}{}",
                 ShellWord(selection.names[i % selection.names.size()]),
                 space.empty() ? "" : Format(" in {}", space)));
    }
    return Status::Ok();
  }

  // Each key and prefix is checked by itself, to find one typo among several.
  Status RefuseUnknownKeys(bool any_differs) {
    const Selection& selection = request_.selection;
    std::vector<KeyBounds> named;
    named.reserve(selection.keys.size() + selection.prefixes.size());
    for (const std::string& key : selection.keys)
      named.push_back(KeyBounds::OfKey(key));
    for (const std::string& prefix : selection.prefixes)
      named.push_back(KeyBounds::OfPrefix(prefix));
    if (any_differs && named.size() + selection.objects.size() == 1)
      return Status::Ok();
    named.resize(std::min(named.size(), kCheckedNamesMax));
    for (const KeyBounds& keys : named) {
      if (!history::HasNoKey(*now().db, keys) ||
          !history::HasNoKey(*past().db, keys, past().revision))
        continue;
      RETURN_IF_ERROR(
          history::RefuseUnknownKeys(cluster_.db(), keys, past().revision));
    }
    return Status::Ok();
  }

  // A diff leaves out the keys that were not written.
  Status WarnUnlessObjectsExist() {
    const Selection& selection = request_.selection;
    if (selection.objects.empty()) return Status::Ok();
    ASSIGN_OR_RETURN(const auto intervals, selection.Intervals(now(), now()));
    for (const KeyBounds& interval : intervals) {
      Iterator keys = cluster_.db()->NewIterator(
          {.begin = interval.begin, .end = interval.end});
      for (const KeyValue& kv : keys) {
        if (selection.Contains(kv)) return Status::Ok();
      }
      RETURN_IF_ERROR(keys.status());
    }
    header_.warnings.push_back(
        Format("no key matches {}, now or at revision {}", header_.arguments,
               header_.target));
    return Status::Ok();
  }

  // Says what to do about a foreign archive or a compacted revision.
  Status Explained(const Status& status) {
    if (status.reason() == Reason::kForeignHistory) {
      return status.WithMessage(Format(
          "{}; check --archive and --timeline, and that --endpoints adds no "
          "namespace, or pass --allow-foreign-archive to use it anyway",
          status.message()));
    }
    if (status.reason() != Reason::kCompacted) {
      return status;
    }
    if (archive_ != nullptr) {
      if (cluster_.db()->NewView(now().revision).ok() && !status.hint().empty())
        return OutOfRangeError(Format("in the archive, {}", status.hint()));
      return OutOfRangeError(
          Format("revision {} was compacted while it was being compared; run "
                 "the command again",
                 header_.revision));
    }
    std::string text =
        header_.target == 0
            ? status.message()
            : Format("revision {} has been compacted", header_.target);
    const std::string gap = header_.target == 0 || status.hint().empty()
                                ? DescribeGap(*cluster_.db(), header_.any_key)
                                : status.hint();
    if (!gap.empty()) text += ": " + gap;
    return OutOfRangeError(
        Format("{}; pass --archive URL to read it from the archive that "
               "stratad --archive-url writes",
               text));
  }

  const World& world_;
  Cluster& cluster_;
  const PlanRequest& request_;
  const Progress& progress_;
  PlanHeader header_;
  std::unique_ptr<Db> archive_;
  bool shares_keys_ = false;  // IsSameLife holds for some key
};

}  // namespace

StatusOr<std::unique_ptr<Plan>> MakePlan(
    const World& world, Cluster* cluster, const PlanRequest& request,
    const std::function<Status(const std::string& text)>& progress) {
  return ClusterPlanner(world, cluster, request, progress).Run();
}

}  // namespace strata::ctl::undo
