#pragma once

#include <functional>
#include <string>
#include <vector>

#include "rpc/api/unary.h"

namespace strata::server {

// Makes Maintenance.Status, if it is among `methods`, add the result of `text`
// to the errors of its response. An empty text adds nothing. `text` is called
// on any thread.
void AddStatusError(const std::function<std::string()>& text,
                    std::vector<rpc::UnaryMethod>* methods);

}  // namespace strata::server
