#include "rpc/grpc/head.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/grpc/shared.h"

namespace strata::rpc {
namespace {

using namespace std::chrono_literals;

using Kind = HeadReader::Kind;
using Headers = std::vector<std::pair<std::string, std::string>>;

class HeadReaderTest : public testing::Test {
 protected:
  Kind Read(const Headers& headers) {
    reader_.Begin();
    for (const auto& [name, value] : headers) reader_.Add(name, value);
    return reader_.End();
  }
  // Reads a call's headers, with `more` added.
  Kind ReadCall(const Headers& more) {
    Headers headers = {{":method", "POST"},
                       {":path", "/test.Test/Echo"},
                       {"content-type", "application/grpc"}};
    headers.insert(headers.end(), more.begin(), more.end());
    return Read(headers);
  }
  std::string Refusal() const {
    return std::to_string(reader_.refusal().http_status) + " " +
           reader_.refusal().status.ToString();
  }

  const GrpcShared shared_{{}, {{.path = "/test.Test/Echo"}}, {}, {}};
  HeadReader reader_{&shared_};
};

TEST(HeadTest, WhatIsGrpc) {
  EXPECT_TRUE(IsGrpcType("application/grpc"));
  EXPECT_TRUE(IsGrpcType("application/grpc+proto"));
  EXPECT_TRUE(IsGrpcType("application/grpc;x=y"));
  EXPECT_FALSE(IsGrpcType("application/grpc-web"));
  EXPECT_FALSE(IsGrpcType("application/json"));
  EXPECT_FALSE(IsGrpcType(""));
}

TEST_F(HeadReaderTest, ACall) {
  ASSERT_EQ(ReadCall({{"grpc-timeout", "100m"},
                      {"grpc-encoding", "gzip"},
                      {"hasleader", "true"},
                      {"x-other", "nothing"}}),
            Kind::kCall);
  const CallHeaders head = reader_.TakeCall();
  EXPECT_EQ(head.method, shared_.Find("/test.Test/Echo"));
  EXPECT_EQ(head.timeout, 100ms);
  EXPECT_TRUE(head.gzip);
  EXPECT_TRUE(head.asks_for_leader);
  // No state carries over to the next request.
  ASSERT_EQ(ReadCall({{"hasleader", "false"}}), Kind::kCall);
  const CallHeaders next = reader_.TakeCall();
  EXPECT_EQ(next.timeout, std::nullopt);
  EXPECT_FALSE(next.gzip);
  EXPECT_FALSE(next.asks_for_leader);
}

TEST_F(HeadReaderTest, Refusals) {
  EXPECT_EQ(ReadCall({{"grpc-encoding", "snappy"}}), Kind::kRefused);
  EXPECT_EQ(Refusal(),
            "200 Unimplemented: grpc: Decompressor is not installed for "
            "grpc-encoding \"snappy\"");
  EXPECT_EQ(ReadCall({{"grpc-timeout", "5x"}}), Kind::kRefused);
  EXPECT_EQ(Refusal(), "400 Internal: malformed grpc-timeout: \"5x\"");
  EXPECT_EQ(ReadCall({{"host", "a"}, {"host", "b"}}), Kind::kRefused);
  EXPECT_EQ(reader_.refusal().http_status, 400);
  EXPECT_EQ(Read({{":method", "GET"},
                  {":path", "/test.Test/Echo"},
                  {"content-type", "application/grpc"}}),
            Kind::kRefused);
  EXPECT_EQ(reader_.refusal().http_status, 405);
  EXPECT_EQ(Read({{":method", "POST"}, {":path", "/test.Test/Echo"}}),
            Kind::kRefused);
  EXPECT_EQ(reader_.refusal().http_status, 415);
  EXPECT_EQ(ReadCall({}), Kind::kCall);
}

TEST_F(HeadReaderTest, Malformed) {
  for (const Headers& more : std::vector<Headers>{{{"X-A", "b"}},
                                                  {{"", "b"}},
                                                  {{"x-a", "b\nc: d"}},
                                                  {{"x-a", std::string(1, 0)}},
                                                  {{":scheme", "http"}}}) {
    EXPECT_EQ(ReadCall(more), Kind::kMalformed) << more[0].first;
  }
  EXPECT_EQ(Read({{":path", "/a"}, {":path", "/b"}}), Kind::kMalformed);
  EXPECT_EQ(Read({{":status", "200"}}), Kind::kMalformed);
  EXPECT_EQ(ReadCall({{"x-a", " \tb\xff"}, {"connection", "close"}}),
            Kind::kCall);
}

TEST_F(HeadReaderTest, ARequestOfHttp) {
  ASSERT_EQ(Read({{":method", "GET"},
                  {":path", "/health?a=b"},
                  {":authority", "#initially=[a]"},
                  {"x-a", "b"}}),
            Kind::kHttp);
  const HttpRequest request = reader_.TakeRequest();
  EXPECT_EQ(request.method, "GET");
  EXPECT_EQ(request.path, "/health?a=b");
  EXPECT_EQ(*request.Find("Host"), "#initially=[a]");
  EXPECT_EQ(*request.Find("X-A"), "b");
  EXPECT_FALSE(reader_.truncated());
  // No more than the header limit is buffered.
  Headers endless = {{":path", "/health"}};
  for (int i = 0; i < 100; ++i)
    endless.emplace_back("x", std::string(1000, 'x'));
  ASSERT_EQ(Read(endless), Kind::kHttp);
  EXPECT_TRUE(reader_.truncated());
  EXPECT_LT(reader_.TakeRequest().headers.size(), 66);
}

TEST(HeadTest, Timeouts) {
  EXPECT_EQ(ParseTimeout("2H"), 2h);
  EXPECT_EQ(ParseTimeout("3M"), 3min);
  EXPECT_EQ(ParseTimeout("4S"), 4s);
  EXPECT_EQ(ParseTimeout("5m"), 5ms);
  EXPECT_EQ(ParseTimeout("6u"), 6us);
  EXPECT_EQ(ParseTimeout("0n"), 0ns);
  EXPECT_GT(ParseTimeout("99999999H"), 24h * 365 * 100);
  for (const char* bad : {"", "1", "S", "1x", "-1S", "123456789S", "1.5S"}) {
    EXPECT_EQ(ParseTimeout(bad), std::nullopt) << bad;
  }
}

TEST(HeadTest, PercentEncoded) {
  EXPECT_EQ(PercentEncoded("etcdserver: key not found"),
            "etcdserver: key not found");
  EXPECT_EQ(PercentEncoded("100%\n\xc3\xa9~"), "100%25%0A%C3%A9~");
}

}  // namespace
}  // namespace strata::rpc
