#pragma once

#include <functional>
#include <string>

#include "base/status.h"

namespace strata::node::rejoin {

// A member's action once it knows that all listed members are empty.
struct Founding {
  enum class Action {
    kFound,     // founds an empty cluster
    kWait,      // polls the peers, and then checks again
    kRestored,  // its directory now holds a cluster of one
  };

  Action action = Action::kFound;
  std::string reason = {};  // for kWait; empty: nothing to log
};

// What a member is set to restore if its cluster has no data.
enum class Restore {
  kNothing,
  kOwnArchive,  // unless that is empty too
  kNamedBackup,
};

// Calls its argument once, on any thread. An error ends the start.
using FoundingCheck =
    std::function<void(std::function<void(StatusOr<Founding>)>)>;

}  // namespace strata::node::rejoin
