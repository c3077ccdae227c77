#pragma once

#include <memory>

#include "extras/archive/writer/backlog.h"
#include "extras/archive/writer/source.h"
#include "node/common/options.h"
#include "node/node.h"

namespace strata::archive {

// `node` was opened with `options`, and with `backlog` as its observer. Both
// must outlive the source's use.
std::unique_ptr<Source> NewNodeSource(node::Node* node,
                                      const node::NodeOptions& options,
                                      const Backlog* backlog);

}  // namespace strata::archive
