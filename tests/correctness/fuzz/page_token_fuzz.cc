// Fuzzes the page tokens of Db::Changes: as text, and as fields behind a valid
// checksum. Only the exact text of a position is accepted, and a read from it
// stays within the store's revisions.

#include <string>
#include <vector>

#include "base/base64.h"
#include "base/wire.h"
#include "engine/history/change_selection.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::engine {
namespace {

constexpr uint32_t kChecksumField = 6;
constexpr Revision kCurrent(1000);

void TestToken(std::string_view token, bool reverse) {
  const ChangePosition start = {.reverse = reverse};
  ChangePosition position = start;
  const Status resumed = position.ResumeAt(token);
  fuzz::CheckError(resumed, Code::kInvalidArgument, "page token");
  if (!resumed.ok() || token.empty()) {
    CHECK(position == start);
    return;
  }
  CHECK_EQ(position.Token(), token);
  if (!position.Resolve(kCurrent).ok() || position.done()) return;
  CHECK(Revision(1) < position.next() && position.next() <= kCurrent);
  position.MoveTo(reverse ? position.next() - 1 : position.next() + 1);
  ChangePosition next_page = start;
  CHECK_OK(next_page.ResumeAt(position.Token()));
  CHECK(next_page == position);
}

}  // namespace
}  // namespace strata::engine

namespace strata::fuzz {

std::vector<std::string> Samples() {
  return {engine::ChangePosition{Revision(7), Revision(9)}.Token(),
          "\x08\x07\x10\x09\x20\x02\x28\x03",
          "\x10\x89\x01\x18\x01\x20\x01\x38\xff\xff\x03"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = strata::fuzz::BytesOf(data, size);
  std::string fields(text);
  strata::wire::AppendUint(&fields, strata::engine::kChecksumField,
                           strata::crc32c::Value(text));
  for (const bool reverse : {false, true}) {
    strata::engine::TestToken(text, reverse);
    strata::engine::TestToken(strata::EncodeBase64Url(fields), reverse);
  }
  return 0;
}
