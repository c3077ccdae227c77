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

// The rows of Table::kKept, other than blocks. See engine/keep/format.md. Any
// thread. Errors are DataLoss, or those of the view.
namespace strata::engine::keep {

// The first byte of a row's key.
inline constexpr char kPolicyRow = 'a';
inline constexpr char kProgressRow = 'b';
inline constexpr char kSweepRow = 'c';
inline constexpr char kJournalRow = 'j';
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
std::string SweepRowKey(uint64_t id);

// A key that existed when it was purged is unknown before its record of then.
struct Mark {
  std::string_view key = {};
  Floor floor = {};
};
void Fields(auto& io, Mark& m) { io(m.key, m.floor); }

struct Usage {
  uint64_t owner = 0;
  int64_t bytes = 0;
  int64_t versions = 0;
};
void Fields(auto& io, Usage& m) { io(m.owner, m.bytes, m.versions); }

// Where a save or a sweep continues. It is committed with the work before it.
struct Position {
  enum class Phase { kVersions, kJournal, kOldMarks, kNewMarks };

  Revision target = {};  // of a save
  uint64_t sweep = 0;    // or the ID of a sweep
  Phase phase = Phase::kVersions;
  std::string key = {};
  ChangeId change = {};  // the next one of `key` to save; 0: its newest
  Revision journal_from = kNever;  // the next revision that a save lists
};
void Fields(auto& io, Position& m) {
  io(m.target, m.sweep, m.phase, m.key, m.change, m.journal_from);
}

// How far one member's background work has come.
struct Progress {
  void AddUsage(const Usage& more);
  // With the owner's share of `other_bytes`.
  Usage UsageOf(uint64_t owner) const;
  Usage Total() const;

  // The table has the versions that have ended up to here, and the key table
  // all later ones.
  Revision saved = {};
  Floor gap = {};      // versions that have ended up to here may be missing
  uint64_t swept = 0;  // the ID of the last finished sweep
  Position position = {};
  ChangeId journal_tail = {};  // the last change of the journal
  std::vector<Usage> usage = {};
  int64_t other_bytes = 0;  // of the journal and the marks
  int64_t page_bytes = 0;   // by how much the table has made the backend grow
};
void Fields(auto& io, Progress& m) {
  io(m.saved, m.gap, m.swept, m.position, m.journal_tail, m.usage,
     m.other_bytes, m.page_bytes);
}

// What the log has decided.
struct Plan {
  Policy policy = {};
  std::vector<Sweep> sweeps = {};  // by ID; may include finished ones
};

// Nothing if the store has never had a rule or a purge.
StatusOr<std::optional<Plan>> ReadPlan(const View& view);
StatusOr<Progress> ReadProgress(const View& view);

// Visits the rows from `from` on that have its first byte, while `visit`
// returns true. The bytes are valid during that call.
using VisitRow =
    std::function<StatusOr<bool>(std::string_view key, std::string_view value)>;
Status ForEachRow(const View& view, std::string_view from,
                  const VisitRow& visit);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_TABLE_H_
