#include "engine/btree/page/checksum.h"

#include <algorithm>

#include "base/check.h"
#include "base/crc32c.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {
namespace {

constexpr size_t kMarkAt = kHeaderBytes + sizeof(Meta);

uint32_t RunCrc(std::string_view run) {
  return crc32c::Value(run.substr(0, run.size() - sizeof(Checksum::crc)));
}

uint32_t MetaPageCrc(std::string_view page) {
  constexpr size_t kCrcAt = kMarkAt + offsetof(Checksum, crc);
  const uint32_t before =
      crc32c::Value(page.substr(kHeaderBytes, kCrcAt - kHeaderBytes));
  return crc32c::Extend(before, page.substr(kMarkAt + kChecksumBytes));
}

// Whether the elements extend into the checksum's place, as they may on pages
// that bbolt filled. The magic is then just part of a value.
bool ReachesEnd(std::string_view run) {
  Page page;
  const char* reason = nullptr;
  Item last;
  if (!Page::Parse(run, &page, &reason)) return false;
  if (page.count() == 0 || !page.Get(page.count() - 1, &last)) return false;
  return page.PositionOf(last) + last.key.size() + last.value.size() >
         RoomIn(run.size());
}

}  // namespace

void Seal(char* run, size_t bytes) {
  Checksum checksum = {kChecksumMagic, 0};
  CHECK_EQ(Load<uint64_t>(run + RoomIn(bytes)), 0u);
  std::memcpy(run + RoomIn(bytes), &checksum, sizeof checksum);
  checksum.crc = RunCrc({run, bytes});
  std::memcpy(run + RoomIn(bytes), &checksum, sizeof checksum);
}

ChecksumState ReadChecksum(std::string_view run) {
  const auto checksum = Load<Checksum>(run.data() + RoomIn(run.size()));
  if (checksum.magic != kChecksumMagic) return ChecksumState::kNone;
  if (checksum.crc == RunCrc(run)) return ChecksumState::kRight;
  return ReachesEnd(run) ? ChecksumState::kNone : ChecksumState::kWrong;
}

void SetMark(char* page, size_t bytes) {
  Checksum mark = {kMarkMagic, 0};
  std::memcpy(page + kMarkAt, &mark, sizeof mark);
  mark.crc = MetaPageCrc({page, bytes});
  std::memcpy(page + kMarkAt, &mark, sizeof mark);
}

ChecksumState CheckMark(std::string_view page) {
  const auto mark = Load<Checksum>(page.data() + kMarkAt);
  if (mark.magic == kMarkMagic && mark.crc == MetaPageCrc(page)) {
    return ChecksumState::kRight;
  }
  const std::string_view slack = page.substr(kMarkAt);
  const bool empty = std::all_of(slack.begin(), slack.end(),
                                 [](char byte) { return byte == 0; });
  return empty ? ChecksumState::kNone : ChecksumState::kWrong;
}

}  // namespace strata::engine::btree
