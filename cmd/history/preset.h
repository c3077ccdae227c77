#pragma once

#include <algorithm>
#include <cstdint>
#include <ostream>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/history/rules.h"

namespace strata::history {

// The rules of `keep set --kubernetes`. Each busy kind has a share of the
// budget, so that it cannot push out people's edits.
//
// A rule does not record its creator. The preset knows its own by their
// budgets, which are odd numbers of bytes; any other under the root is a
// user's, and stays.
class Preset {
 public:
  Preset(const KeepFlags& flags, const KeptPrefixes& before);
  // What `keep remove --kubernetes` removes; the root comes last.
  static std::vector<KeepRule> Installed(const std::string& root,
                                         const KeptPrefixes& rules);

  // Exclusions come first, so that no compaction between two calls keeps a
  // Secret. The root comes last.
  std::vector<KeepRule> Rules() const;
  // What a smaller total discards; empty if it is not smaller.
  std::string LoweringText() const;
  // Unless the total is smaller, shifts the budgets so that each covers what
  // its kind has. To learn that, it may add rules that discard nothing.
  Status FitToUsage(Db* db, std::ostream* err);
  // The total, and what the user should know.
  std::vector<std::string> Summary() const;

 private:
  struct Share {
    std::string prefix;
    uint64_t parts = 0;
    uint64_t bytes = 0;
  };

  // Each share gets what it has, and its parts of the rest.
  void Divide(const std::vector<uint64_t>& used);

  const KeptPrefixes before_;
  const std::string root_;
  const Duration age_;
  // The size limit that a new rule has until FitToUsage has counted its bytes.
  // It is odd, which marks the rule as the preset's. It is capped so that the
  // sum of all rules' limits cannot overflow.
  const uint64_t provisional_ =
      std::min(BudgetOf(FollowedRule(before_, root_).rule),
               kKeepBytesUnlimited / 16) |
      1;
  std::vector<std::string> excluded_;
  std::vector<Share> shares_;
  uint64_t old_total_ = 0;
  uint64_t total_ = 0;
  std::vector<std::string> notes_;
};

}  // namespace strata::history
