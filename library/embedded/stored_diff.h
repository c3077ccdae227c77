#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "library/embedded/call_gate.h"
#include "library/embedded/views.h"
#include "strata/diff.h"

namespace strata::embed {

// Db::Diff on a store. The iterator keeps `reader` in `pins`, as a view does.
// `check`, unless null, runs after each read and may fail it.
// REQUIRES: a Call
DiffIterator NewStoredDiff(ViewPins* pins,
                           std::shared_ptr<engine::PinnedReader> reader,
                           const DiffOptions& options,
                           std::function<Status()> check);

}  // namespace strata::embed
