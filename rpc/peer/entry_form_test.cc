#include "node/cluster/members/entry_form.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "node/directory/opening.h"
#include "node/proto/raft_internal.pb.h"
#include "rpc/peer/testing/transport_testing.h"

namespace strata::rpc::peer {
namespace {

// The entries of a new member at `level`, and a put.
raft::Message FirstEntries(Level level, raft::MessageType type) {
  node::NodeOptions member;
  member.name = "a";
  member.advertise_client_urls = {"http://a:1", "http://a:2"};
  std::vector<etcdserverpb::InternalRaftRequest> requests = {
      node::SelfAttributesRequest(level, MemberId(0xab), member),
      node::ClusterVersionRequest(level, "3.5.0"),
      {}};
  requests.back().mutable_put()->set_key("k");
  raft::Message message = Append(1, 2, 0);
  message.type = type;
  message.entries.clear();
  for (auto& request : requests) {
    const uint64_t number = message.entries.size() + 1;
    if (request.has_v2()) {
      request.mutable_v2()->set_id(number);
    } else {
      request.mutable_header()->set_id(number);
    }
    message.entries.push_back({.term = Term(1),
                               .index = LogIndex(number),
                               .data = request.has_v2()
                                           ? request.v2().SerializeAsString()
                                           : request.SerializeAsString()});
  }
  return message;
}

class EntryFormTest : public TransportTest {
 protected:
  void Announce(const std::string& version) {
    two_.transport->Identify({.member = MemberId(2),
                              .cluster = ClusterId(0xc),
                              .version = version,
                              .peer_urls = {two_.url()}});
  }
  // What member 2 receives when member 1 sends `message`.
  raft::Message Received(const raft::Message& message) {
    two_.inbox.Change([&] { two_.inbox.messages.clear(); });
    one_.transport->Send({message});
    if (!two_.inbox.Await([&] { return !two_.inbox.messages.empty(); })) {
      return {};
    }
    return two_.inbox.messages.front();
  }
  // Entries of both forms, appended or forwarded, arrive in that of `wanted`.
  void ExpectFormOf(Level wanted) {
    using enum raft::MessageType;
    for (const raft::MessageType type : {kAppend, kPropose}) {
      for (const Level sent : {Level::V3_5(), Level::V3_7()}) {
        EXPECT_EQ(Received(FirstEntries(sent, type)),
                  FirstEntries(wanted, type));
      }
    }
  }
};

TEST_F(EntryFormTest, AMemberOf37GetsNoV2Request) {
  Announce("3.7.1");
  Connect();
  ExpectFormOf(Level::V3_7());
}

TEST_F(EntryFormTest, AMemberUpTo35GetsV2Requests) {
  Announce("3.5.16");
  Connect();
  ExpectFormOf(Level::V3_5());
}

// Member 2 does not know member 1, so there is no stream in either direction.
TEST_F(EntryFormTest, EntriesAreWithheldUntilTheReleaseIsKnown) {
  Announce("3.8.0-alpha.0");
  one_.transport->SetPeer(MemberId(2), {two_.url()});
  const auto v2 = FirstEntries(Level::V3_5(), raft::MessageType::kAppend);
  one_.transport->Send({v2});
  EXPECT_TRUE(one_.inbox.Await([&] { return one_.inbox.unreachable > 0; }));
  EXPECT_EQ(Received(Heartbeat(1, 2, 0)), Heartbeat(1, 2, 0));
  two_.transport->Send({Heartbeat(2, 1, 0)});
  ASSERT_TRUE(one_.inbox.Await([&] { return !one_.inbox.messages.empty(); }));
  EXPECT_EQ(Received(v2),
            FirstEntries(Level::V3_7(), raft::MessageType::kAppend));
}

}  // namespace
}  // namespace strata::rpc::peer
