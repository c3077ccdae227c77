#pragma once

#include "base/status.h"
#include "server/options.h"

namespace strata::server {

// Fails if the options contradict what is in the data directory, so that a
// start would make a second copy of a cluster, or end its backup. Reads only
// local files, and changes nothing.
Status CheckDirectoryFits(const ServerOptions& options);

// Records that the member has no archive any more, if the options say so.
Status NoteArchiveGivenUp(const ServerOptions& options);

}  // namespace strata::server
