#include "rpc/monitor/client_requests.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>

namespace strata::rpc {
namespace {

uint64_t CallsOf(const ClientRequests& requests, const std::string& version,
                 bool is_stream) {
  for (const ClientRequests::Count& count : requests.Read()) {
    if (count.version == version) {
      return is_stream ? count.streams : count.unary;
    }
  }
  return 0;
}

TEST(ClientRequestsTest, CountsByVersionAndKind) {
  ClientRequests requests;
  EXPECT_TRUE(requests.Add(false, "").ok());
  EXPECT_TRUE(requests.Add(false, "3.5").ok());
  EXPECT_TRUE(requests.Add(false, "3.5").ok());
  EXPECT_TRUE(requests.Add(true, "3.5").ok());
  EXPECT_TRUE(requests.Add(true, "3.4").ok());
  EXPECT_EQ(CallsOf(requests, "unknown", false), 1u);
  EXPECT_EQ(CallsOf(requests, "3.5", false), 2u);
  EXPECT_EQ(CallsOf(requests, "3.5", true), 1u);
  EXPECT_EQ(CallsOf(requests, "3.4", true), 1u);
  EXPECT_EQ(requests.Read().size(), 3u);
}

TEST(ClientRequestsTest, RefusesWhatIsNoText) {
  ClientRequests requests;
  EXPECT_EQ(requests.Add(false, "3.5\xff"),
            InvalidArgumentError("etcdserver: invalid client api version"));
  EXPECT_EQ(requests.Read().size(), 1u);
}

TEST(ClientRequestsTest, ClientsCannotMakeUpAnyNumber) {
  ClientRequests requests;
  for (int i = 0; i < 1000; ++i) {
    EXPECT_TRUE(requests.Add(false, std::to_string(i)).ok());
  }
  EXPECT_TRUE(requests.Add(false, std::string(1000, 'v')).ok());
  uint64_t calls = 0;
  for (const auto& count : requests.Read()) {
    calls += count.unary;
    EXPECT_LE(count.version.size(), 128u);
  }
  EXPECT_EQ(calls, 1001u);
  EXPECT_LE(requests.Read().size(), 64u);
}

TEST(ClientRequestsTest, ManyThreadsAtOnce) {
  ClientRequests requests;
  const auto work = [&requests] {
    for (int i = 0; i < 10'000; ++i) {
      EXPECT_TRUE(requests.Add(false, std::to_string(i % 8)).ok());
    }
  };
  std::thread other(work);
  work();
  other.join();
  for (int i = 0; i < 8; ++i) {
    EXPECT_EQ(CallsOf(requests, std::to_string(i), false), 2500u);
  }
}

}  // namespace
}  // namespace strata::rpc
