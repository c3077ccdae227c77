#include "rpc/peer/identity.h"

#include <gtest/gtest.h>

namespace strata::rpc::peer {
namespace {

HttpRequest Request(std::vector<HttpRequest::Header> headers) {
  return {.method = "GET",
          .path = "/raft/stream/message/1",
          .query = "",
          .headers = std::move(headers),
          .peer = ""};
}

TEST(IdentityTest, VersionsAndClusters) {
  const PeerIdentity self = {.member = MemberId(0xab),
                             .cluster = ClusterId(0xc),
                             .version = "3.4.0",
                             .peer_urls = {"http://a:1", "http://b:2"}};
  const auto headers = RequestHeaders(self, MemberId(0xcd));
  EXPECT_EQ(headers[0].second, "ab");
  EXPECT_EQ(headers[4], HttpRequest::Header("X-Raft-To", "cd"));
  EXPECT_EQ(headers[5],
            HttpRequest::Header("X-PeerURLs", "http://a:1,http://b:2"));
  EXPECT_FALSE(CheckRequest(self, Request(headers), "GET").has_value());
  EXPECT_EQ(CheckRequest(self, Request(headers), "POST")->status, 405);

  const auto with = [&](size_t at, const std::string& value) {
    auto changed = headers;
    changed[at].second = value;
    return CheckRequest(self, Request(changed), "GET");
  };
  // A newer release that is compatible, and one that is not.
  EXPECT_FALSE(with(1, "3.6.1").has_value());
  EXPECT_EQ(with(2, "3.5.0")->body, "incompatible version\n");
  EXPECT_EQ(with(1, "2.3.0")->status, 412);
  EXPECT_EQ(with(1, "")->status, 412);
  EXPECT_EQ(with(3, "d")->body, "cluster ID mismatch\n");
  EXPECT_EQ(with(3, "d")->status, 412);
}

TEST(IdentityTest, Values) {
  EXPECT_EQ(UtcTime(1795287547'253424854), "2026-11-21T18:59:07.253424854Z");
  EXPECT_EQ(ParseHexId("8e9e05c52164694d"), 0x8e9e05c52164694d);
  EXPECT_EQ(ParseHexId(""), std::nullopt);
  EXPECT_EQ(ParseHexId("12g"), std::nullopt);
}

}  // namespace
}  // namespace strata::rpc::peer
