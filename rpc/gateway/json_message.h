#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

#include "base/status.h"
#include "rpc/gateway/json_value.h"

// Messages of the API as JSON, as etcd's gateway reads and writes them.
namespace strata::rpc {

// Selects the parsing rules and error messages.
struct JsonRules {
  // Go's protojson, which etcd uses since 3.6; otherwise encoding/json.
  bool protojson = false;
  std::string_view text = {};  // the whole input, for error positions
};

// Sets the fields that `value` names, by their .proto names or in camel case.
// Numbers may be quoted, bytes are base64, an enum is a name or a number, and
// null leaves a field unchanged. Unknown names are ignored. Anything else is
// InvalidArgument, with Go's error text.
Status ReadJson(const JsonRules& rules, const JsonValue& value,
                google::protobuf::Message* message);

// Returns one line, with .proto field names and quoted 64-bit numbers. Omits
// default values. Internal for a string that is not valid UTF-8.
StatusOr<std::string> WriteJson(const google::protobuf::Message& message);
// The same for a serialized message of `type`.
StatusOr<std::string> WriteJson(const google::protobuf::Descriptor& type,
                                std::string_view bytes);

}  // namespace strata::rpc
