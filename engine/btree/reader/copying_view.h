#ifndef STRATA_ENGINE_BTREE_READER_COPYING_VIEW_H_
#define STRATA_ENGINE_BTREE_READER_COPYING_VIEW_H_

#include <memory>

#include "engine/backend.h"
#include "engine/btree/state.h"

namespace strata::engine::btree {

// A view of a state whose pages another program may overwrite at any moment. It
// returns only copies, and verifies the pages after it has copied from them.
// The caller of GetUnverified checks the copy. See View::Fork.
std::shared_ptr<const View> NewCopyingView(State* state);

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_READER_COPYING_VIEW_H_
