#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/types.h"

// The running checksum of a store: see Store::checksum.
namespace strata::engine {

// Members compare the results, so this function must never change. Never 0.
constexpr uint64_t ExtendChecksum(uint64_t checksum, uint64_t value) {
  uint64_t mixed = (checksum ^ value) * 0x9e3779b97f4a7c15;
  mixed ^= mixed >> 32;
  return mixed == 0 ? 1 : mixed;
}

// The value of meta::kChecksum. It names its entry, because a program that does
// not know the record leaves it as it is.
inline std::string EncodeChecksum(LogIndex index, Term term,
                                  uint64_t checksum) {
  std::string record;
  AppendBig64(&record, checksum);
  AppendBig64(&record, index.value());
  AppendBig64(&record, term.value());
  return record;
}

// Returns 0 unless `record` belongs to that entry.
inline uint64_t DecodeChecksum(std::string_view record, LogIndex index,
                               Term term) {
  if (record.size() < sizeof(uint64_t)) return 0;
  const uint64_t checksum = LoadBig64(record.data());
  return record == EncodeChecksum(index, term, checksum) ? checksum : 0;
}

}  // namespace strata::engine
