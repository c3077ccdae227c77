#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

// The names of an archive's objects (format.md). Pure functions and values.
// All times in the archive are wall-clock nanoseconds since 1970.
namespace strata::archive {

// A random number other than 0.
using TimelineId = TaggedInt<struct TimelineIdTag, uint64_t>;

std::string TimelineText(TimelineId id);  // 16 hexadecimal digits
// RFC 3339 in UTC, with as many decimals as needed.
std::string TimeText(int64_t time);
// Smaller delays and steps of a clock are not recorded.
inline constexpr int64_t kTimeTolerance = 1'000'000'000;

// The state after one log entry.
struct Position {
  LogIndex index = {};
  Revision revision = {};  // 0: unknown
  int64_t time = 0;        // when the entry was applied, or later

  friend bool operator==(const Position&, const Position&) = default;
};

// "revision 7 (entry 12, 2026-03-01T10:00:00Z)"
std::string PositionText(const Position& position);

// Segments sort by their last index.
struct SegmentName {
  TimelineId timeline = {};
  LogIndex first = {};
  Position last = {};
  uint32_t checksum = 0;  // EntryChecksum of the last entry
  uint64_t bytes = 0;     // as listed; not a part of the name

  std::string ToString() const;
  static std::optional<SegmentName> Parse(std::string_view name);
};

// Bases sort by their index. `upload` is random, and keeps apart the objects of
// two members that upload a base at the same index.
struct BaseName {
  TimelineId timeline = {};
  Position position = {};
  uint64_t upload = 0;

  std::string ToString() const;  // of the manifest
  std::string PartName(uint64_t number) const;
  static std::optional<BaseName> Parse(std::string_view name);
  // The base that a part belongs to.
  static std::optional<BaseName> ParsePart(std::string_view name);

  friend bool operator==(const BaseName&, const BaseName&) = default;
};

// Entries `first` to `last` were not archived, or only some of them.
struct GapName {
  TimelineId timeline = {};
  LogIndex first = {};
  LogIndex last = {};

  std::string ToString() const;
  static std::optional<GapName> Parse(std::string_view name);
};

// Before entry `index`, the clock went from `from` to `to`. Earlier releases
// gave a forward jump another meaning: the entries from `index` on that have
// the time `to` were committed at unknown times since `from`.
struct JumpName {
  TimelineId timeline = {};
  LogIndex index = {};
  int64_t from = 0;
  int64_t to = 0;
  bool step = false;  // forward, and about the clock

  bool backward() const { return to < from; }
  std::string ToString() const;
  static std::optional<JumpName> Parse(std::string_view name);
};

// A restore or a promotion has moved a store to `revision`. The ids are 0
// unless that store is one of several members; `cluster` depends only on their
// flags.
struct Reservation {
  Revision revision = {};
  ClusterId cluster = {};
  MemberId member = {};

  std::string ToString() const;
  static std::optional<Reservation> Parse(std::string_view name);

  friend bool operator==(const Reservation&, const Reservation&) = default;
};
inline constexpr char kReservationPrefix[] = "reserved-";

// Bases before `before`, and segments that end before it, are being deleted or
// have been.
struct ExpiryName {
  TimelineId timeline = {};
  LogIndex before = {};

  std::string ToString() const;
  static std::optional<ExpiryName> Parse(std::string_view name);
};
inline constexpr LogIndex kWholeTimeline(UINT64_MAX);

std::string TimelineName(TimelineId id);
std::string HeadName(TimelineId id);
inline constexpr char kVerifiedName[] = "verified";
inline constexpr char kVerifyFailedName[] = "verify-failed";
// Says that a standby of the timeline was promoted.
std::string PromotionName(TimelineId id);
std::optional<TimelineId> ParsePromotionName(std::string_view name);
inline constexpr char kPromotionPrefix[] = "promoted-";

// Folders, for ObjectStore::List.
std::string TimelineFolder(TimelineId id);
std::string SegmentFolder(TimelineId id);
std::string BaseFolder(TimelineId id);
std::string PartFolder(TimelineId id);
std::string GapFolder(TimelineId id);
std::string JumpFolder(TimelineId id);
std::string ExpiryFolder(TimelineId id);
// The timeline in whose folder an object is.
std::optional<TimelineId> TimelineOf(std::string_view name);
// Sorts after all segments that end at or before `index`, and before the rest.
std::string AfterSegments(TimelineId id, LogIndex index);

}  // namespace strata::archive
