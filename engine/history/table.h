#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "engine/history/coding.h"
#include "engine/history/policy.h"

// The row keys of Table::kKept, and the rows other than blocks and progress.
// See engine/history/format.md. Any thread may call these functions. Their
// errors are DataLoss, or those of the view.
namespace strata::engine::keep {

// The first byte of a row's key.
inline constexpr char kPolicyRow = 'a';
inline constexpr char kProgressRow = 'b';
inline constexpr char kSweepRow = 'c';
inline constexpr char kLayoutRow = 'd';
inline constexpr char kJournalRow = 'j';
inline constexpr char kBufferedRow = 'r';
inline constexpr char kSummaryRow = 's';
inline constexpr char kMarkRow = 'u';
inline constexpr char kVersionsRow = 'v';

// A key's head is its first 1,024 bytes, and rows are sorted by head. Longer
// keys with the same head are sorted by their hashes. They always follow the
// same rule, because no prefix is longer than a head.
inline std::string_view HeadOf(std::string_view key) {
  return key.substr(0, kKeepPrefixBytesMax);
}
// Returns `kind` followed by the key's name, which is an encoding of `key`. No
// result is a prefix of another, so callers can append to it.
std::string RowKeyOf(char kind, std::string_view key);
// Decodes the key in a row key, and returns its first 1,024 bytes, as HeadOf
// does. `name` is the row key from the encoded key on (see RowKeyOf).
std::string HeadOfName(std::string_view name);
std::string SweepRowKey(uint64_t id);

// A mark records that a key existed when it was purged. The key's state is
// unknown before the record that it had then. Without the mark, a read would
// report that the key did not exist.
struct Mark {
  std::string_view key = {};
  Floor floor = {};
};
void Fields(auto& io, Mark& m) { io(m.key, m.floor); }

// The plan is what log entries have decided about kept history: the policy, and
// the sweeps, which are the background jobs that remove what the policy has
// made unreadable.
struct Plan {
  Policy policy = {};
  std::vector<Sweep> sweeps = {};  // by ID; may include finished ones
};

// Returns nothing if the store has never had a rule or a purge.
StatusOr<std::optional<Plan>> ReadPlan(const View& view);

// Visits the rows from `from` on whose keys have the same first byte as `from`,
// while `visit` returns true. The key and the value are valid only during each
// call.
using VisitRow =
    std::function<StatusOr<bool>(std::string_view key, std::string_view value)>;
Status ForEachRow(const View& view, std::string_view from,
                  const VisitRow& visit);

}  // namespace strata::engine::keep
