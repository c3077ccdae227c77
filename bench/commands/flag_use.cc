#include "bench/commands/flag_use.h"

#include "base/format.h"
#include "base/text.h"

namespace strata::bench {

void FlagUse::Use(std::initializer_list<std::string> names) {
  used_.insert(names);
}

void FlagUse::UseGroup(const std::string& group) {
  for (const line::Flag& flag : flags_->all()) {
    if (flag.group == group) used_.insert(flag.name);
  }
}

Status FlagUse::RefuseUnused() const {
  for (const line::Flag& flag : flags_->all()) {
    if (!flag.given || used_.contains(flag.name)) continue;
    return InvalidArgumentError(
        Format("--{} has no effect on these workloads and targets; remove it, "
               "or see {} in --help",
               flag.name, Quoted(flag.group)));
  }
  return Status::Ok();
}

}  // namespace strata::bench
