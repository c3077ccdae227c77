#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace strata::node {

// When a member was part of a working quorum. Times are by its wall clock, in
// milliseconds since 1970, and never later than the event. A value.
struct QuorumRecord {
  static constexpr size_t kMaxSpans = 64;

  // The cluster had a leader from `begin`, and a quorum confirmed one after
  // `end`. An ordinary election does not end a span; a restart does.
  struct Span {
    uint64_t begin = 0;
    uint64_t end = 0;

    friend bool operator==(const Span&, const Span&) = default;
  };

  MemberId member = {};
  uint64_t saved = 0;        // when the record was made
  LogIndex last_index = {};  // of the entries that `wrote` covers
  uint64_t wrote = 0;        // the last write of a client
  uint64_t disproved = 0;  // the id of a forced lineage that this one outlived
  std::vector<Span> spans = {};  // the oldest first
  // The most that a peer's clock was seen to be ahead, in milliseconds.
  uint64_t clock_lead = 0;

  friend bool operator==(const QuorumRecord&, const QuorumRecord&) = default;
};

std::string EncodeQuorumRecord(const QuorumRecord& record);
std::optional<QuorumRecord> DecodeQuorumRecord(std::string_view bytes);

}  // namespace strata::node
