#include "extras/archive/format/archive.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>

#include "base/bytes.h"
#include "base/format.h"
#include "extras/archive/format/envelope.h"

namespace strata::archive {
namespace {

// The limit on listed timelines, or on one timeline's bases or gaps.
constexpr size_t kMaxListed = 1'000'000;

constexpr uint64_t kNoVersion = 10'000'000'000;

std::string VersionName(const std::string& name, uint64_t version) {
  return version == kNoVersion ? name : name + "-" + std::to_string(version);
}

// Whether an error of a Put may mean that the store forbids overwriting.
bool MayBeWriteOnce(const Status& status) {
  return status.code() == Code::kPermissionDenied ||
         status.code() == Code::kFailedPrecondition;
}

// `status` comes from a decoder.
Status About(const std::string& url, const Status& status) {
  return status.WithMessage(Format("{} {}", url, status.message()));
}

template <typename Name>
StatusOr<std::vector<Name>> ListNames(const Archive& archive,
                                      const std::string& folder) {
  std::vector<Name> names;
  RETURN_IF_ERROR(
      archive.ForEachObject(folder, "", [&names](const ObjectInfo& object) {
        if (const auto name = Name::Parse(object.name)) names.push_back(*name);
        return names.size() <= kMaxListed;
      }));
  if (names.size() <= kMaxListed) return names;
  return ResourceExhaustedError(
      Format("{} has more than a million objects", archive.UrlOf(folder)));
}

// Finds an index with about a page of segments after it, by doubling a step
// and then halving it. A page of segments spans about `page` indexes.
StatusOr<LogIndex> NearLastSegment(ObjectStore* store, TimelineId id,
                                   LogIndex known, uint64_t page) {
  bool growing = true;
  for (uint64_t step = page; step >= page && step <= INT64_MAX / 2;) {
    ASSIGN_OR_RETURN(
        const std::vector<ObjectInfo> next,
        store->List(SegmentFolder(id), AfterSegments(id, known + step), 1));
    const auto name =
        next.empty() ? std::nullopt : SegmentName::Parse(next.front().name);
    if (name) known = name->last.index;
    growing = growing && name.has_value();
    step = growing ? step * 2 : step / 2;
  }
  return known - 1;
}

}  // namespace

bool IsLockedObject(const Status& status) {
  return status.reason() == Reason::kArchiveKeyMissing ||
         status.reason() == Reason::kUnsupportedFormat ||
         status.reason() == Reason::kColdObject;
}

bool IsBadObject(const Status& status) {
  return status.code() == Code::kNotFound || IsDamage(status) ||
         IsLockedObject(status);
}

uint64_t Archive::RandomId() const {
  std::array<char, 8> bytes = {};
  random_(bytes);
  return std::max<uint64_t>(1, LoadLittle64(bytes.data()));
}

// Objects of one name are interchangeable. A name is written again after a lost
// response, or by two members.
StatusOr<uint64_t> Archive::Put(const std::string& name,
                                std::string_view content) const {
  StatusOr<uint64_t> put = Replace(name, content);
  if (!MayBeWriteOnce(put.status())) return put;
  StatusOr<std::string> stored = store_->Get(name);
  if (!stored.ok()) return put;
  const uint64_t bytes = stored->size();
  if (!Unpack(name, *std::move(stored)).ok()) return put;
  return bytes;
}

StatusOr<uint64_t> Archive::NewestVersion(const std::string& name) const {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> next,
                   store_->List("", name + "-", 1));
  if (next.empty() || !next.front().name.starts_with(name + "-")) {
    return kNoVersion;
  }
  const std::string& found = next.front().name;
  uint64_t version = kNoVersion;
  std::from_chars(found.data() + name.size() + 1, found.data() + found.size(),
                  version);
  return found == VersionName(name, version) ? version : kNoVersion;
}

Status Archive::PutVersion(const std::string& name,
                           std::string_view content) const {
  ASSIGN_OR_RETURN(const uint64_t newest, NewestVersion(name));
  if (newest == kNoVersion) {
    Status replaced = Replace(name, content).status();
    if (!MayBeWriteOnce(replaced)) return replaced;
  }
  return Put(VersionName(name, newest - 1), content).status();
}

StatusOr<uint64_t> Archive::Replace(const std::string& name,
                                    std::string_view content) const {
  if (content.size() > kMaxContentBytes) {
    return InvalidArgumentError(Format("{} would exceed 512 MiB", UrlOf(name)));
  }
  Nonce nonce = {};
  if (keys_.writing() != nullptr) random_(nonce);
  const std::string object = Seal(name, content, keys_.writing(), nonce);
  RETURN_IF_ERROR(store_->Put(name, object));
  return uint64_t{object.size()};
}

