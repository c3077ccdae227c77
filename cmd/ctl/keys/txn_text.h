#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/cli/outcome.h"
#include "base/status.h"
#include "node/proto/rpc.pb.h"

// Parses the input lines of txn and `watch -i`:
//
//   mod("key") > "0"
//   val("key") = "value"
//
//   put key "a value"
//   get --prefix 'the '
namespace strata::ctl {

// The words of a line. "..." has the escapes of Go's strings, '...' has none.
StatusOr<std::vector<std::string>> SplitWords(std::string_view line);

// Consumes a Go string literal from `text`: "a\tb" or `a b`.
StatusOr<std::string> TakeQuoted(std::string_view* text);

StatusOr<etcdserverpb::Compare> ParseCompare(const std::string& line);
line::Outcome ParseOperation(const std::string& line,
                             etcdserverpb::RequestOp* op);

}  // namespace strata::ctl
