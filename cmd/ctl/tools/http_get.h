#pragma once

#include <string>

#include "base/status.h"
#include "strata/client_options.h"

namespace strata::ctl {

// The body that a member serves at a path such as "/metrics". Uses the TLS
// options and the connect timeout of `client`. Blocks.
StatusOr<std::string> HttpGet(const ClientOptions& client,
                              const std::string& endpoint,
                              const std::string& path);

// The sum of all values of a metric in Prometheus' text; 0 if there is none.
double SumOfMetric(const std::string& text, const std::string& name);

}  // namespace strata::ctl
