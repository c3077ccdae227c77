#include "extras/readable/protobuf.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/base64.h"
#include "base/json/json.h"
#include "base/text.h"
#include "base/utf8.h"
#include "base/wire.h"

namespace strata::readable {
namespace {

bool IsMessage(std::string_view bytes) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) continue;
  return reader.ok();
}

// A message's first tag is most often the byte of a newline.
bool LooksLikeText(std::string_view bytes) {
  const auto is_control = [](unsigned char c) {
    return c < ' ' && c != '\n' && c != '\t';
  };
  return std::ranges::none_of(bytes, is_control) && IsUtf8(bytes) &&
         !(bytes.starts_with('\n') && IsMessage(bytes));
}

Tree DecodeTime(std::string_view message, bool with_micros) {
  if (message.empty()) return nullptr;
  const auto seconds = static_cast<int64_t>(FieldOf(message, 1).varint);
  std::string text = UtcText(seconds, "%FT%T");
  if (text.empty()) return seconds;
  if (with_micros) {
    const uint64_t micros = FieldOf(message, 2).varint / 1000 % 1'000'000;
    text.append(".").append(std::to_string(1'000'000 + micros), 1);
  }
  return text.append("Z");
}

// The types whose JSON is not an object of their fields.
Tree DecodeSpecial(std::string_view type, std::string_view bytes) {
  if (type == "string") return bytes;
  if (type == "Time" || type == "MicroTime")
    return DecodeTime(bytes, type == "MicroTime");
  if (type == "Quantity") return FieldOf(bytes, 1).bytes;
  if (type == "IntOrString") {
    if (FieldOf(bytes, 1).varint != 0) return FieldOf(bytes, 3).bytes;
    return static_cast<int32_t>(FieldOf(bytes, 2).varint);
  }
  if (type == "ExtraValue") {
    Tree items = Tree::array();
    wire::Reader reader(bytes);
    for (wire::Field item; reader.Next(&item);) items.push_back(item.bytes);
    return items;
  }
  if (type == "RawExtension" || type == "FieldsV1") {
    bytes = FieldOf(bytes, 1).bytes;
    if (bytes.empty()) return nullptr;
    Tree json = JsonFromText(bytes);
    if (!json.is_discarded()) return json;
  }
  return EncodeBase64(bytes);
}

wire::Type WireTypeOf(const FieldSchema& field) {
  const bool is_number =
      field.type == "bool" || field.type == "int32" || field.type == "int64";
  return is_number && field.shape != FieldSchema::Shape::kMap
             ? wire::Type::kVarint
             : wire::Type::kBytes;
}

class MessageDecoder {
 public:
  explicit MessageDecoder(const Schema& schema) : schema_(schema) {}

  bool ok() const { return ok_ && nodes_ <= kMaxTreeNodes; }

  Tree Decode(const MessageSchema& message, std::string_view bytes,
              size_t depth) {
    Tree object = Tree::object();
    if (depth > kMaxTreeDepth) ok_ = false;
    for (const auto& [number, field] : message) {
      if (field.empty == FieldSchema::Empty::kNull)
        object[std::string(field.name)] = nullptr;
    }
    nodes_ += object.size();
    wire::Reader reader(bytes);
    for (wire::Field stored; ok() && reader.Next(&stored); ++nodes_) {
      const auto known = message.find(stored.number);
      if (known != message.end() && WireTypeOf(known->second) == stored.type) {
        AddKnown(known->second, stored, depth + 1, &object);
      } else {
        AddUnknown(stored, depth + 1, &object);
      }
    }
    if (!reader.ok()) ok_ = false;
    return object;
  }

 private:
  Tree Value(std::string_view type, const wire::Field& stored, size_t depth) {
    if (type == "bool") return stored.varint != 0;
    if (stored.type != wire::Type::kBytes)
      return static_cast<int64_t>(stored.varint);
    const MessageSchema* const message = schema_.Find(type);
    return message ? Decode(*message, stored.bytes, depth)
                   : DecodeSpecial(type, stored.bytes);
  }

  void AddKnown(const FieldSchema& field, const wire::Field& stored,
                size_t depth, Tree* object) {
    if (field.empty == FieldSchema::Empty::kOmitted && stored.varint == 0 &&
        stored.bytes.empty())
      return;
    const std::string name(field.name);
    if (field.shape == FieldSchema::Shape::kMap) {
      if (!IsMessage(stored.bytes)) ok_ = false;
      (*object)[name][std::string(FieldOf(stored.bytes, 1).bytes)] =
          Value(field.type, FieldOf(stored.bytes, 2), depth);
      return;
    }
    Tree value = Value(field.type, stored, depth);
    if (field.shape == FieldSchema::Shape::kRepeated) {
      (*object)[name].push_back(std::move(value));
    } else if (field.shape == FieldSchema::Shape::kOptional) {
      (*object)[name] = std::move(value);
    } else {
      // The numbers of an inlined message may collide with its parent's.
      const std::string path = std::to_string(stored.number).append(".");
      for (const auto& member : value.items()) {
        const bool numbered = member.key()[0] <= '9';
        (*object)[numbered ? path + member.key() : member.key()] =
            std::move(member.value());
      }
    }
  }

  Tree Guess(const wire::Field& stored, size_t depth) {
    if (stored.type != wire::Type::kBytes)
      return static_cast<int64_t>(stored.varint);
    if (LooksLikeText(stored.bytes)) return stored.bytes;
    if (IsMessage(stored.bytes)) return Decode({}, stored.bytes, depth);
    return EncodeBase64(stored.bytes);
  }

  // A number that occurs again becomes a list.
  void AddUnknown(const wire::Field& stored, size_t depth, Tree* object) {
    Tree& member = (*object)[std::to_string(stored.number)];
    if (member.is_null()) {
      member = Guess(stored, depth);
      return;
    }
    if (!member.is_array()) {
      Tree first = std::exchange(member, Tree::array());
      member.push_back(std::move(first));
    }
    member.push_back(Guess(stored, depth));
  }

  const Schema& schema_;
  bool ok_ = true;
  size_t nodes_ = 0;
};

}  // namespace

wire::Field FieldOf(std::string_view message, uint32_t number) {
  wire::Field found = {.type = wire::Type::kBytes};
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) found = field;
  }
  return found;
}

const MessageSchema& MessageOf(std::string_view envelope,
                               const Schema& schema) {
  const std::string_view type = FieldOf(envelope, 1).bytes;
  const MessageSchema* const message =
      schema.Find(std::string(FieldOf(type, 1).bytes)
                      .append(".")
                      .append(FieldOf(type, 2).bytes));
  return message != nullptr ? *message : *schema.Find(Schema::kAnyKind);
}

std::optional<Tree> DecodeEnvelope(std::string_view envelope,
                                   const Schema& schema) {
  if (!IsMessage(envelope)) return std::nullopt;
  const std::string_view type = FieldOf(envelope, 1).bytes;
  MessageDecoder decoder(schema);
  Tree object = decoder.Decode(MessageOf(envelope, schema),
                               FieldOf(envelope, 2).bytes, 0);
  if (!decoder.ok()) return std::nullopt;
  object["apiVersion"] = FieldOf(type, 1).bytes;
  object["kind"] = FieldOf(type, 2).bytes;
  return std::make_optional(std::move(object));
}

}  // namespace strata::readable
