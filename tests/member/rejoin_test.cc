#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/member/cluster.h"

namespace strata::member_test {
namespace {

// Changes every copy of `value` in the file; false if there is none yet.
bool OverwriteValue(const std::string& path, const std::string& value) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  bool found = false;
  for (size_t at = 0; (at = bytes.find(value, at)) != std::string::npos; ++at) {
    file.seekp(static_cast<std::streamoff>(at)).put('#');
    found = true;
  }
  return found;
}

TEST_F(ClusterTest, AutoRejoinHealsALostAndADamagedDirectory) {
  for (MemberOptions& options : options_) options.auto_rejoin = true;
  Start(0);
  EXPECT_EQ(at(0)->id(), MemberId());
  StartAll();
  const std::string marker = "the value that will be damaged";
  const std::string value = marker + std::string(8000, 'v');
  MustPut(at(0), "k", value);

  const MemberId lost = at(1)->id();
  members_[1].reset();
  std::filesystem::remove_all(directories_[1]);
  Start(1);
  Ready(1);
  EXPECT_NE(at(1)->id(), lost);
  EXPECT_TRUE(Eventually([&] { return Text(at(1)->Get("k")) == value; }));

  const MemberId damaged = at(2)->id();
  const auto watch = at(2)->Watch({.range = {"after"}}).value();
  ASSERT_TRUE(Eventually([&] {
    return OverwriteValue(directories_[2] + "/member/snap/db", marker);
  }));
  EXPECT_TRUE(Eventually([&] {
    const std::string read = Text(at(2)->Get("k"));
    EXPECT_NE(read[0], '#');
    return at(2)->id() != damaged && read == value;
  }));
  MustPut(at(2), "after", "the rejoin");
  EXPECT_EQ(NextKeys(watch.get(), 1), "after ");
  EXPECT_EQ(at(2)->Members().value().size(), 3U);
}

}  // namespace
}  // namespace strata::member_test
