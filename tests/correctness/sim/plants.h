#pragma once

#include <string_view>
#include <vector>

#include "tests/correctness/plants/planted.h"

namespace strata::sim {

// The injected bugs of raft, the log and the server that the simulator must
// find.
std::vector<planted::Mistake> Plants();
// The name of the first bug with `text` in its name or description, or "".
std::string_view FindPlant(std::string_view text);

}  // namespace strata::sim
