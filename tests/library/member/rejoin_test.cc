#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <string>

#include "tests/library/member/cluster.h"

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
  options_[2].db.local_reads = true;
  Start(0);
  EXPECT_EQ(at(0)->id(), MemberId());
  StartAll();
  const std::string marker = "the value that will be damaged";
  const std::string value = marker + std::string(8000, 'v');
  const Revision written = MustPut(at(0), "k", value);

  const MemberId lost = at(1)->id();
  members_[1].reset();
  std::filesystem::remove_all(directories_[1]);
  Start(1);
  Ready(1);
  EXPECT_NE(at(1)->id(), lost);
  EXPECT_TRUE(Eventually([&] { return Text(at(1)->Get("k")) == value; }));

  const MemberId damaged = at(2)->id();
  ASSERT_TRUE(Eventually([&] { return at(2)->revision() >= written; }));
  const auto watch = at(2)->Watch({.range = {"after"}}).value();
  ASSERT_TRUE(Eventually([&] {
    return OverwriteValue(directories_[2] + "/member/snap/db", marker);
  }));
  EXPECT_TRUE(Eventually([&] {
    const std::string read = Text(at(2)->Get("k"));
    EXPECT_NE(read[0], '#');
    EXPECT_NE(read, "(none)");
    EXPECT_GE(at(2)->revision(), written);
    return at(2)->id() != damaged && read == value;
  }));
  MustPut(at(2), "after", "the rejoin");
  EXPECT_EQ(NextKeys(watch.get(), 1), "after ");
  EXPECT_EQ(at(2)->Members().value().size(), 3U);
}

TEST_F(ClusterTest, WithAutoRejoinANewMemberGetsItsIdWhenItStarts) {
  for (MemberOptions& options : options_) options.auto_rejoin = true;
  options_[0].peers = {{"a", urls_[0]}};
  options_[1].peers.erase("c");
  options_[1].join = options_[2].join = true;
  for (const size_t i : {0u, 1u}) {  // b is never added
    Start(i);
    Ready(i);
  }
  const MemberId added = at(0)->AddLearner(urls_[2]).value();
  Start(2);
  Ready(2);
  EXPECT_EQ(at(0)->PromoteLearner(added).code(), Code::kNotFound);
  EXPECT_THAT(at(0)->Members().value(), testing::Contains(testing::Field(
                                            &ClusterMember::id, at(2)->id())));
  EXPECT_TRUE(
      Eventually([&] { return at(0)->PromoteLearner(at(2)->id()).ok(); }));
}

TEST_F(ClusterTest, WithAutoRejoinAnErrorMayComeAfterStartHasReturned) {
  for (MemberOptions& options : options_) options.auto_rejoin = true;
  const std::string url = NewUrl();
  std::promise<Status> fatal;
  options_[0].client_url = url;
  options_[0].db.on_fatal = [&](const Status& why) { fatal.set_value(why); };
  Start(0);
  EXPECT_FALSE(Listens(url));
  const auto occupant =
      Member::Start(NewDirectory(), {.client_url = url}).value();
  Start(1);
  Start(2);
  const Status failure = at(0)->WaitReady(kPatience);
  ASSERT_THAT(failure.ToString(),
              testing::HasSubstr(url.substr(url.rfind('/') + 1)));
  EXPECT_EQ(fatal.get_future().get(), failure);
  members_[0].reset();
}

}  // namespace
}  // namespace strata::member_test
