#include "extras/archive/writer/retention.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <vector>

#include "extras/archive/format/base.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/format/expire.h"

namespace strata::archive {
namespace {

// No upload of a base is assumed to take longer.
constexpr Duration kAbandonedAge = std::chrono::hours(24);
// A base waits for at most this many deletions.
constexpr uint64_t kMaxDeletions = 500;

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

// `old` is the newest base that is older than kAbandonedAge.
Status DeleteAbandoned(const Archive& archive,
                       const std::vector<BaseName>& bases,
                       const std::vector<StoredPart>& parts,
                       const BaseName& old) {
  for (const StoredPart& part : parts) {
    const bool has_manifest = std::ranges::any_of(
        bases, [&](const auto& base) { return IsSameUpload(base, part.base); });
    if (has_manifest || part.base.position.index > old.position.index) continue;
    RETURN_IF_ERROR(archive.store()->Delete(part.object.name));
  }
  return Status::Ok();
}

}  // namespace

// A base ages from when it is first seen. Those that exist at the start already
// have an age: the sum of the steps between the later ones. A clock that jumped
// adds at most max_step_ to that, which is therefore subtracted.
void Retention::Observe(TimelineId id, const std::vector<BaseName>& bases,
                        Time now) {
  const bool at_start = std::exchange(observed_, id) != id;
  std::map<uint64_t, Time> taken;
  Duration steps = {};
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (at_start && base != bases.rbegin()) {
      const Duration step(std::prev(base)->position.time - base->position.time);
      steps += std::clamp(step, Duration(), max_step_);
    }
    const Duration span(bases.back().position.time - base->position.time);
    const Duration age =
        std::max(Duration(), std::min(span, steps - max_step_));
    const auto known = taken_.find(base->upload);
    taken[base->upload] = known != taken_.end() ? known->second : now - age;
  }
  taken_ = std::move(taken);
  std::erase_if(intact_, [this](const auto& each) {
    return !taken_.contains(each.first);
  });
}

// With `read`, it also downloads the base, but only once.
StatusOr<bool> Retention::IsUsable(const BaseName& base, bool read) {
  const auto known = intact_.find(base.upload);
  if (known != intact_.end() && !known->second) return false;
  Status status = CheckBaseComplete(*archive_, base);
  if (status.ok() && read && known == intact_.end()) {
    ASSIGN_OR_RETURN(const Manifest manifest, archive_->GetManifest(base));
    status = ReadBase(*archive_, manifest,
                      [](std::string_view) { return Status::Ok(); });
    if (status.ok() || IsDamage(status)) {
      intact_[base.upload] = status.ok();
    }
  }
  if (IsDamage(status) || status.code() == Code::kNotFound) {
    return false;
  }
  RETURN_IF_ERROR(status);
  return true;
}

StatusOr<bool> Retention::Apply(const Timeline& own, Time now,
                                Caution caution) {
  ASSIGN_OR_RETURN(const auto parts, ListParts(*archive_, own.id));
  ASSIGN_OR_RETURN(const auto bases, archive_->ListBases(own.id));
  Observe(own.id, bases, now);
  const auto age = [&](const BaseName& base) {
    return now - taken_[base.upload];
  };
  const auto old = std::find_if(
      bases.rbegin(), bases.rend(),
      [&](const BaseName& base) { return age(base) > kAbandonedAge; });
  if (old != bases.rend()) {
    RETURN_IF_ERROR(DeleteAbandoned(*archive_, bases, parts, *old));
  }
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (age(*base) < period_) continue;
    const bool may_be_last = caution.damaged || base == bases.rbegin();
    ASSIGN_OR_RETURN(const bool usable, IsUsable(*base, /*read=*/may_be_last));
    if (!usable) continue;
    const std::pair expiry(own.id, base->position.index);
    if (expiry != finished_) {
      ASSIGN_OR_RETURN(
          const bool done,
          ExpireBefore(*archive_, own.id, expiry.second, kMaxDeletions));
      if (done) finished_ = expiry;
      return false;
    }
    if (caution.replaced) return true;
    return ExpireRelative(own,
                          base->position.time + (age(*base) - period_).count());
  }
  return true;
}

// Returns true if there is none. Side branches go first and then the oldest
// ancestors, so that those which remain are still connected.
StatusOr<bool> Retention::ExpireRelative(const Timeline& own,
                                         int64_t cutoff) const {
  ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*archive_));
  const std::vector<TimelineId> lineage = catalog.Lineage(own.id);
  const TimelineInfo* oldest_ancestor = nullptr;
  const TimelineInfo* ended = nullptr;
  for (const TimelineInfo& other : catalog.timelines) {
    if (other.record.number >= own.number ||
        catalog.Lineage(other.id()).back() != lineage.back()) {
      continue;
    }
    if (std::ranges::count(lineage, other.id()) == 0) {
      if (other.End().time <= cutoff) ended = &other;
    } else if (oldest_ancestor == nullptr) {
      oldest_ancestor = &other;
    }
  }
  if (ended == nullptr) ended = oldest_ancestor;
  if (ended == nullptr || ended->End().time > cutoff) return true;
  RETURN_IF_ERROR(
      ExpireBefore(*archive_, ended->id(), kWholeTimeline, kMaxDeletions)
          .status());
  return false;
}

}  // namespace strata::archive
