#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "extras/archive/format/keys.h"
#include "extras/archive/format/names.h"
#include "extras/archive/format/records.h"
#include "extras/archive/format/segment.h"
#include "extras/archive/store/object_store.h"

namespace strata::archive {

// Names in one List request.
inline constexpr size_t kListPage = 1000;

// Whether an error of Archive is about an object that may be intact, but needs
// another key, a later release, or a restore from its storage class.
bool IsLockedObject(const Status& status);
// Whether it is about an object that is locked, missing or damaged, so that a
// retry cannot help. A store that refuses a request says nothing about that.
bool IsBadObject(const Status& status);

// Reads and writes the objects of an archive (format.md): compressed, encrypted
// if there is a key, and checked. Thread-safe. Calls block as the store's do.
//
// Errors name the object's URL. Besides the store's, there are DataLoss for a
// damaged or foreign object, and FailedPrecondition for a missing key or a
// later version of the format.
class Archive {
 public:
  using FillRandom = std::function<void(std::span<char>)>;

  // `store` must outlive this object. `random` makes nonces and upload ids.
  Archive(ObjectStore* store, Keys keys,
          FillRandom random = Random::FillFromSystem)
      : store_(store), keys_(std::move(keys)), random_(std::move(random)) {}

  ObjectStore* store() const { return store_; }
  std::string UrlOf(std::string_view name) const { return store_->UrlOf(name); }
  // Never 0. For the ids of timelines and uploads.
  uint64_t RandomId() const;

  // Call it before any other Put for the timeline. Creates the head record too.
  Status PutTimeline(const Timeline& timeline) const;
  // Upload segments in order. The name's `bytes` is the stored size.
  StatusOr<SegmentName> PutSegment(TimelineId timeline,
                                   const SegmentBuilder& segment) const;
  // Entries that are in no segment and in no gap are reported as lost, even
  // if a base follows. So record a gap before whatever comes after it.
  Status PutGap(const GapName& name, const Gap& gap) const;
  // Record it before the segment that begins with its entry.
  Status PutJump(const JumpName& name) const;
  // Later restores and promotions move beyond this revision.
  Status PutReservation(const Reservation& reservation) const;
  // Merges `newest`, whose objects must exist, into the head record. Call it
  // now and then, and before stopping. Two requests. Returns false if the store
  // forbids overwriting, so that the old record stays.
  StatusOr<bool> AdvanceHead(TimelineId timeline, const Head& newest) const;
  Status PutPromotion(TimelineId timeline) const;
  Status PutVerified(const Verified& verified) const;
  Status PutVerifyFailure(const VerifyFailure& failure) const;

  // NotFound if the object is missing.
  StatusOr<Timeline> GetTimeline(TimelineId id) const;
  StatusOr<Segment> GetSegment(const SegmentName& name) const;
  StatusOr<Manifest> GetManifest(const BaseName& name) const;
  StatusOr<Gap> GetGap(const GapName& name) const;
  StatusOr<Head> GetHead(TimelineId id) const;
  StatusOr<Verified> GetVerified() const;
  StatusOr<VerifyFailure> GetVerifyFailure() const;

  // Lists fetch no object, and skip names that are not of their kind.
  StatusOr<std::vector<TimelineId>> ListTimelines() const;
  StatusOr<bool> HasData() const;  // a base or a segment; needs no key
  StatusOr<std::vector<BaseName>> ListBases(TimelineId id) const;
  StatusOr<std::vector<GapName>> ListGaps(TimelineId id) const;
  StatusOr<std::vector<JumpName>> ListJumps(TimelineId id) const;
  StatusOr<std::vector<Reservation>> ListReservations() const;
  StatusOr<std::vector<TimelineId>> ListPromotions() const;
  // The newest ExpiryName::before; 0 if there is none.
  StatusOr<LogIndex> ExpiredBefore(TimelineId id) const;
  // Visits the segments that end after `after`, in order, while `visit` returns
  // true.
  Status ForEachSegment(
      TimelineId id, LogIndex after,
      const std::function<bool(const SegmentName&)>& visit) const;
  // The segment that ends last, if that is after `after`. One request if fewer
  // than a page of them follow, else a logarithmic number.
  StatusOr<std::optional<SegmentName>> LastSegment(TimelineId id,
                                                   LogIndex after = {}) const;
  Status ForEachObject(
      const std::string& folder, std::string after,
      const std::function<bool(const ObjectInfo&)>& visit) const;

  // Any object, by its content. Put returns the stored size. It also succeeds
  // if the store refuses to replace an intact object of that name.
  StatusOr<uint64_t> Put(const std::string& name,
                         std::string_view content) const;
  StatusOr<std::string> Get(const std::string& name) const;
  // The content of `stored`, which the store returned for `name`.
  StatusOr<std::string> Unpack(const std::string& name,
                               std::string stored) const;
  StatusOr<Segment> UnpackSegment(const SegmentName& name,
                                  std::string stored) const;

 private:
  StatusOr<uint64_t> Replace(const std::string& name,
                             std::string_view content) const;
  // Versions stand in for a top-level object that cannot be overwritten.
  // The newest has the lowest number; kNoVersion means the object itself.
  StatusOr<uint64_t> NewestVersion(const std::string& name) const;
  Status PutVersion(const std::string& name, std::string_view content) const;
  StatusOr<Segment> Decode(const SegmentName& name,
                           const StatusOr<std::string>& content) const;
  template <typename Record>
  StatusOr<Record> GetRecord(const std::string& name) const;

  ObjectStore* const store_;
  const Keys keys_;
  const FillRandom random_;
};

}  // namespace strata::archive
