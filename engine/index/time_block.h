#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "engine/stamp.h"

// The rows of the time table (engine/index/format.md).
namespace strata::engine {

// A time that is at most this much before the previous one is ordinary
// disorder: requests overtake each other, and members' clocks differ a little.
inline constexpr int64_t kDisorderMicros = 1'000'000;

// The times of the revisions from `first` to `last`, of which those two have
// one. A value.
struct TimeSpan {
  static TimeSpan Of(Revision revision, int64_t micros) {
    return {revision, revision, micros, micros, micros, micros};
  }
  static std::optional<TimeSpan> Decode(std::string_view bytes);
  std::string Encode() const;

  bool StepsBackTo(const TimeSpan& next) const {
    return next.first_time < last_time - kDisorderMicros;
  }
  void Extend(const TimeSpan& next);

  Revision first = {};
  Revision last = {};
  int64_t first_time = 0;
  int64_t last_time = 0;
  int64_t lowest_time = 0;
  int64_t highest_time = 0;
  bool steps_back = false;  // by more than the ordinary disorder
};

// The stamps of kRevisions consecutive revisions. Used by one thread.
class TimeBlock {
 public:
  static constexpr int64_t kRevisions = 256;
  // The first revision of the block that has `revision`.
  static Revision BaseOf(Revision revision) {
    return revision - revision.value() % kRevisions;
  }

  TimeBlock() = default;
  TimeBlock(const TimeBlock&) = delete;
  TimeBlock& operator=(const TimeBlock&) = delete;

  // Replaces the content by a copy of `encoded`. If that is empty or malformed,
  // no revision has a stamp.
  void Load(Revision base, std::string_view encoded);
  // One stamp of `encoded`, whose names it borrows. Quicker than Load.
  static Stamp Find(std::string_view encoded, Revision revision);
  // Only the times of `encoded`; 0 where there is none.
  static std::array<int64_t, kRevisions> Times(std::string_view encoded);
  std::string Encode() const;
  // Nothing if no revision has a stamp.
  std::optional<TimeSpan> Summary() const;

  Revision base() const { return base_; }
  Revision end() const { return base_ + kRevisions; }
  // A name that Load has set is valid until the next Load.
  // REQUIRES: base() <= revision < end()
  Stamp& operator[](Revision revision) { return stamps_[revision - base_]; }
  const Stamp& operator[](Revision revision) const {
    return stamps_[revision - base_];
  }
  // What Load was given.
  std::string_view loaded() const { return encoded_; }

 private:
  bool Parse(std::string_view in);
  std::string EncodeAuthors() const;

  Revision base_ = Revision(-kRevisions);
  std::string encoded_;
  std::array<Stamp, kRevisions> stamps_;
};

}  // namespace strata::engine
