#include "rpc/monitor/client_table.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace strata::rpc {
namespace {

class ClientTableTest : public testing::Test {
 protected:
  int lookups_ = 0;
  bool knows_tokens_ = true;
  ClientTable table_{[this](std::string_view token) {
    ++lookups_;
    return std::string(knows_tokens_ ? token.substr(0, token.find('.')) : "");
  }};
};

TEST_F(ClientTableTest, AddsUpTheConnectionsAndLoginsOfAClient) {
  table_.Add({.peer = "[::1]:5"});
  table_.Add({.peer = "10.0.0.1:1", .token = "ann.1"});
  table_.Add({.through_log = true, .peer = "10.0.0.1:2", .token = "ann.1"});
  table_.Add({.is_stream = true, .peer = "10.0.0.1:3", .token = "ann.2"});
  const ClientTable::Summary summary = table_.Read(10);
  ASSERT_EQ(summary.clients.size(), 2u);
  EXPECT_EQ(summary.clients[0].host, "10.0.0.1");
  EXPECT_EQ(summary.clients[0].user, "ann");
  EXPECT_EQ(summary.clients[0].counts.reads, 1u);
  EXPECT_EQ(summary.clients[0].counts.writes, 1u);
  EXPECT_EQ(summary.clients[0].counts.streams, 1u);
  EXPECT_EQ(summary.clients[1].host, "[::1]");
  EXPECT_EQ(lookups_, 2);
  EXPECT_EQ(table_.Read(1).others.total(), 1u);
}

TEST_F(ClientTableTest, LooksAnUnknownTokenUpOncePerPeriod) {
  knows_tokens_ = false;
  for (int i = 0; i < 3; ++i) table_.Add({.peer = "a:1", .token = "ann.1"});
  EXPECT_EQ(lookups_, 1);
  knows_tokens_ = true;
  table_.NextPeriod();
  table_.Add({.peer = "a:1", .token = "ann.1"});
  EXPECT_EQ(table_.Read(1).clients.at(0).user, "ann");
}

TEST_F(ClientTableTest, ForgetsOldCalls) {
  table_.Add({.peer = "a:1"});
  for (size_t i = 1; i < ClientTable::kPeriods; ++i) table_.NextPeriod();
  EXPECT_EQ(table_.Read(10).clients.size(), 1u);
  table_.NextPeriod();
  EXPECT_EQ(table_.Read(10).clients.size(), 0u);
  EXPECT_EQ(table_.Read(10).others.total(), 0u);
}

TEST_F(ClientTableTest, FindsABusyClientAmongThousandsAndLosesNoCall) {
  uint64_t calls = 0;
  const auto add = [&](const std::string& peer) {
    table_.Add({.peer = peer});
    ++calls;
  };
  for (int period = 0; period < 3; ++period) {
    for (int i = 0; i < 2000; ++i) {
      add("host" + std::to_string(period * 2000 + i) + ":1");
      // It appears when the table is full.
      if (period > 0 && i % 10 == 0) add("busy:1");
    }
    if (period < 2) table_.NextPeriod();
  }
  const ClientTable::Summary summary = table_.Read(10000);
  EXPECT_LE(summary.clients.size(),
            ClientTable::kShards * ClientTable::kSlotsPerShard);
  EXPECT_EQ(summary.clients.at(0).host, "busy");
  uint64_t counted = summary.others.total();
  for (const auto& client : summary.clients) counted += client.counts.total();
  EXPECT_EQ(counted, calls);
}

}  // namespace
}  // namespace strata::rpc
