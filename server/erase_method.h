#pragma once

#include "extras/archive/writer/service.h"
#include "node/node.h"
#include "rpc/api/unary.h"
#include "strata/archive_options.h"
#include "strata/audit_options.h"

namespace strata::server {

// The method of rpc/api/erase_call.h. `node` and `archiver`, which may be null,
// must outlive its calls.
rpc::UnaryMethod EraseMethod(node::Node* node, archive::Service* archiver,
                             const ArchiveOptions& archive,
                             const AuditOptions& audit);

}  // namespace strata::server
