#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/bytes.h"

// The building block of this folder's formats: a count, and that many varints.
namespace strata::node {

inline void AppendNumbers(std::string* out,
                          std::initializer_list<uint64_t> numbers) {
  AppendVarint64(out, numbers.size());
  for (const uint64_t number : numbers) AppendVarint64(out, number);
}

// Fails if there are fewer than `required`; an earlier release wrote no more.
// Skips those that a later release has added.
template <size_t N>
bool ConsumeNumbers(std::string_view* in, std::array<uint64_t, N>* numbers,
                    size_t required = N) {
  uint64_t count = 0;
  if (!ConsumeVarint64(in, &count) || count < required) return false;
  for (uint64_t i = 0; i < count; ++i) {
    uint64_t number = 0;
    if (!ConsumeVarint64(in, &number)) return false;
    if (i < N) (*numbers)[i] = number;
  }
  return true;
}

}  // namespace strata::node
