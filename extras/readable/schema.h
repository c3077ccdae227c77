#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace strata::readable {

struct FieldSchema {
  enum class Shape { kOptional, kRepeated, kMap, kInline };
  // What JSON has for a field without content.
  enum class Empty {
    kShown,    // whatever is stored
    kOmitted,  // nothing, although a zero is stored
    kNull,     // null, although nothing is stored
  };

  std::string_view name = {};
  Shape shape = Shape::kOptional;
  Empty empty = Empty::kShown;
  std::string_view type = {};  // a message, a scalar, or a type such as Time
};
using MessageSchema = std::map<uint32_t, FieldSchema>;

// The descriptors of Kubernetes' protobuf messages. Immutable.
class Schema {
 public:
  // The message for a kind that has no descriptor.
  static constexpr std::string_view kAnyKind = "Object";

  // `text` outlives the schema. A line names a message, or one of its fields:
  //   apps/v1.DeploymentSpec
  //   7 paused optional omitted bool
  // Even with an empty text, a schema knows the main fields of the metadata.
  explicit Schema(std::string_view text);
  static const Schema& BuiltIn();  // of GeneratedSchema

  // Null if there is no such message.
  const MessageSchema* Find(std::string_view name) const;

 private:
  void Add(std::string_view text);

  std::map<std::string_view, MessageSchema> messages_;
};

// From tools/build/kubernetes_schema.py. Empty if the build had no definitions.
std::string_view GeneratedSchema();

}  // namespace strata::readable
