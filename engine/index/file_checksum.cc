#include "engine/index/file_checksum.h"

#include <algorithm>
#include <memory>

#include "base/crc32c.h"

namespace strata::engine {
namespace {

// Bytes per read; few enough to stay in the CPU cache.
constexpr size_t kBufferBytes = 1 << 18;
// Parts are few, because the kernel's read-ahead starts over for each, and a
// file of one part is not worth a second thread.
constexpr uint64_t kMaxParts = 16;
constexpr uint64_t kPartUnitBytes = 2 << 20;

StatusOr<uint32_t> ChecksumOf(const File& file, uint64_t begin, uint64_t size) {
  std::vector<char> buffer(std::min<uint64_t>(kBufferBytes, size));
  uint32_t checksum = 0;
  for (uint64_t at = 0; at < size; at += buffer.size()) {
    const size_t bytes = std::min<uint64_t>(buffer.size(), size - at);
    RETURN_IF_ERROR(file.ReadAt(begin + at, bytes, buffer.data()));
    checksum = crc32c::Extend(checksum, {buffer.data(), bytes});
  }
  return checksum;
}

}  // namespace

FileChecksum::FileChecksum(const File* file, uint64_t bytes, Loop* helper)
    : file_(file),
      bytes_(bytes),
      part_bytes_((bytes / kMaxParts / kPartUnitBytes + 1) * kPartUnitBytes),
      parts_((bytes + part_bytes_ - 1) / part_bytes_, uint32_t{0}) {
  if (helper == nullptr || parts_.size() < 2) return;
  const auto done = std::make_shared<std::promise<void>>();
  helped_ = done->get_future();
  helper->Post([this, done] {
    ReadParts();
    done->set_value();
  });
}

FileChecksum::~FileChecksum() {
  next_ = parts_.size();
  if (helped_.valid()) helped_.wait();
}

uint64_t FileChecksum::BytesOfPart(size_t part) const {
  return std::min(part_bytes_, bytes_ - part * part_bytes_);
}

void FileChecksum::ReadParts() {
  for (size_t part = next_++; part < parts_.size(); part = next_++) {
    parts_[part] = ChecksumOf(*file_, part * part_bytes_, BytesOfPart(part));
  }
}

StatusOr<uint32_t> FileChecksum::Finish() {
  ReadParts();
  if (helped_.valid()) helped_.wait();
  uint32_t checksum = 0;
  for (size_t part = 0; part < parts_.size(); ++part) {
    RETURN_IF_ERROR(parts_[part].status());
    checksum = crc32c::Combine(checksum, *parts_[part], BytesOfPart(part));
  }
  return checksum;
}

}  // namespace strata::engine
