#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "snapshot/go_json.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

// Converts structs to and from JSON objects. A struct lists its fields once, in
// a function that takes either a FieldWriter or a FieldReader.
namespace strata::node::rejoin {

class FieldWriter {
 public:
  FieldWriter() { json_.Begin('{'); }

  template <typename T>
  void operator()(const char* name, const T* value) {
    json_.Name(name);
    Add(*value);
  }
  // Call it once, after the last field.
  std::string Text() {
    json_.End('}');
    return json_.Take();
  }

 private:
  void Add(bool value) { json_.Add(value); }
  void Add(uint64_t value) { json_.Add(value); }
  void Add(const std::string& value) { json_.Add(value); }
  void Add(MemberId id) { json_.Add(id.value()); }
  void Add(ClusterId id) { json_.Add(id.value()); }
  void Add(const std::optional<Level>& level) {
    json_.Add(level ? level->ToString() : "");
  }
  void Add(const snapshot::MemberRecord& member) {
    json_.Add(snapshot::EncodeMemberJson(member));
  }
  template <typename T>
  void Add(const std::vector<T>& values) {
    json_.Begin('[');
    for (const T& value : values) Add(value);
    json_.End(']');
  }
  template <typename T>
  void Add(const std::optional<T>& value) {
    Add(value ? value->ToNumbers() : std::vector<uint64_t>());
  }

  JsonWriter json_ = snapshot::MemberJsonWriter();
};

// A missing field keeps its value.
class FieldReader {
 public:
  explicit FieldReader(const std::string& text)
      : json_(text), ok_((*json_).is_object()) {}

  template <typename T>
  void operator()(const char* name, T* value) {
    const Json* const field = snapshot::FindField(*json_, name);
    if (field != nullptr && !Read(*field, value)) ok_ = false;
  }
  bool Has(const char* name) const {
    return snapshot::FindField(*json_, name) != nullptr;
  }
  bool ok() const { return ok_; }

 private:
  using Json = snapshot::OrderedJson;

  static bool Read(const Json& json, bool* value) {
    if (json.is_boolean()) *value = json.get<bool>();
    return json.is_boolean();
  }
  static bool Read(const Json& json, uint64_t* value) {
    if (json.is_number_unsigned()) *value = json.get<uint64_t>();
    return json.is_number_unsigned();
  }
  static bool Read(const Json& json, std::string* value) {
    return snapshot::ReadString(&json, value);
  }
  template <typename Id>
  static bool ReadId(const Json& json, Id* id) {
    if (json.is_number_unsigned()) *id = Id(json.get<uint64_t>());
    return json.is_number_unsigned();
  }
  static bool Read(const Json& json, MemberId* id) { return ReadId(json, id); }
  static bool Read(const Json& json, ClusterId* id) { return ReadId(json, id); }
  static bool Read(const Json& json, std::optional<Level>* level) {
    std::string text;
    if (!Read(json, &text)) return false;
    const StatusOr<Level> parsed = Level::Parse(text);
    if (parsed.ok()) *level = *parsed;
    return parsed.ok() || text.empty();
  }
  static bool Read(const Json& json, snapshot::MemberRecord* member) {
    std::string text;
    if (!Read(json, &text)) return false;
    auto decoded = snapshot::DecodeMemberJson(text);
    if (!decoded.ok()) return false;
    *member = *std::move(decoded);
    return true;
  }
  template <typename T>
  static bool Read(const Json& json, std::vector<T>* values) {
    if (!json.is_array()) return false;
    for (const Json& item : json) {
      if (!Read(item, &values->emplace_back())) return false;
    }
    return true;
  }
  template <typename T>
  static bool Read(const Json& json, std::optional<T>* value) {
    std::vector<uint64_t> numbers;
    if (!Read(json, &numbers)) return false;
    *value = T::FromNumbers(numbers);
    return true;
  }

  const snapshot::ParsedJson json_;
  bool ok_;
};

// The fields of an Admission, which the protocol and the record share.
template <typename Visitor, typename T>
void AdmissionFields(Visitor& field, T* admission) {
  field("cluster", &admission->cluster.id);
  field("self", &admission->cluster.self);
  field("members", &admission->cluster.members);
  field("level", &admission->level);
}

}  // namespace strata::node::rejoin
