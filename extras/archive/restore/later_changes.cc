#include "extras/archive/restore/later_changes.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/format.h"
#include "engine/key_bounds.h"
#include "engine/key_value.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/restore/purges.h"

namespace strata::archive {
namespace {

constexpr int64_t kComparedPageKeys = 256;

// A request to turn authentication on is archived even if it was refused, so
// only a replay shows how a timeline ends. If that is impossible, the safe
// assumption holds.
Status CheckAuthStaysOff(const LaterPurges& later, PurgeFinder* finder) {
  for (const TimelineInfo* const timeline : later.timelines) {
    const Position end = timeline->End();
    const auto store = finder->ReplayTo(*timeline, end);
    if (!store.ok() && !EndsTimeline(store.status())) return store.status();
    if (store.ok()) {
      ASSIGN_OR_RETURN(const bool enabled, HasAuthEnabled(**store));
      if (!enabled) continue;
    }
    return FailedPreconditionError(
        "authentication was turned on after this point, so anyone could read "
        "and write the restored store. Choose a later point, or pass "
        "--disable-auth to `stratautl archive restore` and turn it on again");
  }
  return Status::Ok();
}

// Whether the key has the same value in `after`, the store after `purge`.
StatusOr<bool> HasLeft(const ArchivedPurge& purge, const engine::Store& after,
                       const KeyValue& kv) {
  const Revision at =
      std::max(purge.position.revision, after.compact_revision());
  ASSIGN_OR_RETURN(const RangeResult found,
                   after.Range({.range = {kv.key}, .revision = at}));
  if (found.empty()) return false;
  ASSIGN_OR_RETURN(const KeyValue left, engine::DecodeKeyValue(found.kvs[0]));
  return left.value == kv.value;
}

// Deletes the keys of `purge` from `point`, except those whose value the purge
// has left. Returns how many it has deleted.
StatusOr<size_t> DeletePurgedValues(const ArchivedPurge& purge,
                                    PurgeFinder* finder, Replayer* point) {
  const engine::Store* after = nullptr;
  size_t deleted = 0;
  KeyBounds rest = purge.keys;
  rest.begin = std::max(rest.begin, std::string(kZeroKey));
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(const RangeResult page,
                     point->store().Range({.range = rest.range(),
                                           .limit = kComparedPageKeys,
                                           .uncounted = true}));
    if (page.empty()) break;
    if (after == nullptr) {
      ASSIGN_OR_RETURN(after,
                       finder->ReplayTo(*purge.timeline, purge.position));
    }
    std::vector<std::string> gone;
    for (const std::string_view bytes : page.kvs) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(bytes));
      ASSIGN_OR_RETURN(const bool stays, HasLeft(purge, *after, kv));
      if (!stays) gone.emplace_back(kv.key);
      rest.begin = KeyAfter(kv.key);
    }
    RETURN_IF_ERROR(point->Delete(gone));
    deleted += gone.size();
    more = page.more;
  }
  return deleted;
}

Status RepeatPurges(const LaterPurges& later, const ReplayOptions& options,
                    PurgeFinder* finder, Replayer* point) {
  RETURN_IF_ERROR(later.lost);
  if (later.list.empty()) return Status::Ok();
  size_t deleted = 0;
  std::vector<KeyBounds> ranges;
  for (const ArchivedPurge* const purge : later.list) {
    const StatusOr<size_t> count = DeletePurgedValues(*purge, finder, point);
    if (EndsTimeline(count.status())) {
      return FailedPreconditionError(
          Format("cannot repeat the purge at {}: {}; pass --keep-purged to "
                 "`stratautl archive restore`, and purge again",
                 PositionText(purge->position), count.status().message()));
    }
    RETURN_IF_ERROR(count.status());
    deleted += *count;
    ranges.push_back(purge->keys);
  }
  RETURN_IF_ERROR(point->Purge(ranges));
  options.Warn(FailedPreconditionError(
      Format("repeated the purges that followed this point (purges: {}, "
             "deleted keys: {}). To take them back, pass --keep-purged to "
             "`stratautl archive restore`",
             ranges.size(), deleted)));
  return Status::Ok();
}

}  // namespace

Status HonorLaterChanges(const Archive& archive, const RestorePlan& plan,
                         Revision new_revision,
                         const std::string& scratch_parent,
                         const ReplayOptions& options, Replayer* point) {
  ASSIGN_OR_RETURN(const bool has_auth, HasAuthEnabled(point->store()));
  const bool checks_auth = !has_auth && !options.disable_auth;
  if (options.keep_purged && !checks_auth) return Status::Ok();
  ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(archive));
  // A late member of a restored cluster must get the state that the others
  // began with. Their log brings it whatever they have done since.
  std::erase_if(catalog.timelines, [&](const TimelineInfo& each) {
    return new_revision != Revision() && each.id() != plan.timeline &&
           each.record.parent.new_revision == new_revision;
  });
  if (catalog.Find(plan.timeline) == nullptr) {
    return NotFoundError("the timeline has expired during the restore");
  }
  PurgeFinder finder({.archive = &archive,
                      .catalog = &catalog,
                      .options = &options,
                      .scratch_parent = scratch_parent});
  ASSIGN_OR_RETURN(
      const LaterPurges later,
      finder.After(plan.timeline, point->position(), point->store()));
  if (checks_auth && finder.has_seen_auth())
    RETURN_IF_ERROR(CheckAuthStaysOff(later, &finder));
  return options.keep_purged ? Status::Ok()
                             : RepeatPurges(later, options, &finder, point);
}

}  // namespace strata::archive
