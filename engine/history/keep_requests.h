#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/status.h"
#include "strata/keep.h"

// What the servers, clients and commands of rules and purges share.
namespace strata::engine {

// A purge that needs a new revision puts and deletes this key.
inline constexpr std::string_view kPurgeKey("\0strata-purge", 13);

// Such a rule would discard everything, although its author wants a budget.
// Logs of Strata 1.2 may have one, so only new requests are refused.
inline Status RefuseBudgetWithoutAge(const KeepRule& rule) {
  if (rule.max_bytes == 0 || rule.age != Duration::zero()) return Status::Ok();
  return InvalidArgumentError(
      "a rule with the age 0 keeps nothing, so it takes no budget; to change a "
      "rule's budget, repeat its age");
}

// Gives a budget to a rule that names none. `rules` are those of the store, in
// the order of their prefixes. A log entry has the result, so that every
// release applies the same rule.
//
// The rule keeps the budget of the one that it replaces, unless that is the
// default. Otherwise "forever" has no budget. Any other age has the default, or
// the larger budget of the rule that its keys have followed.
inline KeepRule WithBudget(KeepRule rule, std::span<const KeptPrefix> rules) {
  if (rule.max_bytes != 0 || rule.age <= Duration::zero()) return rule;
  uint64_t followed = 0;
  for (const KeptPrefix& kept : rules) {
    if (!rule.prefix.starts_with(kept.rule.prefix)) continue;
    const bool inherits = kept.rule.prefix == rule.prefix ||
                          (kept.rule.max_bytes > kKeepBytesDefault &&
                           rule.age != Duration::max());
    followed = inherits ? kept.rule.max_bytes : 0;
  }
  if (followed != 0 && followed != kKeepBytesDefault) {
    // An odd budget would mark it as a rule of `keep set --kubernetes`.
    rule.max_bytes =
        followed + (followed < kKeepBytesUnlimited ? followed % 2 : 0);
  } else if (rule.age == Duration::max()) {
    rule.max_bytes = kKeepBytesUnlimited;
  }
  return rule;
}

// An empty prefix is most likely a variable that was never set. A Db with a
// prefix has added its own before this check.
inline Status RefusePurgeOfAllKeys(const PurgeRequest& request) {
  if (!request.prefix || !request.key.empty()) return Status::Ok();
  return InvalidArgumentError(
      "the prefix is empty, and would purge the past of all keys; if that is "
      "meant, remove the rules, compact at the current revision, and erase");
}

struct PurgedName {
  std::string name;
  bool is_prefix = false;
};

// In key order, without those that another one covers.
inline StatusOr<std::vector<PurgedName>> NamesOf(const PurgeRequest& request) {
  std::vector<PurgedName> all;
  if (request.prefix || !request.key.empty())
    all.push_back({std::string(request.key), request.prefix});
  if (all.size() + request.keys.size() + request.prefixes.size() >
      kPurgeNamesMax) {
    return InvalidArgumentError(
        Format("a purge takes at most {} keys and prefixes; split the list",
               kPurgeNamesMax));
  }
  for (const bool is_prefix : {false, true}) {
    for (const std::string& name :
         is_prefix ? request.prefixes : request.keys) {
      if (name.empty()) return EtcdError(Reason::kEmptyKey);
      all.push_back({name, is_prefix});
    }
  }
  if (all.empty()) return EtcdError(Reason::kEmptyKey);
  std::ranges::sort(all, {}, [](const PurgedName& each) {
    return std::pair(std::string_view(each.name), !each.is_prefix);
  });
  std::vector<PurgedName> names;
  for (PurgedName& next : all) {
    if (names.empty() ||
        (names.back().is_prefix ? !next.name.starts_with(names.back().name)
                                : next.name != names.back().name))
      names.push_back(std::move(next));
  }
  return names;
}

// The inverse, which borrows. One name goes into `key`, because only that may
// be an empty prefix.
inline PurgeRequest RequestFor(const std::vector<PurgedName>& names) {
  if (names.size() == 1) return {names[0].name, names[0].is_prefix};
  PurgeRequest request;
  for (const PurgedName& each : names)
    (each.is_prefix ? request.prefixes : request.keys).push_back(each.name);
  return request;
}

}  // namespace strata::engine
