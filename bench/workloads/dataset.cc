#include "bench/workloads/dataset.h"

#include <charconv>
#include <cmath>
#include <cstring>

#include "base/random.h"

namespace strata::bench {
namespace {

constexpr size_t kPoolBytes = 1 << 20;

struct ValueHeader {
  uint32_t number = 0;
  uint32_t version = 0;
};

}  // namespace

// As in db_bench, each piece of 100 bytes repeats its random start.
Dataset::Dataset(const WorkloadSpec& spec, uint64_t seed)
    : capacity_(spec.capacity()),
      key_bytes_(spec.key_bytes),
      value_bytes_(spec.value_bytes),
      pool_(kPoolBytes + spec.value_bytes, '\0') {
  constexpr size_t kPiece = 100;
  const auto noise =
      static_cast<size_t>(std::lround((1 - spec.compressibility) * kPiece));
  if (noise == 0) return;
  Random random(seed);
  for (size_t i = 0; i < pool_.size(); ++i) {
    pool_[i] = i % kPiece < noise ? static_cast<char>(random.Next())
                                  : pool_[i - noise];
  }
}

void Dataset::MakeKey(uint32_t number, std::string* key) const {
  key->assign(key_bytes_, '0');
  for (auto digit = key->rbegin(); number != 0; ++digit, number /= 10) {
    *digit = static_cast<char>('0' + number % 10);
  }
}

void Dataset::MakeValue(uint32_t number, uint32_t version,
                        std::string* value) const {
  const ValueHeader header{number, version};
  value->assign(reinterpret_cast<const char*>(&header), sizeof header);
  value->append(Body(number, version));
}

std::optional<uint32_t> Dataset::NumberOf(std::string_view key) const {
  uint32_t number = 0;
  const char* const end = key.data() + key.size();
  const auto parsed = std::from_chars(key.data(), end, number);
  if (key.size() != key_bytes_ || parsed.ec != std::errc() ||
      parsed.ptr != end || number >= capacity_) {
    return std::nullopt;
  }
  return number;
}

std::optional<uint32_t> Dataset::VersionOf(uint32_t number,
                                           std::string_view value) const {
  if (value.size() != value_bytes_) return std::nullopt;
  ValueHeader header;
  std::memcpy(static_cast<void*>(&header), value.data(), sizeof header);
  if (header.number != number ||
      value.substr(sizeof header) != Body(number, header.version)) {
    return std::nullopt;
  }
  return header.version;
}

std::string_view Dataset::Body(uint32_t number, uint32_t version) const {
  const uint64_t hash =
      (number * 0x9e3779b97f4a7c15U + version) * 0xbf58476d1ce4e5b9U;
  return std::string_view(pool_).substr((hash >> 32) % kPoolBytes,
                                        value_bytes_ - sizeof(ValueHeader));
}

}  // namespace strata::bench
