#include "extras/readable/schema.h"

#include <algorithm>

#include "base/check.h"
#include "base/numbers.h"

namespace strata::readable {
namespace {

// What it takes to name an object, its owners and its manager, and to hide what
// is hidden.
constexpr std::string_view kMinimalSchema = R"(Object
1 metadata optional shown meta.k8s.io/v1.ObjectMeta
meta.k8s.io/v1.ObjectMeta
1 name optional omitted string
3 namespace optional omitted string
5 uid optional omitted string
7 generation optional omitted int64
9 deletionTimestamp optional shown Time
10 deletionGracePeriodSeconds optional shown int64
11 labels map shown string
12 annotations map shown string
13 ownerReferences repeated shown meta.k8s.io/v1.OwnerReference
14 finalizers repeated shown string
17 managedFields repeated shown meta.k8s.io/v1.ManagedFieldsEntry
meta.k8s.io/v1.ManagedFieldsEntry
1 manager optional omitted string
2 operation optional omitted string
4 time optional shown Time
7 fieldsV1 optional shown FieldsV1
8 subresource optional omitted string
meta.k8s.io/v1.OwnerReference
1 kind optional shown string
3 name optional shown string
4 uid optional shown string
6 controller optional shown bool
)";

std::string_view TakeUpTo(char separator, std::string_view* text) {
  const std::string_view part = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(text->size(), part.size() + 1));
  return part;
}

FieldSchema ParseFieldSchema(std::string_view line) {
  FieldSchema field = {.name = TakeUpTo(' ', &line)};
  const std::string_view shape = TakeUpTo(' ', &line);
  if (shape == "repeated") field.shape = FieldSchema::Shape::kRepeated;
  if (shape == "map") field.shape = FieldSchema::Shape::kMap;
  if (shape == "inline") field.shape = FieldSchema::Shape::kInline;
  const std::string_view empty = TakeUpTo(' ', &line);
  if (empty == "omitted") field.empty = FieldSchema::Empty::kOmitted;
  if (empty == "null") field.empty = FieldSchema::Empty::kNull;
  field.type = line;
  return field;
}

}  // namespace

Schema::Schema(std::string_view text) {
  Add(kMinimalSchema);
  Add(text);
}

const Schema& Schema::BuiltIn() {
  // Never destroyed: a member's threads may still run when its host exits.
  static const Schema* const kSchema = new Schema(GeneratedSchema());
  return *kSchema;
}

const MessageSchema* Schema::Find(std::string_view name) const {
  const auto found = messages_.find(name);
  return found == messages_.end() ? nullptr : &found->second;
}

void Schema::Add(std::string_view text) {
  MessageSchema* message = nullptr;
  while (!text.empty()) {
    std::string_view line = TakeUpTo('\n', &text);
    const std::string_view first = TakeUpTo(' ', &line);
    if (const auto number = ParseInteger<uint32_t>(first)) {
      CHECK(message != nullptr);
      (*message)[*number] = ParseFieldSchema(line);
    } else {
      message = &messages_[first];
    }
  }
}

}  // namespace strata::readable
