#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace strata::embed {

// Remembers by which time the store had reached which revision, about ten times
// for each `age`. Times are nanoseconds since 1970. A sample that is missing
// only keeps history longer. Used by one thread at a time.
//
// Encoded as big-endian pairs of 8 bytes, time and revision, followed by 8
// bytes with their CRC-32C.
class RevisionTimes {
 public:
  explicit RevisionTimes(Duration age) : age_(age) {}

  // Takes the samples from Encode(), with none above `current`. Returns false,
  // and takes none, if the bytes are damaged.
  bool Decode(std::string_view bytes, Revision current);
  std::string Encode() const;

  // Whether the last sample is a tenth of the age old, or there is none.
  bool IsDue(int64_t now) const;
  // Returns false, and adds nothing, if the last sample has this revision.
  bool Add(int64_t now, Revision current);
  // The newest revision known to have been reached `age` ago; 0 if none.
  Revision Expired(int64_t now);

 private:
  struct Sample {
    int64_t time = 0;
    Revision revision = {};
  };

  bool IsApart(const Sample& sample, int64_t now) const;

  const Duration age_;
  std::vector<Sample> samples_;  // oldest first
};

}  // namespace strata::embed
