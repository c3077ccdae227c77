#pragma once

#include <vector>

#include "rpc/http/handler.h"

namespace strata::console {

// The files of extras/console/page, compiled into the program: /console is
// index.html, the others are below it. Their content security policy forbids
// external resources, other scripts, and converting text to HTML.
std::vector<rpc::HttpRoute> PageRoutes();

}  // namespace strata::console
