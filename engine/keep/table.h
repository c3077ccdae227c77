#ifndef STRATA_ENGINE_KEEP_TABLE_H_
#define STRATA_ENGINE_KEEP_TABLE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "engine/keep/coding.h"
#include "engine/keep/policy.h"

// The rows of Table::kKept, other than blocks and progress. See
// engine/keep/format.md. Any thread. Errors are DataLoss, or those of the view.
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

// Rows are in the order of the keys' heads. Longer keys with the same head are
// in the order of their hashes, and always follow the same rule.
inline std::string_view HeadOf(std::string_view key) {
  return key.substr(0, kKeepPrefixBytesMax);
}
// `kind` and then `key`, in that order. No result is a prefix of another.
std::string RowKeyOf(char kind, std::string_view key);
// The head of the key whose name, as after that `kind`, begins `name`.
std::string HeadOfName(std::string_view name);
std::string SweepRowKey(uint64_t id);

// A key that existed when it was purged is unknown before its record of then.
struct Mark {
  std::string_view key = {};
  Floor floor = {};
};
void Fields(auto& io, Mark& m) { io(m.key, m.floor); }

// What the log has decided.
struct Plan {
  Policy policy = {};
  std::vector<Sweep> sweeps = {};  // by ID; may include finished ones
};

// Nothing if the store has never had a rule or a purge.
StatusOr<std::optional<Plan>> ReadPlan(const View& view);

// Visits the rows from `from` on that have its first byte, while `visit`
// returns true. The bytes are valid during that call.
using VisitRow =
    std::function<StatusOr<bool>(std::string_view key, std::string_view value)>;
Status ForEachRow(const View& view, std::string_view from,
                  const VisitRow& visit);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_TABLE_H_
