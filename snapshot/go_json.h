#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/writer.h"

// Helpers for compatibility with Go's JSON, as etcd uses it. They never throw.
namespace strata::snapshot {

// Keeps the fields in the order of the text.
using OrderedJson = nlohmann::ordered_json;

// A parsed document; null if the text is not JSON. The library's own values
// allocate in their destructors, which would abort a program that is out of
// memory. This does not.
class ParsedJson {
 public:
  explicit ParsedJson(std::string_view text, bool skip_arrays = false);
  ~ParsedJson();
  ParsedJson(const ParsedJson&) = delete;
  ParsedJson& operator=(const ParsedJson&) = delete;

  const OrderedJson& operator*() const { return root_; }

 private:
  ParsedJson() = default;
  OrderedJson root_;
};

// The writer of the JSON that members store and send to each other.
inline JsonWriter MemberJsonWriter() {
  return JsonWriter(JsonWriter::Escape::kAsGo, JsonWriter::Invalid::kReplaced);
}

// Returns the field `name`; null if it is missing or null, or if `json` is not
// an object.
const OrderedJson* FindField(const OrderedJson& json, const char* name);

// A missing field leaves *out unchanged. Return false if it has the wrong type.
bool ReadString(const OrderedJson* field, std::string* out);
bool ReadStrings(const OrderedJson* field, std::vector<std::string>* out);

}  // namespace strata::snapshot
