#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/json/writer.h"
#include "base/status.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/output/table.h"
#include "node/limits/tenants/limit.h"

// What `usage` and `limit` share.
namespace strata::ctl {

// Calls a method of node/limits/tenants/usage.h, and explains it if it is
// missing.
StatusOr<std::string> CallTenants(Context& context, std::string_view method,
                                  std::string request,
                                  const client::CallSettings& settings);

// Whether --write-out asks for JSON. Fails for a format that `usage` and
// `limit` lack.
StatusOr<bool> IsJsonFormat(const Context& context);

// A prefix or caller as text that is safe in a terminal, and unambiguous.
std::string TenantName(std::string_view name);

// Prints aligned columns, or with --write-out=table a box. Nothing if there are
// no rows.
void PrintColumns(const Context& context, const Row& headers,
                  const std::vector<Row>& rows);

// "1.0 MB, 100 keys (report only)"
std::string LimitText(const node::PrefixLimit& limit);
std::string LimitText(const node::CallerLimits& limit);
// Adds an object.
void AddLimitJson(const node::PrefixLimit& limit, JsonWriter* json);
void AddLimitJson(const node::CallerLimits& limit, JsonWriter* json);

}  // namespace strata::ctl
