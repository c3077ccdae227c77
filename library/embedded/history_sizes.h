#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/store/store.h"

namespace strata::embed {

// How many bytes a compaction at some revision would free, for keep_bytes. It
// reads each change once, and counts the record that the change has replaced.
// It may count too little, but never too much: an estimate could discard
// history that was to be kept.
//
// Encoded, it is a revision and its running total for each mark, and then the
// CRC-32C of the last counted change and those. Each is a big-endian number of
// 8 bytes.
//
// Used by one thread at a time.
class HistorySizes {
 public:
  // `store` must outlive this object.
  HistorySizes(const engine::Store* store, uint64_t keep_bytes)
      : store_(store), keep_bytes_(keep_bytes) {}

  // Ignores bytes that are damaged, or are those of another history.
  void Decode(std::string_view bytes);
  std::string Encode() const;

  // Counts new revisions until it has read about `max_bytes`. Returns the bytes
  // that it has read: 0 if all revisions were counted before.
  StatusOr<uint64_t> Advance(uint64_t max_bytes);

  // The history that has been counted, as of the last Advance.
  uint64_t bytes() const { return marks_.back().total - marks_.front().total; }
  // The revision at which a compaction leaves at most `keep_bytes` of that, and
  // little less; 0 if no compaction is needed.
  Revision OldestWithin(uint64_t keep_bytes) const;

 private:
  struct Mark {
    Revision revision{};
    uint64_t total = 0;  // the bytes replaced up to and including `revision`
  };

  void ForgetCompacted();
  StatusOr<uint64_t> ReplacedBy(const engine::Change& change) const;
  void Add(const Mark& mark);
  uint32_t Checksum(std::string_view marks, Revision last) const;

  const engine::Store* const store_;
  const uint64_t keep_bytes_;
  std::deque<Mark> marks_ = {Mark{Revision(1), 0}};  // ascending; never empty
};

}  // namespace strata::embed
