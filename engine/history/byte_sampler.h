#pragma once

#include <cmath>
#include <numbers>
#include <string>
#include <utility>
#include <vector>

#include "engine/history/blocks.h"

namespace strata::engine::keep {

// This many samples find the oldest tenth of a rule's bytes with an error of
// about a hundredth of all bytes.
inline constexpr int64_t kSampledBytes = 1024;

// The version to which one stored byte belongs.
struct SampledByte {
  std::string head;
  Revision end;
};

// Estimates to which keys and revisions a rule's stored bytes belong. It
// divides the rule's blocks into equal parts, and picks one byte from each
// part. It decompresses only the blocks that contain a picked byte.
class ByteSampler {
 public:
  ByteSampler(const Usage& usage, std::vector<SampledByte>* samples)
      : owner_(usage.owner),
        part_(static_cast<double>(usage.bytes) / kSampledBytes),
        samples_(*samples) {}

  StatusOr<bool> Add(std::string_view key, std::string_view value) {
    ASSIGN_OR_RETURN(const auto row, DecodeRow<BlockRow>(key, value));
    if (row.owner != owner_) return true;
    const auto bytes = static_cast<double>(key.size() + value.size());
    double at = std::exchange(passed_, passed_ + bytes);
    if (NextByte() >= passed_) return true;
    Block<Version> block;
    RETURN_IF_ERROR(block.Load(key, value));
    double plain = 0;
    for (const Version& version : block.items()) plain += SizeOf(version);
    for (const Version& version : block.items()) {
      for (at += bytes * SizeOf(version) / plain; NextByte() < at;) {
        samples_.push_back(
            {std::string(HeadOf(version.kv.key)), version.end.main});
      }
    }
    return true;
  }

 private:
  static double SizeOf(const Version& version) {
    return static_cast<double>(version.kv.key.size() + version.kv.value.size());
  }
  // Returns the byte offset of the next sample. Each sample comes from one of
  // many equal parts of the data, but its place within that part varies,
  // because evenly spaced samples could hit the same version of each key.
  double NextByte() const {
    const auto count = static_cast<double>(samples_.size());
    return part_ * (count + std::fmod(count * std::numbers::phi, 1));
  }

  const uint64_t owner_;
  const double part_;
  std::vector<SampledByte>& samples_;
  double passed_ = 0;
};

}  // namespace strata::engine::keep
