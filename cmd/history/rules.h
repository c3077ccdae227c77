#pragma once

#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/cli/outcome.h"
#include "cmd/history/session.h"
#include "strata/keep.h"

// `keep`, for stratactl and stratautl.
namespace strata::history {

using KeptPrefixes = std::vector<KeptPrefix>;

struct KeepFlags {
  KeepRule rule;                      // without its prefix
  std::vector<std::string> prefixes;  // a valid command has at most one
  bool all = false;
  bool kubernetes = false;
  bool with_secrets = false;
  std::string etcd_prefix = "/registry";
  bool yes = false;
  const line::Flags* parsed = nullptr;
};

// For `keep remove`, and for `keep set`. `values` outlives the flags.
void AddRuleNames(KeepFlags* values, line::Flags* flags);
void AddRuleFlags(KeepFlags* values, line::Flags* flags);

// Both ask before they discard anything.
line::Outcome SetKeepRules(const Session& session, const KeepFlags& flags);
line::Outcome RemoveKeepRules(const Session& session, const KeepFlags& flags);

// For `keep list`.
std::string RulesJson(const KeptPrefixes& rules);
inline constexpr char kNoRulesNote[] =
    "Note: there are no rules, so a compaction discards the history of all "
    "keys; `keep set` adds a rule\n";
std::vector<std::string> RuleColumns();
std::vector<std::string> RuleRow(const KeptPrefix& kept);

// The rule that `key` follows; without one, a rule that keeps nothing.
const KeptPrefix& FollowedRule(const KeptPrefixes& rules, std::string_view key);
inline bool KeepsAny(const KeepRule& rule) {
  return rule.age > Duration::zero();
}
uint64_t BudgetOf(const KeepRule& rule);
inline bool HasBudget(const KeepRule& rule) {
  return rule.max_bytes < kKeepBytesUnlimited;
}

}  // namespace strata::history
