#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "strata/keep.h"

// The member `rules` in the first line of `db export --history`:
//
//   [{"prefix":"conf/","age_nanos":"86400000000000","max_bytes":"0"}]
//
// The numbers are strings, because programs such as jq round large numbers.
namespace strata::utl {

std::string RuleListJson(const std::vector<KeepRule>& rules);
StatusOr<std::vector<KeepRule>> ParseRuleList(const std::string& json);

}  // namespace strata::utl
