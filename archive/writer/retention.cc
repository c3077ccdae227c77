#include "archive/writer/retention.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "archive/format/expire.h"
#include "archive/writer/proof.h"

namespace strata::archive {
namespace {

// No upload of a base is assumed to take longer.
constexpr Duration kAbandonedAge = std::chrono::hours(24);
constexpr size_t kMaxAncestors = 1000;

struct StoredPart {
  BaseName base = {};
  ObjectInfo object = {};
};

StatusOr<std::vector<StoredPart>> ListParts(const Archive& archive,
                                            TimelineId id) {
  std::vector<StoredPart> parts;
  RETURN_IF_ERROR(
      archive.ForEachObject(PartFolder(id), "", [&](const ObjectInfo& object) {
        if (const auto base = BaseName::ParsePart(object.name)) {
          parts.push_back({*base, object});
        }
        return true;
      }));
  return parts;
}

bool IsSameUpload(const BaseName& a, const BaseName& b) {
  return a.position.index == b.position.index && a.upload == b.upload;
}

// Whether the manifest is intact, and the parts have the sizes that it states.
StatusOr<bool> IsComplete(const Archive& archive, const BaseName& base,
                          const std::vector<StoredPart>& parts) {
  const StatusOr<Manifest> manifest = archive.GetManifest(base);
  const Code code = manifest.status().code();
  if (code == Code::kDataLoss || code == Code::kNotFound) return false;
  RETURN_IF_ERROR(manifest.status());
  uint64_t bytes = 0;
  for (const StoredPart& part : parts) {
    if (IsSameUpload(part.base, base)) bytes += part.object.bytes;
  }
  return bytes == manifest->stored_bytes;
}

Status DeleteAbandoned(const Archive& archive,
                       const std::vector<BaseName>& bases,
                       const std::vector<StoredPart>& parts, int64_t wall_now) {
  for (const StoredPart& part : parts) {
    const bool has_manifest = std::ranges::any_of(
        bases, [&](const auto& base) { return IsSameUpload(base, part.base); });
    // The time of a base is that of its last entry, which may be long ago. A
    // later base shows when the upload had begun at the latest.
    const bool superseded = std::ranges::any_of(bases, [&](const auto& base) {
      return base.position.index >= part.base.position.index &&
             base.position.time < wall_now - kAbandonedAge.count();
    });
    if (has_manifest || !superseded) continue;
    RETURN_IF_ERROR(archive.store()->Delete(part.object.name));
  }
  return Status::Ok();
}

}  // namespace

Status Retention::Apply(const Timeline& own, int64_t wall_now) {
  const int64_t cutoff = wall_now - period_.count();
  ASSIGN_OR_RETURN(const auto parts, ListParts(*archive_, own.id));
  ASSIGN_OR_RETURN(const auto bases, archive_->ListBases(own.id));
  RETURN_IF_ERROR(DeleteAbandoned(*archive_, bases, parts, wall_now));
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (base->position.time > cutoff) continue;
    ASSIGN_OR_RETURN(const bool complete, IsComplete(*archive_, *base, parts));
    if (!complete) continue;
    const std::pair expiry(own.id, base->position.index);
    if (expiry != finished_) {
      RETURN_IF_ERROR(ExpireBefore(*archive_, own.id, expiry.second).status());
      finished_ = expiry;
    }
    return ExpireAncestors(own, cutoff);
  }
  return Status::Ok();
}

// The oldest go first, so that the others can still be found.
Status Retention::ExpireAncestors(const Timeline& own, int64_t cutoff) {
  std::vector<TimelineId> ancestors;
  for (TimelineId id = own.parent.timeline; id != TimelineId() &&
                                            id != own.id &&
                                            ancestors.size() < kMaxAncestors;) {
    const StatusOr<Timeline> record = archive_->GetTimeline(id);
    if (record.status().code() == Code::kNotFound) break;
    RETURN_IF_ERROR(record.status());
    ancestors.push_back(id);
    id = record->parent.timeline;
  }
  for (auto id = ancestors.rbegin(); id != ancestors.rend(); ++id) {
    ASSIGN_OR_RETURN(const TimelineEnd end,
                     ReadEnd(*archive_, *id, std::nullopt));
    // Its last state was current until the next timeline began.
    if (std::max(end.position().time, own.created) > cutoff) break;
    RETURN_IF_ERROR(ExpireBefore(*archive_, *id, kWholeTimeline).status());
  }
  return Status::Ok();
}

}  // namespace strata::archive
