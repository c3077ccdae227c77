// Tests that the members of a key-value store and those of a program's own Raft
// group refuse each other.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/testing/recording_logger.h"
#include "strata/raft.h"
#include "tests/harness/eventually.h"
#include "tests/library/member/cluster.h"

namespace strata::member_test {
namespace {

using ::testing::HasSubstr;

struct Stateless final : StateMachine {
  std::string Apply(uint64_t, std::string_view) override { return ""; }
  Saver Snapshot() override {
    return [](std::ostream&) { return Status::Ok(); };
  }
  Status Restore(std::istream&) override { return Status::Ok(); }
};

std::string NewAddress() { return NewUrl().substr(std::size("http://") - 1); }

TEST(GroupAndStoreTest, RefuseEachOthersDirectories) {
  Stateless machine;
  const RaftGroupOptions options = {.name = "a",
                                    .peers = {{"a", NewAddress()}}};
  const std::string group = NewDirectory();
  const std::string store = NewDirectory();
  ASSERT_TRUE(RaftGroup::Start(group, options, &machine).ok());
  ASSERT_TRUE(Db::Open(store).ok());
  EXPECT_THAT(Db::Open(group).ToString(), HasSubstr("of a Raft group"));
  EXPECT_THAT(Member::Start(group).ToString(), HasSubstr("of a Raft group"));
  EXPECT_THAT(RaftGroup::Start(store, options, &machine).ToString(),
              HasSubstr("it has a key-value store"));
  EXPECT_TRUE(RaftGroup::Start(group, options, &machine).ok());
  EXPECT_TRUE(Db::Open(store).ok());
}

TEST(GroupAndStoreTest, RefuseEachOtherAsPeers) {
  Stateless machine;
  RecordingLogger group_log;
  RecordingLogger store_log;
  const RaftGroupOptions options = {
      .name = "group",
      .peers = {{"group", NewAddress()}, {"store", NewAddress()}},
      .logger = &group_log};
  MemberOptions store_options;
  store_options.name = "store";
  store_options.db.logger = &store_log;
  for (const auto& [name, address] : options.peers)
    store_options.peers[name] = "http://" + address;
  const auto store = Member::Start(NewDirectory(), store_options).value();
  const auto group =
      RaftGroup::Start(NewDirectory(), options, &machine).value();
  for (const RecordingLogger* const log : {&group_log, &store_log})
    EXPECT_TRUE(
        Eventually([&] { return log->Count("cluster ID mismatch") > 0; }));
  EXPECT_EQ(group->GetStatus().leader, "");
}

}  // namespace
}  // namespace strata::member_test
