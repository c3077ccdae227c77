// The PostgreSQL plug-in passes the conformance kit.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "strata/postgres.h"
#include "strata/replication_check.h"
#include "tests/harness/postgres_server.h"

namespace strata {
namespace {

TEST(PostgresConformanceTest, PassesEveryRule) {
  PostgresServer server;
  const auto factory = [&](const std::string& log) {
    return NewPostgresReplication(
        log == "check_failures" ? server.relayed_conninfo() : server.conninfo(),
        {.name = log,
         .timeout = std::chrono::seconds(30),
         .leader_ttl = std::chrono::seconds(1)});
  };
  const char* const faults[][2] = {
      {"kill", "start"}, {"cut", "heal"}, {"stop", "start"}};
  int round = 0;
  const auto disrupt = [&] {
    for (const char* command : faults[round++]) server.Do(command);
  };
  const ReplicationReport report = CheckReplication(
      factory, ::testing::TempDir() + "/stores", {.disrupt = disrupt});
  EXPECT_TRUE(report.ok()) << report.ToString();
}

}  // namespace
}  // namespace strata