StatusOr<std::string> Archive::Get(const std::string& name) const {
  StatusOr<std::string> stored = store_->Get(name);
  if (stored.status().code() == Code::kNotFound) {
    return NotFoundError(Format("{} is missing", UrlOf(name)));
  }
  RETURN_IF_ERROR(stored.status());
  return Unpack(name, *std::move(stored));
}

StatusOr<std::string> Archive::Unpack(const std::string& name,
                                      std::string stored) const {
  StatusOr<std::string> content = Unseal(name, std::move(stored), keys_);
  if (!content.ok()) return About(UrlOf(name), content.status());
  return content;
}

StatusOr<Segment> Archive::Decode(const SegmentName& name,
                                  const StatusOr<std::string>& content) const {
  RETURN_IF_ERROR(content.status());
  StatusOr<Segment> segment = DecodeSegment(name, *content);
  if (!segment.ok()) return About(UrlOf(name.ToString()), segment.status());
  return segment;
}

StatusOr<Segment> Archive::UnpackSegment(const SegmentName& name,
                                         std::string stored) const {
  return Decode(name, Unpack(name.ToString(), std::move(stored)));
}

StatusOr<Segment> Archive::GetSegment(const SegmentName& name) const {
  return Decode(name, Get(name.ToString()));
}

template <typename Record>
StatusOr<Record> Archive::GetRecord(const std::string& name) const {
  ASSIGN_OR_RETURN(const std::string content, Get(name));
  Record record;
  const Status decoded = DecodeRecord(content, &record);
  if (!decoded.ok()) return About(UrlOf(name), decoded);
  return record;
}

StatusOr<Timeline> Archive::GetTimeline(TimelineId id) const {
  ASSIGN_OR_RETURN(Timeline timeline, GetRecord<Timeline>(TimelineName(id)));
  timeline.id = id;
  return timeline;
}

StatusOr<Manifest> Archive::GetManifest(const BaseName& name) const {
  ASSIGN_OR_RETURN(Manifest manifest, GetRecord<Manifest>(name.ToString()));
  manifest.name = name;
  return manifest;
}

StatusOr<Gap> Archive::GetGap(const GapName& name) const {
  return GetRecord<Gap>(name.ToString());
}

StatusOr<Head> Archive::GetHead(TimelineId id) const {
  return GetRecord<Head>(HeadName(id));
}

StatusOr<Verified> Archive::GetVerified() const {
  ASSIGN_OR_RETURN(const uint64_t version, NewestVersion(kVerifiedName));
  return GetRecord<Verified>(VersionName(kVerifiedName, version));
}

StatusOr<VerifyFailure> Archive::GetVerifyFailure() const {
  ASSIGN_OR_RETURN(const uint64_t version, NewestVersion(kVerifyFailedName));
  return GetRecord<VerifyFailure>(VersionName(kVerifyFailedName, version));
}

Status Archive::PutTimeline(const Timeline& timeline) const {
  RETURN_IF_ERROR(
      Put(TimelineName(timeline.id), EncodeRecord(timeline)).status());
  return AdvanceHead(timeline.id, Head()).status();
}

StatusOr<SegmentName> Archive::PutSegment(TimelineId timeline,
                                          const SegmentBuilder& segment) const {
  SegmentName name = segment.Name(timeline);
  ASSIGN_OR_RETURN(name.bytes, Put(name.ToString(), segment.Encode()));
  return name;
}

Status Archive::PutGap(const GapName& name, const Gap& gap) const {
  return Put(name.ToString(), EncodeRecord(gap)).status();
}

Status Archive::PutJump(const JumpName& name) const {
  return Put(name.ToString(), "").status();
}

Status Archive::PutReservation(const Reservation& reservation) const {
  return Put(reservation.ToString(), "").status();
}

// Concurrent calls may lose an update, which leaves an older but true record.
StatusOr<bool> Archive::AdvanceHead(TimelineId timeline,
                                    const Head& newest) const {
  const StatusOr<Head> old = GetHead(timeline);
  if (!old.ok() && !IsBadObject(old.status())) return old.status();
  Head head = old.ok() ? *old : Head();
  if (newest.segment && (!head.segment || head.segment->last.index <
                                              newest.segment->last.index)) {
    head.segment = newest.segment;
  }
  if (newest.base && (!head.base || head.base->position.index <=
                                        newest.base->position.index)) {
    head.base = newest.base;
  }
  const Status put = Replace(HeadName(timeline), EncodeRecord(head)).status();
  if (MayBeWriteOnce(put) && old.status().code() != Code::kNotFound) {
    return false;
  }
  RETURN_IF_ERROR(put);
  return true;
}

Status Archive::PutPromotion(TimelineId timeline) const {
  return Put(PromotionName(timeline), "").status();
}

Status Archive::PutVerified(const Verified& verified) const {
  return PutVersion(kVerifiedName, EncodeRecord(verified));
}

Status Archive::PutVerifyFailure(const VerifyFailure& failure) const {
  return PutVersion(kVerifyFailedName, EncodeRecord(failure));
}

