// The PostgreSQL plug-in passes the conformance kit.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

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

TEST(PostgresConformanceTest, PassesEveryRuleWithAPoolerAndAStandby) {
  PostgresServer server;
  server.Do("add_standby");
  server.Do("require_standby");
  const std::string pooled =
      server.conninfo() + " port=" + server.Do("add_pooler 20");
  const auto factory = [&](const std::string& log) {
    return NewPostgresReplication(pooled,
                                  {.name = log,
                                   .timeout = std::chrono::seconds(30),
                                   .leader_ttl = std::chrono::seconds(1)});
  };
  std::atomic<bool> held = false;
  std::thread canceller;
  const auto hold_commits = [&](bool hold) {
    held = hold;
    if (canceller.joinable()) canceller.join();
    server.Do(hold ? "standby stop" : "standby start");
    if (!hold) return;
    canceller = std::thread([&] {
      while (held) server.Do("end_waits cancel");
    });
  };
  const ReplicationReport report =
      CheckReplication(factory, ::testing::TempDir() + "/stores",
                       {.disrupt = [&] { server.Do("standby restart"); },
                        .hold_commits = hold_commits});
  EXPECT_TRUE(report.ok()) << report.ToString();
}

}  // namespace
}  // namespace strata
