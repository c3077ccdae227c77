#ifndef STRATA_ARCHIVE_WRITER_NODE_SOURCE_H_
#define STRATA_ARCHIVE_WRITER_NODE_SOURCE_H_

#include <memory>

#include "archive/writer/backlog.h"
#include "archive/writer/source.h"
#include "server/node/node.h"
#include "server/options.h"

namespace strata::archive {

// `node` was opened with `options`, and with `backlog` as its observer. Both
// must outlive the source's use.
std::unique_ptr<Source> NewNodeSource(server::Node* node,
                                      const server::NodeOptions& options,
                                      const Backlog* backlog);

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_WRITER_NODE_SOURCE_H_
