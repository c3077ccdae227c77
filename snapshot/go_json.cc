#include "snapshot/go_json.h"

#include <map>
#include <string_view>
#include <utility>

namespace strata::snapshot {
namespace {

constexpr size_t kMaxJsonDepth = 10000;  // as in Go

// Destroying an empty container allocates nothing.
void Dismantle(OrderedJson* json) {
  if (json->is_structured()) {
    for (OrderedJson& child : *json) Dismantle(&child);
    json->clear();
  }
  *json = nullptr;
}

// Receives the parser's events. It never copies or destroys a full container.
class JsonBuilder {
 public:
  JsonBuilder(OrderedJson* root, bool skip_arrays)
      : slot_(root), skip_arrays_(skip_arrays) {}

  bool null() { return Add(nullptr); }
  bool boolean(bool value) { return Add(value); }
  bool number_integer(int64_t value) { return Add(value); }
  bool number_unsigned(uint64_t value) { return Add(value); }
  bool number_float(double value, const std::string&) { return Add(value); }
  bool string(std::string& value) { return Add(std::move(value)); }
  bool binary(OrderedJson::binary_t&) { return false; }
  bool parse_error(size_t, const std::string&, const std::exception&) {
    return false;
  }
  bool start_object(size_t) { return Begin(OrderedJson::value_t::object); }
  bool start_array(size_t) { return Begin(OrderedJson::value_t::array); }
  bool end_object() { return End(); }
  bool end_array() { return End(); }
  bool key(std::string& name) {
    if (skipped_ > 0) return true;
    auto& fields = open_.back().json->get_ref<OrderedJson::object_t&>();
    if (fields.size() == fields.capacity()) {
      // The vector would copy the values, because the keys are constant.
      OrderedJson::object_t larger;
      larger.reserve(2 * fields.size() + 8);
      for (const auto& field : fields)
        larger.emplace_back(field.first, nullptr);
      auto to = larger.begin();
      for (auto& field : fields) (to++)->second.swap(field.second);
      fields.swap(larger);
    }
    const auto [at, is_new] =
        open_.back().positions.try_emplace(name, std::ssize(fields));
    if (is_new) fields.emplace_back(name, nullptr);
    slot_ = &(fields.begin() + at->second)->second;
    Dismantle(slot_);  // a name may be repeated
    return true;
  }

 private:
  struct Container {
    OrderedJson* json;
    // Of an object's fields. The object itself would search them linearly.
    std::map<std::string, ptrdiff_t> positions = {};
  };

  bool Add(OrderedJson value) {
    if (skipped_ > 0) return true;
    if (!open_.empty() && open_.back().json->is_array())
      slot_ = &open_.back().json->emplace_back();
    slot_->swap(value);
    return true;
  }
  bool Begin(OrderedJson::value_t type) {
    if (skipped_ > 0 || (skip_arrays_ && type == OrderedJson::value_t::array)) {
      ++skipped_;
      return true;
    }
    Add(OrderedJson(type));
    open_.push_back({slot_});
    return open_.size() <= kMaxJsonDepth;
  }
  bool End() {
    if (skipped_ > 0) {
      --skipped_;
    } else {
      open_.pop_back();
    }
    return true;
  }

  OrderedJson* slot_;  // for the next value, unless an array is open
  const bool skip_arrays_;
  std::vector<Container> open_;
  size_t skipped_ = 0;  // open containers, from a skipped array on
};

}  // namespace

// Delegates, so that the destructor also runs after an exception.
ParsedJson::ParsedJson(std::string_view text, bool skip_arrays) : ParsedJson() {
  JsonBuilder builder(&root_, skip_arrays);
  if (!OrderedJson::sax_parse(text, &builder)) Dismantle(&root_);
}

ParsedJson::~ParsedJson() { Dismantle(&root_); }

const OrderedJson* FindField(const OrderedJson& json, const char* name) {
  if (!json.is_object()) return nullptr;
  const auto found = json.find(name);
  return found == json.end() || found->is_null() ? nullptr : &*found;
}

bool ReadString(const OrderedJson* field, std::string* out) {
  if (field == nullptr) return true;
  if (!field->is_string()) return false;
  *out = field->get_ref<const std::string&>();
  return true;
}

bool ReadStrings(const OrderedJson* field, std::vector<std::string>* out) {
  if (field == nullptr) return true;
  if (!field->is_array()) return false;
  out->clear();
  for (const OrderedJson& element : *field) {
    if (!element.is_string()) return false;
    out->push_back(element.get_ref<const std::string&>());
  }
  return true;
}

}  // namespace strata::snapshot
