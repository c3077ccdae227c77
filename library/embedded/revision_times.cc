#include "library/embedded/revision_times.h"

#include <algorithm>
#include <cstddef>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::embed {
namespace {

constexpr int64_t kSamplesPerAge = 10;
constexpr size_t kNumberBytes = 8;
constexpr size_t kSampleBytes = 2 * kNumberBytes;

}  // namespace

bool RevisionTimes::Decode(std::string_view bytes, Revision current) {
  if (bytes.size() % kSampleBytes != kNumberBytes) return false;
  const std::string_view body = bytes.substr(0, bytes.size() - kNumberBytes);
  if (LoadBig64(bytes.data() + body.size()) != crc32c::Value(body)) {
    return false;
  }
  const auto number = [body](size_t at) {
    return static_cast<int64_t>(LoadBig64(body.data() + at));
  };
  for (size_t at = 0; at < body.size(); at += kSampleBytes) {
    const Revision revision(number(at + kNumberBytes));
    // The database may have been replaced with an older one.
    if (revision <= current) samples_.push_back({number(at), revision});
  }
  return true;
}

std::string RevisionTimes::Encode() const {
  std::string bytes;
  for (const Sample& sample : samples_) {
    AppendBig64(&bytes, static_cast<uint64_t>(sample.time));
    AppendBig64(&bytes, static_cast<uint64_t>(sample.revision.value()));
  }
  AppendBig64(&bytes, crc32c::Value(bytes));
  return bytes;
}

bool RevisionTimes::IsApart(const Sample& sample, int64_t now) const {
  return now - sample.time >= age_.count() / kSamplesPerAge;
}

bool RevisionTimes::IsDue(int64_t now) const {
  return samples_.empty() || IsApart(samples_.back(), now);
}

bool RevisionTimes::Add(int64_t now, Revision current) {
  if (!samples_.empty() && samples_.back().revision == current) return false;
  // Bounds the samples of a program that opens the store very often.
  if (samples_.size() >= 2 && !IsApart(samples_[samples_.size() - 2], now)) {
    samples_.pop_back();
  }
  samples_.push_back({now, current});
  return true;
}

Revision RevisionTimes::Expired(int64_t now) {
  const auto young = std::ranges::find_if(samples_, [&](const Sample& sample) {
    return now - sample.time < age_.count();
  });
  if (young == samples_.begin()) return Revision(0);
  samples_.erase(samples_.begin(), young - 1);
  return samples_.front().revision;
}

}  // namespace strata::embed
