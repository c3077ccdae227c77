#pragma once

#include <initializer_list>
#include <set>
#include <string>

#include "base/cli/flags.h"
#include "base/status.h"

namespace strata::bench {

// Finds the flags that have no effect on a run. The code that acts on a flag
// says so here, and every other flag on the command line is refused. So a new
// flag or workload can be too strict, but cannot mislead. Used by one thread.
class FlagUse {
 public:
  // `flags` must outlive this.
  explicit FlagUse(const line::Flags* flags) : flags_(flags) {}

  bool Given(const std::string& name) const { return flags_->Given(name); }

  void Use(std::initializer_list<std::string> names);
  // All flags under this heading of the help.
  void UseGroup(const std::string& group);

  // Returns InvalidArgument, naming the first flag that is given and not used.
  Status RefuseUnused() const;

 private:
  const line::Flags* const flags_;
  std::set<std::string> used_;
};

}  // namespace strata::bench
