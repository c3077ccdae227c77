#include "extras/readable/splice.h"

#include <map>
#include <vector>

#include "extras/readable/protobuf.h"

namespace strata::readable {
namespace {

constexpr uint32_t kEnvelopeObjectField = 2;

using Occurrences = std::vector<wire::Field>;

// One field of an original.
struct OriginalField {
  std::span<const wire::Field> stored;
  const Tree* value = nullptr;
};

std::map<uint32_t, Occurrences> FieldsByNumber(std::string_view message) {
  std::map<uint32_t, Occurrences> fields;
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);)
    fields[field.number].push_back(field);
  return fields;
}

void CopyFields(std::span<const wire::Field> fields, std::string* out) {
  for (const wire::Field& field : fields) {
    if (field.type == wire::Type::kBytes) {
      wire::AppendBytes(out, field.number, field.bytes);
    } else if (field.type == wire::Type::kVarint) {
      wire::AppendUint(out, field.number, field.varint);
    } else {
      wire::AppendTag(out, field.number, field.type);
      AppendLittle64(out, field.varint);
      if (field.type == wire::Type::kFixed32) out->resize(out->size() - 4);
    }
  }
}

void SpliceList(const Tree& list, std::span<const OriginalField> originals,
                std::string* out) {
  std::map<Tree, wire::Field> items;
  for (const auto& [stored, value] : originals) {
    if (!value->is_array() || value->size() != stored.size()) continue;
    for (size_t i = 0; i < stored.size(); ++i)
      items.emplace((*value)[i], stored[i]);
  }
  for (const Tree& item : list) {
    if (const auto found = items.find(item); found != items.end())
      CopyFields({&found->second, 1}, out);
  }
}

void SpliceMap(uint32_t number, const Tree& map,
               std::span<const OriginalField> originals, std::string* out) {
  std::map<std::string_view, std::string_view> entries;
  for (const auto& [stored, value] : originals) {
    for (const wire::Field& entry : stored) {
      const std::string_view name = FieldOf(entry.bytes, 1).bytes;
      if (MemberOf(*value, name) == MemberOf(map, name))
        entries[name] = entry.bytes;
    }
  }
  for (const auto& member : map.items()) {
    std::string entry(entries[member.key()]);
    if (entry.empty()) {
      wire::AppendBytes(&entry, 1, member.key());
      wire::AppendBytes(&entry, 2, TextOf(map, member.key()));
    }
    wire::AppendBytes(out, number, entry);
  }
}

std::string SpliceMessage(const MessageSchema& message, const Tree& wanted,
                          std::span<const Original> originals);

void SpliceField(uint32_t number, const FieldSchema& field, const Tree& wanted,
                 std::span<const OriginalField> originals, std::string* out) {
  for (const auto& [stored, value] : originals) {
    if (*value == wanted) return CopyFields(stored, out);
  }
  if (wanted.is_number_integer())
    return wire::AppendInt(out, number, wanted.get<int64_t>());
  if (wanted.is_array()) return SpliceList(wanted, originals, out);
  if (!wanted.is_object()) return;
  if (field.shape == FieldSchema::Shape::kMap)
    return SpliceMap(number, wanted, originals, out);
  const MessageSchema* const message = Schema::BuiltIn().Find(field.type);
  if (message == nullptr) return;
  std::vector<Original> inner;
  for (const auto& [stored, value] : originals) {
    if (!stored.empty()) inner.push_back({stored.back().bytes, value});
  }
  wire::AppendBytes(out, number, SpliceMessage(*message, wanted, inner));
}

// An inlined field has no member of its own, so the first original's is taken.
std::string SpliceMessage(const MessageSchema& message, const Tree& wanted,
                          std::span<const Original> originals) {
  std::vector<std::map<uint32_t, Occurrences>> stored;
  MessageSchema fields = message;
  for (const Original& original : originals) {
    for (const auto& each : stored.emplace_back(FieldsByNumber(original.bytes)))
      fields.try_emplace(each.first);
  }
  std::string out;
  for (const auto& [number, field] : fields) {
    const std::string name =
        field.name.empty() ? std::to_string(number) : std::string(field.name);
    std::vector<OriginalField> choices(originals.size());
    for (size_t i = 0; i < originals.size(); ++i)
      choices[i] = {stored[i][number], &MemberOf(*originals[i].tree, name)};
    SpliceField(number, field, MemberOf(wanted, name), choices, &out);
  }
  return out;
}

}  // namespace

std::string SpliceEnvelope(const Tree& object,
                           std::span<const Original> originals) {
  std::vector<Original> objects;
  for (const auto& [bytes, tree] : originals)
    objects.push_back({FieldOf(bytes, kEnvelopeObjectField).bytes, tree});
  const std::string_view envelope = originals.front().bytes;
  const std::string spliced =
      SpliceMessage(MessageOf(envelope, Schema::BuiltIn()), object, objects);
  std::string out;
  for (auto& [number, fields] : FieldsByNumber(envelope)) {
    if (number == kEnvelopeObjectField) fields.back().bytes = spliced;
    CopyFields(fields, &out);
  }
  return out;
}

}  // namespace strata::readable
