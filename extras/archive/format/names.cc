#include "extras/archive/format/names.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <system_error>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::archive {
namespace {

constexpr std::string_view kTimelinePrefix = "timeline-";
constexpr size_t kIdDigits = 16;
constexpr size_t kIndexDigits = 20;

std::string Decimal(uint64_t number, size_t digits = 1) {
  return Format("{:0{}}", number, digits);
}

// The folders bound the size of a directory, which a listing reads whole.
std::string SegmentStem(TimelineId id, LogIndex last) {
  const std::string digits = Decimal(last.value(), kIndexDigits);
  return SegmentFolder(id) + digits.substr(0, 13) + "/" + digits.substr(13, 4) +
         "/" + digits;
}

std::string BaseStem(const BaseName& base) {
  return Decimal(base.position.index.value(), kIndexDigits) + "-" +
         std::to_string(base.position.revision.value()) + "-" +
         std::to_string(base.position.time) + "-" +
         Format("{:0{}x}", base.upload, kIdDigits);
}

// The numbers after the character at `offset`, in these bases. Any character
// separates them: callers print the name again, and compare.
template <size_t kCount>
std::optional<std::array<uint64_t, kCount>> NumbersAfter(
    std::string_view name, size_t offset,
    const std::array<int, kCount>& bases) {
  const char* at = name.data() + offset;
  const char* const end = name.data() + name.size();
  std::array<uint64_t, kCount> numbers = {};
  for (size_t i = 0; i < kCount; ++i) {
    if (at == end) return std::nullopt;
    const auto read = std::from_chars(at + 1, end, numbers[i], bases[i]);
    if (read.ec != std::errc()) return std::nullopt;
    at = read.ptr;
  }
  return numbers;
}

// Returns the numbers that begin the last part of a name in a timeline's
// folder.
template <size_t kCount>
std::optional<std::array<uint64_t, kCount>> NumbersOf(
    std::string_view name, const std::array<int, kCount>& bases) {
  if (!TimelineOf(name)) return std::nullopt;
  return NumbersAfter(name, name.rfind('/'), bases);
}

Position PositionOf(uint64_t index, uint64_t revision, uint64_t time) {
  return {LogIndex(index), Revision(static_cast<int64_t>(revision)),
          static_cast<int64_t>(time)};
}

}  // namespace

std::string TimelineText(TimelineId id) {
  return Format("{:0{}x}", id.value(), kIdDigits);
}

std::string TimeText(int64_t time) {
  const std::chrono::sys_time<Duration> point{Duration(time)};
  const auto day = std::chrono::floor<std::chrono::days>(point);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss of_day(point - day);
  const auto two = [](auto number) {
    return Decimal(static_cast<uint64_t>(number), 2);
  };
  std::string fraction = Format(".{:09}", of_day.subseconds().count());
  fraction.erase(fraction.find_last_not_of(".0") + 1);
  return std::to_string(static_cast<int>(date.year())) + "-" +
         two(static_cast<unsigned>(date.month())) + "-" +
         two(static_cast<unsigned>(date.day())) + "T" +
         two(of_day.hours().count()) + ":" + two(of_day.minutes().count()) +
         ":" + two(of_day.seconds().count()) + fraction + "Z";
}

std::string PositionText(const Position& position) {
  const std::string entry = Format("entry {}", Decimal(position.index.value()));
  if (position.revision == Revision()) {
    return position.time == 0
               ? entry
               : Format("{} ({})", entry, TimeText(position.time));
  }
  return Format("revision {} ({}, {})", position.revision, entry,
                TimeText(position.time));
}

std::string SegmentName::ToString() const {
  return SegmentStem(timeline, last.index) + "-" + Decimal(first.value()) +
         "-" + std::to_string(last.revision.value()) + "-" +
         std::to_string(last.time) + "-" + Format("{:08x}", checksum) + ".seg";
}

