#include "base/json/fields.h"

#include <nlohmann/json.hpp>
#include <utility>

namespace strata {

// The library's parser calls it. If a name is repeated, the last value counts.
class JsonFields::Reader {
 public:
  explicit Reader(JsonFields* json) : json_(json) {}

  bool key(std::string& name) {
    if (depth_ == 1) value_ = &(json_->fields_[name] = Value());
    return true;
  }
  bool string(std::string& value) { return Set(std::move(value)); }
  bool number_unsigned(uint64_t value) { return Set(value); }
  bool boolean(bool value) { return Set(value); }
  bool null() { return Set({}); }
  bool number_integer(int64_t) { return Set({}); }
  bool number_float(double, const std::string&) { return Set({}); }
  bool binary(nlohmann::json::binary_t&) { return false; }
  bool start_object(size_t) { return Nest(1); }
  bool start_array(size_t) { return depth_ > 0 && Nest(1); }
  bool end_object() { return Nest(-1); }
  bool end_array() { return Nest(-1); }
  bool parse_error(size_t, const std::string&, const std::exception&) {
    return false;
  }

 private:
  bool Set(Value value) {
    if (depth_ == 1) *value_ = std::move(value);
    return true;
  }
  bool Nest(int64_t levels) {
    depth_ += levels;
    return true;
  }

  JsonFields* const json_;
  Value* value_ = nullptr;  // of the last name at the depth 1
  int64_t depth_ = 0;
};

JsonFields::JsonFields(std::string_view text) {
  Reader reader(this);
  if (!nlohmann::json::sax_parse(text, &reader)) fields_.clear();
}

template <typename Type>
std::optional<Type> JsonFields::Find(std::string_view name) const {
  const auto found = fields_.find(name);
  if (found == fields_.end()) return std::nullopt;
  const Type* const value = std::get_if<Type>(&found->second);
  return value == nullptr ? std::nullopt : std::optional(*value);
}

std::optional<std::string> JsonFields::String(std::string_view name) const {
  return Find<std::string>(name);
}

std::optional<uint64_t> JsonFields::Unsigned(std::string_view name) const {
  return Find<uint64_t>(name);
}

std::optional<bool> JsonFields::Bool(std::string_view name) const {
  return Find<bool>(name);
}

}  // namespace strata
