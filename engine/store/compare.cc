#include "engine/store/compare.h"

#include <compare>

namespace strata::engine {
namespace {

std::strong_ordering Order(const Compare& compare, const KeyValue& kv) {
  if (compare.target == CompareTarget::kValue)
    return kv.value <=> compare.value;
  if (static_cast<unsigned>(compare.target) >
      static_cast<unsigned>(CompareTarget::kLease)) {
    return std::strong_ordering::equal;
  }
  return ComparedNumber(compare.target, kv) <=> compare.number;
}

}  // namespace

int64_t ComparedNumber(CompareTarget target, const KeyValue& kv) {
  switch (target) {
    case CompareTarget::kVersion:
      return kv.version;
    case CompareTarget::kCreate:
      return kv.create_revision.value();
    case CompareTarget::kMod:
      return kv.mod_revision.value();
    case CompareTarget::kLease:
      return kv.lease.value();
    case CompareTarget::kValue:
      break;
  }
  return 0;
}

bool HoldsForNoKey(const Compare& compare) {
  return compare.target != CompareTarget::kValue &&
         HoldsFor(compare, KeyValue());
}

bool HoldsFor(const Compare& compare, const KeyValue& kv) {
  const std::strong_ordering order = Order(compare, kv);
  switch (compare.result) {
    case CompareResult::kEqual:
      return order == 0;
    case CompareResult::kNotEqual:
      return order != 0;
    case CompareResult::kGreater:
      return order > 0;
    case CompareResult::kLess:
      return order < 0;
  }
  return true;
}

}  // namespace strata::engine
