#include "bench/workloads/dataset.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <numeric>

#include "base/numbers.h"
#include "base/random.h"

namespace strata::bench {
namespace {

constexpr size_t kPoolBytes = 1 << 20;

struct ValueHeader {
  uint32_t number = 0;
  uint32_t version = 0;
};

// Returns a power of two of them.
std::vector<uint32_t> SampleValueSizes(const WorkloadSpec& spec,
                                       uint64_t seed) {
  if (spec.varying_fields == 0)
    return {static_cast<uint32_t>(spec.value_bytes)};
  LengthChooser lengths(spec.field_lengths, spec.min_field_bytes,
                        spec.value_bytes / spec.varying_fields);
  Random random(seed);
  std::vector<uint32_t> sizes(spec.varying_fields < 1000 ? 4096 : 16);
  for (uint32_t& size : sizes) {
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < spec.varying_fields; ++i)
      bytes += lengths.Next(&random);
    size = static_cast<uint32_t>(std::max(bytes, kMinValueBytes));
  }
  return sizes;
}

// The letter counts the digits, so that the suffixes sort as their layers.
std::string LayerSuffix(uint64_t layer) {
  const std::string digits = std::to_string(layer);
  return std::string{':', static_cast<char>('a' + digits.size() - 1)} + digits;
}

}  // namespace

// As in db_bench, each piece of 100 bytes repeats its random start.
Dataset::Dataset(const WorkloadSpec& spec, uint64_t seed)
    : capacity_(spec.capacity()),
      key_bytes_(spec.key_bytes),
      hashed_(spec.insert_order == InsertOrder::kHashed),
      layer_size_(hashed_ ? spec.keys : capacity_),
      scatter_(layer_size_, /*seed=*/0),
      value_sizes_(SampleValueSizes(spec, seed)),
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

uint32_t Dataset::NumberOfRecord(uint64_t record) const {
  if (!hashed_) return static_cast<uint32_t>(record);
  const uint64_t place = record % layer_size_;
  return static_cast<uint32_t>(record - place + scatter_(place));
}

uint64_t Dataset::mean_value_bytes() const {
  return std::accumulate(value_sizes_.begin(), value_sizes_.end(),
                         uint64_t{0}) /
         value_sizes_.size();
}

void Dataset::MakeKey(uint32_t number, std::string* key) const {
  const uint64_t layer = number < layer_size_ ? 0 : number / layer_size_;
  number -= static_cast<uint32_t>(layer * layer_size_);
  key->assign(key_bytes_, '0');
  for (auto digit = key->rbegin(); number != 0; ++digit, number /= 10) {
    *digit = static_cast<char>('0' + number % 10);
  }
  if (layer > 0) key->append(LayerSuffix(layer));
}

void Dataset::MakeValue(uint32_t number, uint32_t version,
                        std::string* value) const {
  const ValueHeader header{number, version};
  value->assign(reinterpret_cast<const char*>(&header), sizeof header);
  value->append(Body(number, version));
}

std::optional<uint32_t> Dataset::NumberOf(std::string_view key) const {
  if (key.size() < key_bytes_) return std::nullopt;
  const auto place = ParseInteger<uint32_t>(key.substr(0, key_bytes_));
  if (!place || *place >= layer_size_) return std::nullopt;
  const std::string_view suffix = key.substr(key_bytes_);
  if (suffix.empty()) return place;
  if (suffix.size() < 3) return std::nullopt;
  const uint32_t layer = ParseInteger<uint32_t>(suffix.substr(2)).value_or(0);
  if (layer == 0 || layer >= capacity_ / layer_size_ ||
      suffix != LayerSuffix(layer)) {
    return std::nullopt;
  }
  return static_cast<uint32_t>(layer * layer_size_ + *place);
}

std::optional<uint32_t> Dataset::VersionOf(uint32_t number,
                                           std::string_view value) const {
  if (value.size() < sizeof(ValueHeader)) return std::nullopt;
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
  const uint32_t size = value_sizes_[(hash >> 52) & (value_sizes_.size() - 1)];
  return std::string_view(pool_).substr((hash >> 32) % kPoolBytes,
                                        size - sizeof(ValueHeader));
}

}  // namespace strata::bench
