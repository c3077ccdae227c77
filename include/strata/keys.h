#ifndef STRATA_INCLUDE_STRATA_KEYS_H_
#define STRATA_INCLUDE_STRATA_KEYS_H_

#include <string>
#include <string_view>

#include "strata/requests.h"

namespace strata {

// A KeyRange that owns its bytes.
//
//   const Keys pets = KeysWithPrefix("pet/");
//   auto all = db->Range({.range = pets.range()});
struct Keys {
  std::string key = {};
  std::string end = {};  // as in KeyRange

  // Borrows from this object.
  KeyRange range() const { return {key, end}; }
};

inline Keys OneKey(std::string_view key) { return {std::string(key), {}}; }
// The keys in [begin, end).
inline Keys KeysBetween(std::string_view begin, std::string_view end) {
  return {std::string(begin), std::string(end)};
}
// The keys that begin with `prefix`; "" selects all keys.
Keys KeysWithPrefix(std::string_view prefix);

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_KEYS_H_
