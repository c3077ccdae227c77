#include "tests/correctness/faults/workload.h"

#include <algorithm>

#include "base/testing/file_faults.h"

namespace strata::faults {
namespace {

constexpr uint64_t kKeys = 200;
constexpr size_t kValueBytesMax = 6000;

}  // namespace

Workload::Write Workload::NextWrite() {
  // Few keys take the padded values, so that a compaction discards most.
  std::string key = "key" + std::to_string(random_.Below(padding_ ? 4 : kKeys));
  const auto known = allowed_.find(key);
  if (known != allowed_.end() && known->second.back() && random_.OneIn(4)) {
    return {std::move(key), std::nullopt};
  }
  return {std::move(key), NextValue()};
}

std::string Workload::NextValue() {
  return std::to_string(++values_) + ":" +
         MisleadingValue(copied_, kValueBytesMax, &random_) +
         std::string(padding_, '.');
}

void Workload::Attempt(const std::string& name, Value value) {
  std::vector<Value>& values = allowed_[name];
  if (values.empty()) values.emplace_back();
  values.push_back(std::move(value));
}

void Workload::Acknowledge() {
  for (auto& [name, values] : allowed_) {
    values.erase(values.begin(), values.end() - 1);
  }
}

bool Workload::Allows(const std::string& name, const Value& value) const {
  const auto known = allowed_.find(name);
  if (known == allowed_.end()) return !value.has_value();
  return std::ranges::contains(known->second, value);
}

}  // namespace strata::faults
