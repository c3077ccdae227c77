#include "extras/archive/writer/bookmark.h"

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"

namespace strata::archive {
namespace {

constexpr uint64_t kBookmarkVersion = 1;
constexpr size_t kBookmarkBytes = 8 * sizeof(uint64_t);

std::string EncodeBookmark(const Bookmark& bookmark) {
  std::string bytes;
  for (const uint64_t number :
       {kBookmarkVersion, bookmark.cluster.value(), bookmark.member.value(),
        bookmark.timeline.value(), bookmark.proven.value(),
        static_cast<uint64_t>(bookmark.compacted.value()),
        uint64_t{bookmark.forced} + uint64_t{bookmark.recovered}}) {
    AppendLittle64(&bytes, number);
  }
  AppendLittle64(&bytes, crc32c::Value(bytes));
  return bytes;
}

}  // namespace

StatusOr<Bookmark> ReadBookmark(Env* env, const std::string& path) {
  if (!env->Exists(path)) return Bookmark();
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadFile(env, path, kBookmarkBytes));
  if (bytes.size() == kBookmarkBytes) {
    const auto number = [&](size_t i) {
      return LoadLittle64(bytes.data() + i * sizeof(uint64_t));
    };
    const Bookmark bookmark = {
        .cluster = ClusterId(number(1)),
        .member = MemberId(number(2)),
        .timeline = TimelineId(number(3)),
        .proven = LogIndex(number(4)),
        .compacted = Revision(static_cast<int64_t>(number(5))),
        .forced = number(6) != 0,
        .recovered = number(6) == 2};
    if (EncodeBookmark(bookmark) == bytes) return bookmark;
  }
  return DataLossError(
      Format("{} offset 0: wrong size, version or checksum", path));
}

Status WriteBookmark(Env* env, const std::string& path,
                     const Bookmark& bookmark) {
  return WriteFileAtomically(env, path, EncodeBookmark(bookmark));
}

}  // namespace strata::archive
