#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "node/cluster/lineage/history.h"

namespace strata::node {

// As much of a member's log as a recovery compares. A plain value.
struct LogSummary {
  // Ordered as in an election: a later term beats a longer log.
  struct Point {
    Term term = {};
    LogIndex index = {};

    friend auto operator<=>(const Point&, const Point&) = default;
  };

  static constexpr size_t kMaxRemoved = 64;

  // The stored and wire format: the fields in their order. Nothing if there are
  // too few numbers.
  static std::optional<LogSummary> FromNumbers(
      const std::vector<uint64_t>& numbers);
  std::vector<uint64_t> ToNumbers() const;

  ClusterId cluster = {};
  MemberId member = {};
  Point last = {};
  // The last entry that may have changed keys, leases or users. If that is not
  // known, a later one.
  Point write = {};
  LogIndex commit = {};                // known to be committed
  std::vector<MemberId> removed = {};  // the members that it has removed last
  // Of its last mark, if it has one. Not among the numbers.
  std::optional<Lineage> lineage = {};
};

// Whether `other` may have acknowledged writes that `own` lacks. A write need
// not be known as committed, because a member that crashed may not have learned
// that. The entries of elections and restarts do not count: members that are
// stopped one after another always differ in those.
// REQUIRES: their lineages are not known to differ
bool HasLaterCommits(const LogSummary& other, const LogSummary& own);

// "entry 12 of term 3"
std::string PointText(const LogSummary::Point& point);

// Reads the log in `directory` up to a torn tail, and changes nothing. DataLoss
// if it does not say whose log it is. Other damage ends the summary early.
StatusOr<LogSummary> ReadLogSummary(Env* env, const std::string& directory);

}  // namespace strata::node
