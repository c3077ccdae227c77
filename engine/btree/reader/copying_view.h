#pragma once

#include <memory>

#include "engine/backend.h"
#include "engine/btree/state.h"

namespace strata::engine::btree {

// A view of a state whose pages another program may overwrite at any moment. It
// returns only copies, and verifies the pages after it has copied from them.
// The caller of GetUnverified checks the copy. See View::Fork.
std::shared_ptr<const View> NewCopyingView(State* state);

}  // namespace strata::engine::btree