std::optional<SegmentName> SegmentName::Parse(std::string_view name) {
  const auto numbers = NumbersOf<5>(name, {10, 10, 10, 10, 16});
  if (!numbers) return std::nullopt;
  const auto [last, first, revision, time, checksum] = *numbers;
  const SegmentName parsed{.timeline = *TimelineOf(name),
                           .first = LogIndex(first),
                           .last = PositionOf(last, revision, time),
                           .checksum = static_cast<uint32_t>(checksum)};
  if (first == 0 || first > last || last > INT64_MAX) return std::nullopt;
  if (parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string BaseName::ToString() const {
  return BaseFolder(timeline) + BaseStem(*this) + ".base";
}

std::string BaseName::PartName(uint64_t number) const {
  return PartFolder(timeline) + BaseStem(*this) + "-" + Decimal(number, 6) +
         ".part";
}

std::optional<BaseName> BaseName::Parse(std::string_view name) {
  const auto numbers = NumbersOf<4>(name, {10, 10, 10, 16});
  if (!numbers) return std::nullopt;
  const auto [index, revision, time, upload] = *numbers;
  const BaseName parsed{*TimelineOf(name), PositionOf(index, revision, time),
                        upload};
  if (index > INT64_MAX || parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::optional<BaseName> BaseName::ParsePart(std::string_view name) {
  const auto numbers = NumbersOf<5>(name, {10, 10, 10, 16, 10});
  if (!numbers) return std::nullopt;
  const auto [index, revision, time, upload, part] = *numbers;
  const BaseName parsed{*TimelineOf(name), PositionOf(index, revision, time),
                        upload};
  if (parsed.PartName(part) != name) return std::nullopt;
  return parsed;
}

std::string GapName::ToString() const {
  return GapFolder(timeline) + Decimal(first.value(), kIndexDigits) + "-" +
         Decimal(last.value()) + ".gap";
}

std::optional<GapName> GapName::Parse(std::string_view name) {
  const auto numbers = NumbersOf<2>(name, {10, 10});
  if (!numbers) return std::nullopt;
  const auto [first, last] = *numbers;
  const GapName parsed{*TimelineOf(name), LogIndex(first), LogIndex(last)};
  if (last > INT64_MAX || parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string JumpName::ToString() const {
  return JumpFolder(timeline) + Decimal(index.value(), kIndexDigits) + "-" +
         std::to_string(from) + "-" + std::to_string(to) +
         (step ? ".step" : ".jump");
}

std::optional<JumpName> JumpName::Parse(std::string_view name) {
  const auto numbers = NumbersOf<3>(name, {10, 10, 10});
  if (!numbers) return std::nullopt;
  const auto [index, from, to] = *numbers;
  const JumpName parsed{*TimelineOf(name), LogIndex(index),
                        static_cast<int64_t>(from), static_cast<int64_t>(to),
                        name.ends_with(".step")};
  if (index > INT64_MAX || parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string Reservation::ToString() const {
  return kReservationPrefix + Format("{:0{}}", revision, kIndexDigits) + "-" +
         Format("{:0{}x}", cluster.value(), kIdDigits) + "-" +
         Format("{:0{}x}", member.value(), kIdDigits);
}

std::optional<Reservation> Reservation::Parse(std::string_view name) {
  if (!name.starts_with(kReservationPrefix)) return std::nullopt;
  const auto numbers = NumbersAfter<3>(name, name.find('-'), {10, 16, 16});
  if (!numbers) return std::nullopt;
  const auto [revision, cluster, member] = *numbers;
  const Reservation parsed{Revision(static_cast<int64_t>(revision)),
                           ClusterId(cluster), MemberId(member)};
  if (parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string ExpiryName::ToString() const {
  return ExpiryFolder(timeline) + Decimal(before.value(), kIndexDigits);
}

std::optional<ExpiryName> ExpiryName::Parse(std::string_view name) {
  const auto numbers = NumbersOf<1>(name, {10});
  if (!numbers) return std::nullopt;
  const ExpiryName parsed{*TimelineOf(name), LogIndex(numbers->front())};
  if (parsed.ToString() != name) return std::nullopt;
  return parsed;
}

std::string PromotionName(TimelineId id) {
  return kPromotionPrefix + TimelineText(id);
}

std::optional<TimelineId> ParsePromotionName(std::string_view name) {
  if (!name.starts_with(kPromotionPrefix)) return std::nullopt;
  const auto numbers = NumbersAfter<1>(name, name.find('-'), {16});
  if (!numbers) return std::nullopt;
  const TimelineId id(numbers->front());
  if (PromotionName(id) != name) return std::nullopt;
  return id;
}

std::string TimelineFolder(TimelineId id) {
  return std::string(kTimelinePrefix) + TimelineText(id) + "/";
}
std::string TimelineName(TimelineId id) {
  return TimelineFolder(id) + "timeline";
}
std::string HeadName(TimelineId id) { return TimelineFolder(id) + "head"; }
std::string SegmentFolder(TimelineId id) { return TimelineFolder(id) + "log/"; }
std::string BaseFolder(TimelineId id) { return TimelineFolder(id) + "bases/"; }
std::string PartFolder(TimelineId id) { return TimelineFolder(id) + "parts/"; }
std::string GapFolder(TimelineId id) { return TimelineFolder(id) + "gaps/"; }
std::string JumpFolder(TimelineId id) { return TimelineFolder(id) + "jumps/"; }
std::string ExpiryFolder(TimelineId id) {
  return TimelineFolder(id) + "expired/";
}

std::optional<TimelineId> TimelineOf(std::string_view name) {
  if (!name.starts_with(kTimelinePrefix)) return std::nullopt;
  uint64_t id = 0;
  std::from_chars(name.data() + kTimelinePrefix.size(),
                  name.data() + name.size(), id, 16);
  if (id == 0 || !name.starts_with(TimelineFolder(TimelineId(id)))) {
    return std::nullopt;
  }
  return TimelineId(id);
}

std::string AfterSegments(TimelineId id, LogIndex index) {
  return SegmentStem(id, index) + "z";
}

}  // namespace strata::archive
