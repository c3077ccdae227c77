#pragma once

#include <string>

#include "base/env.h"
#include "base/status.h"

namespace strata::node {

// For an open that would create an empty store. Fails if `directory` has no
// folder `member`, and one of its folders holds a store, because the path is
// then probably one level off. Changes nothing.
Status CheckNotAboveStore(Env* env, const std::string& directory);

}  // namespace strata::node