Status Archive::ForEachObject(
    const std::string& folder, std::string after,
    const std::function<bool(const ObjectInfo&)>& visit) const {
  for (;;) {
    ASSIGN_OR_RETURN(const std::vector<ObjectInfo> page,
                     store_->List(folder, after, kListPage));
    for (const ObjectInfo& object : page) {
      if (!visit(object)) return Status::Ok();
    }
    if (page.size() < kListPage) return Status::Ok();
    after = page.back().name;
  }
}

Status Archive::ForEachSegment(
    TimelineId id, LogIndex after,
    const std::function<bool(const SegmentName&)>& visit) const {
  return ForEachObject(SegmentFolder(id), AfterSegments(id, after),
                       [&visit](const ObjectInfo& object) {
                         auto name = SegmentName::Parse(object.name);
                         if (!name) return true;
                         name->bytes = object.bytes;
                         return visit(*name);
                       });
}

StatusOr<std::optional<SegmentName>> Archive::LastSegment(
    TimelineId id, LogIndex after) const {
  std::optional<SegmentName> last;
  LogIndex first;
  size_t count = 0;
  RETURN_IF_ERROR(ForEachSegment(id, after, [&](const SegmentName& name) {
    if (count == 0) first = name.first;
    last = name;
    return ++count < kListPage;
  }));
  if (count < kListPage) return last;
  ASSIGN_OR_RETURN(const LogIndex near,
                   NearLastSegment(store_, id, last->last.index,
                                   last->last.index - first + 1));
  RETURN_IF_ERROR(ForEachSegment(id, near, [&last](const SegmentName& name) {
    last = name;
    return true;
  }));
  return last;
}

// One request per timeline: each skips the rest of the previous one's folder.
StatusOr<bool> Archive::HasData() const {
  ASSIGN_OR_RETURN(const auto timelines, ListTimelines());
  for (const TimelineId id : timelines) {
    ASSIGN_OR_RETURN(const auto bases, ListBases(id));
    if (!bases.empty()) return true;
    ASSIGN_OR_RETURN(const auto segment, LastSegment(id));
    if (segment.has_value()) return true;
  }
  return false;
}

StatusOr<std::vector<TimelineId>> Archive::ListTimelines() const {
  std::vector<TimelineId> ids;
  for (std::string after = "timeline"; ids.size() < kMaxListed;) {
    ASSIGN_OR_RETURN(const std::vector<ObjectInfo> next,
                     store_->List("", after, 1));
    if (next.empty() || !next.front().name.starts_with("timeline")) break;
    after = next.front().name;
    const std::optional<TimelineId> id = TimelineOf(after);
    if (!id || (!ids.empty() && ids.back() == *id)) continue;
    ids.push_back(*id);
    after = std::max(after, TimelineFolder(*id) + "zz");
  }
  return ids;
}

StatusOr<std::vector<BaseName>> Archive::ListBases(TimelineId id) const {
  return ListNames<BaseName>(*this, BaseFolder(id));
}

StatusOr<std::vector<GapName>> Archive::ListGaps(TimelineId id) const {
  return ListNames<GapName>(*this, GapFolder(id));
}

StatusOr<std::vector<JumpName>> Archive::ListJumps(TimelineId id) const {
  return ListNames<JumpName>(*this, JumpFolder(id));
}

StatusOr<std::vector<Reservation>> Archive::ListReservations() const {
  std::deque<Reservation> highest;
  RETURN_IF_ERROR(
      ForEachObject("", kReservationPrefix, [&](const ObjectInfo& object) {
        if (const auto name = Reservation::Parse(object.name)) {
          highest.push_back(*name);
        }
        if (highest.size() > kMaxListed) highest.pop_front();
        return object.name.starts_with(kReservationPrefix);
      }));
  return std::vector<Reservation>(highest.begin(), highest.end());
}

// In short pages, because the timelines' objects follow.
StatusOr<std::vector<TimelineId>> Archive::ListPromotions() const {
  constexpr size_t kPage = 8;
  std::vector<TimelineId> ids;
  for (std::string after = kPromotionPrefix;
       after.starts_with(kPromotionPrefix) && ids.size() < kMaxListed;) {
    ASSIGN_OR_RETURN(const std::vector<ObjectInfo> page,
                     store_->List("", after, kPage));
    for (const ObjectInfo& object : page) {
      if (const auto id = ParsePromotionName(object.name)) ids.push_back(*id);
    }
    if (page.size() < kPage) break;
    after = page.back().name;
  }
  return ids;
}

StatusOr<LogIndex> Archive::ExpiredBefore(TimelineId id) const {
  ASSIGN_OR_RETURN(const std::vector<ExpiryName> names,
                   ListNames<ExpiryName>(*this, ExpiryFolder(id)));
  return names.empty() ? LogIndex() : names.back().before;
}

}  // namespace strata::archive
