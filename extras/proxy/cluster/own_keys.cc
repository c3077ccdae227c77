#include "extras/proxy/cluster/own_keys.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "base/wire.h"

namespace strata::proxy {
namespace {

// Calls edit(flags, &bytes) for each string field, also in nested messages,
// until one call returns false. The flags of an unknown field are 0.
template <typename Edit>
bool EditStrings(wire::Schema schema, std::string* message, const Edit& edit) {
  std::string edited;
  wire::Reader reader(*message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.type == wire::Type::kVarint)
      wire::AppendUint(&edited, field.number, field.varint);
    if (field.type != wire::Type::kBytes) continue;
    const auto found =
        std::ranges::find(schema, field.number, &wire::FieldInfo::number);
    const wire::FieldInfo info =
        found == schema.end() ? wire::FieldInfo() : *found;
    std::string bytes(field.bytes);
    const bool accepted = info.message != nullptr
                              ? EditStrings(info.message(), &bytes, edit)
                              : edit(info.flags, &bytes);
    if (!accepted) return false;
    wire::AppendBytes(&edited, field.number, bytes);
  }
  *message = std::move(edited);
  return reader.ok();
}

constexpr wire::Flags kKeyOrEnd = wire::kKey | wire::kRangeEnd;

}  // namespace

bool AddPrefixToFields(const std::string& prefix, wire::Schema schema,
                       std::string* request) {
  const auto add = [&prefix](wire::Flags flags, std::string* bytes) {
    if ((flags & kKeyOrEnd) == 0) return (flags & wire::kNoKey) != 0;
    if ((flags & wire::kRangeEnd) != 0 && *bytes == std::string_view("\0", 1)) {
      *bytes = PrefixEnd(prefix);
    } else if (!bytes->empty()) {
      bytes->insert(0, prefix);
    }
    return true;
  };
  return EditStrings(schema, request, add);
}

bool RemovePrefixFromFields(const std::string& prefix, wire::Schema schema,
                            std::string* response) {
  // A key that lacks the prefix becomes empty. So a range that ends at the end
  // of the proxy's namespace becomes unbounded, and a rule for a shorter
  // prefix, which covers the whole namespace, becomes the rule for all keys.
  const auto remove = [&prefix](wire::Flags flags, std::string* bytes) {
    if ((flags & kKeyOrEnd) == 0) return true;
    bytes->erase(0, bytes->starts_with(prefix) ? prefix.size() : bytes->size());
    return true;
  };
  return EditStrings(schema, response, remove);
}

}  // namespace strata::proxy
