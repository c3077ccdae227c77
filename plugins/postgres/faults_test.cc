// The plug-in on databases with standbys, poolers, publications and slow links.
// Each test has a server of its own.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <iterator>
#include <string>
#include <vector>

#include "strata/postgres.h"
#include "tests/harness/plugin_calls.h"
#include "tests/harness/postgres_server.h"

namespace strata {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string PortOf(const std::string& conninfo) {
  return std::to_string(std::stoi(conninfo.substr(conninfo.find("port=") + 5)));
}

class FaultsTest : public ::testing::Test {
 protected:
  // One host for each port.
  Plugin Connect(const std::vector<std::string>& ports,
                 Duration timeout = 60s) {
    std::string hosts, numbers;
    for (const std::string& port : ports) {
      hosts += hosts.empty() ? " host=localhost" : ",localhost";
      numbers += (numbers.empty() ? " port=" : ",") + port;
    }
    return NewPostgresReplication(server_.conninfo() + hosts + numbers,
                                  {.timeout = timeout, .leader_ttl = 1h});
  }
  Plugin Connect() { return Connect({port_}); }

  std::string AddSynchronousStandby() {
    std::string port = server_.Do("add_standby");
    server_.Do("require_standby");
    return port;
  }
  bool AwaitWaitingCommit() {
    return Eventually([&] {
      return server_.Sql(
                 "SELECT count(*) FROM pg_stat_activity WHERE "
                 "wait_event = 'SyncRep'") != "0";
    });
  }
  // Runs `call`, and ends each of its waits for a standby.
  template <typename Call>
  Status WithEndedWaits(const std::string& how, const Call& call) {
    std::future<Status> result = std::async(std::launch::async, call);
    while (result.wait_for(50ms) != std::future_status::ready) {
      server_.Do("end_waits " + how);
    }
    return result.get();
  }
  void CreateReleasedTables() {
    std::ifstream file("plugins/postgres/testdata/released_tables.sql");
    std::string script(std::istreambuf_iterator<char>(file), {});
    std::ranges::replace(script, '\n', ' ');
    server_.Sql(script);
  }

  PostgresServer server_;
  const std::string port_ = PortOf(server_.conninfo());
  const std::string relay_ = PortOf(server_.relayed_conninfo());
};

// The parameter says whether PgBouncer is in between.
class StandbyTest : public FaultsTest,
                    public ::testing::WithParamInterface<bool> {
 protected:
  const std::string front_ = GetParam() ? server_.Do("add_pooler 10") : port_;
};
INSTANTIATE_TEST_SUITE_P(Pooled, StandbyTest, ::testing::Bool());

TEST_P(StandbyTest, NoCallReportsAnEntryThatTheStandbyLacks) {
  AddSynchronousStandby();
  // These defaults would skip the wait, and hide its warning.
  server_.Sql(
      "ALTER ROLE postgres SET synchronous_commit = local; "
      "ALTER ROLE postgres SET client_min_messages = error");
  const Plugin writer = Connect({front_}), other = Connect({front_});
  uint64_t last = 0;
  for (const std::string how : {"cancel", "terminate"}) {
    SCOPED_TRACE(how);
    ASSERT_EQ(Append(writer, {"safe"}), Status::Ok());
    ASSERT_THAT(ReadAll(other, last++), ElementsAre("safe"));
    server_.Do("standby stop");
    const auto failed =
        IsError(Code::kUnavailable,
                how == "cancel" ? "no synchronous standby has confirmed" : "");
    EXPECT_THAT(WithEndedWaits(how, [&] { return Append(writer, {"new"}); }),
                failed);
    ASSERT_TRUE(Eventually([&] {
      return server_.Sql("SELECT max(log_index) FROM strata_log") ==
             std::to_string(last + 1);
    }));
    for (const Plugin& log : {writer, other}) {
      const auto read = [&] { return log->Read(last, 1, 0s).status(); };
      const auto barrier = [&] { return log->LastIndex().status(); };
      EXPECT_THAT(WithEndedWaits(how, read), failed);
      EXPECT_THAT(WithEndedWaits(how, barrier), failed);
    }
    EXPECT_THAT(WithEndedWaits(how, [&] { return Store(other, last + 1, ""); }),
                failed);
    EXPECT_EQ(server_.Sql("SELECT count(*) FROM strata_snapshot"), "0");
    server_.Do("standby start");
    EXPECT_THAT(ReadAll(other, last++), ElementsAre("new"));
  }
}

TEST_P(StandbyTest, ARestartConfirmsNothing) {
  const std::string standby = AddSynchronousStandby();
  const Plugin log = Connect({front_, standby}, 1s);
  ASSERT_TRUE(Eventually([&] { return Append(log, {}).ok(); }));
  ASSERT_EQ(Append(Connect(), {"safe"}), Status::Ok());
  server_.Do("standby stop");
  ASSERT_TRUE(Eventually([&] {
    EXPECT_EQ(Append(log, {"lost"}).code(), Code::kUnavailable);
    return server_.Sql(
               "SELECT count(*) FROM pg_stat_activity WHERE "
               "wait_event = 'SyncRep'") != "0";
  }));
  server_.Do("restart");
  ASSERT_EQ(server_.Sql("SELECT max(log_index) FROM strata_log"), "2");
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(log->Read(1, 1, 0s).status().code(), Code::kUnavailable);
  }
  EXPECT_EQ(log->LastIndex().status().code(), Code::kUnavailable);
  server_.Do("kill");
  server_.Do("standby start");
  server_.Do("standby promote");
  ASSERT_TRUE(Eventually([&] { return log->LastIndex().ok(); }));
  EXPECT_THAT(ReadAll(Connect({standby})), ElementsAre("safe"));
}

TEST_P(StandbyTest, LeavesAPrimaryThatHasBecomeReadOnly) {
  std::string standby = AddSynchronousStandby();
  if (GetParam()) standby = server_.Do("standby add_pooler 10");
  // The standby is tried first, so a pooler has seen it read-only.
  const Plugin log = Connect({standby, front_});
  EXPECT_THAT(Connect({standby})->LastIndex().status(),
              IsError(Code::kUnavailable, "a standby is never used"));
  ASSERT_EQ(Append(log, {"old"}), Status::Ok());
  ASSERT_THAT(ReadAll(log), ElementsAre("old"));
  ASSERT_EQ(log->LastIndex().value(), 1u);
  server_.Do("configure default_transaction_read_only=on");
  server_.Do("standby promote");
  ASSERT_EQ(Append(Connect({standby}), {"new"}), Status::Ok());
  // The first call moves all connections, so none fails.
  EXPECT_EQ(log->LastIndex().value(), 2u);
  EXPECT_EQ(Append(log, {"moved"}), Status::Ok());
  EXPECT_THAT(ReadAll(log, 1), ElementsAre("new", "moved"));
}

TEST_F(FaultsTest, LeavesAReplacedPrimaryAndNeverReturns) {
  const std::string standby = AddSynchronousStandby();
  ASSERT_EQ(Append(Connect(), {"old"}), Status::Ok());
  const Plugin log = Connect({port_, standby}, 1s);
  ASSERT_TRUE(Eventually([&] { return log->LastIndex().ok(); }));
  server_.Do("standby promote");
  ASSERT_EQ(Append(Connect({standby}), {"new"}), Status::Ok());
  EXPECT_TRUE(Eventually([&] {
    const StatusOr<uint64_t> last = log->LastIndex();
    return last.ok() && *last == 2;
  }));
  server_.Do("configure synchronous_standby_names=");
  server_.Do("standby stop");
  EXPECT_TRUE(Eventually([&] {
    const Status status = Append(log, {"split"});
    EXPECT_FALSE(status.ok());
    return status.message().find("later timeline") != std::string::npos;
  }));
}

TEST_F(FaultsTest, ACommitThatWaitsBlocksNoOtherLogAndNoNotify) {
  AddSynchronousStandby();
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a"}), Status::Ok());
  server_.Do("standby stop");
  auto waiting =
      std::async(std::launch::async, [&] { return Append(log, {"b"}); });
  EXPECT_TRUE(AwaitWaitingCommit());
  // NOTIFY would hold a lock on object 0 of pg_database.
  EXPECT_EQ(server_.Sql("SELECT count(*) FROM pg_locks WHERE locktype NOT IN "
                        "('relation', 'transactionid', 'virtualxid')"),
            "0");
  server_.Do("standby start");
  EXPECT_EQ(waiting.get(), Status::Ok());
}

TEST_F(FaultsTest, AnotherWarningIsNoCancelledWait) {
  AddSynchronousStandby();
  server_.Sql(
      "ALTER ROLE postgres SET session_preload_libraries = auto_explain; "
      "ALTER ROLE postgres SET auto_explain.log_min_duration = 0; "
      "ALTER ROLE postgres SET auto_explain.log_level = warning");
  const Plugin log = Connect();
  EXPECT_EQ(Append(log, {"a"}), Status::Ok());
  EXPECT_EQ(Store(log, 1, "state"), Status::Ok());
  EXPECT_THAT(ReadAll(Connect()), ElementsAre("a"));
}

TEST_F(FaultsTest, IsLeaderReportsAFailoverOnceButNoRestart) {
  const Plugin log = Connect({port_, AddSynchronousStandby()});
  ASSERT_TRUE(log->IsLeader().value());
  server_.Do("restart");
  ASSERT_TRUE(log->IsLeader().value());
  server_.Do("stop");
  server_.Do("standby promote");
  EXPECT_THAT(log->IsLeader().status(),
              IsError(Code::kDataLoss, "failed over"));
  EXPECT_TRUE(log->IsLeader().value());
}

TEST_F(FaultsTest, SilentHostsCostNoTimeoutAndAreNamed) {
  server_.Do("silence");
  // Waiting for one of them would exceed the limit of the test.
  const Plugin log = Connect({relay_, relay_, port_}, 1h);
  EXPECT_EQ(Append(log, {"a"}), Status::Ok());
  EXPECT_EQ(Store(log, 1, ""), Status::Ok());
  const std::string stopped = server_.Do("add_standby");
  server_.Do("standby stop");
  // On a busy machine even a refusal may take longer than the timeout.
  std::string error;
  EXPECT_TRUE(Eventually([&] {
    error = Connect({relay_, stopped}, 200ms)->LastIndex().ToString();
    return error.find("port " + stopped + " failed") != std::string::npos;
  })) << error;
  EXPECT_THAT(error,
              HasSubstr("localhost port " + relay_ + ") did not respond"));
}

TEST_F(FaultsTest, FindsAStandbyThatIsPromotedWhileThePrimaryIsSilent) {
  const std::string standby = AddSynchronousStandby();
  ASSERT_EQ(Append(Connect(), {"a"}), Status::Ok());
  server_.Do("silence");
  const Plugin log = Connect({standby, relay_}, 1h);
  auto last = std::async(std::launch::async, [&] { return log->LastIndex(); });
  EXPECT_EQ(last.wait_for(300ms), std::future_status::timeout);
  server_.Do("standby promote");
  EXPECT_EQ(last.get().value(), 1u);
}

TEST_F(FaultsTest, TakesHostsFromAServiceFile) {
  const std::string path = ::testing::TempDir() + "/services";
  std::ofstream(path) << "[db]\nuser=postgres\nhost=127.0.0.1,127.0.0.1\nport="
                      << relay_ << "," << port_ << "\n";
  ASSERT_EQ(setenv("PGSERVICEFILE", path.c_str(), 1), 0);
  server_.Do("silence");
  EXPECT_EQ(Append(NewPostgresReplication("service=db", {.timeout = 1h}), {}),
            Status::Ok());
}

TEST_F(FaultsTest, LeavesNothingInTheSessionsOfAPooler) {
  server_.Do("configure default_transaction_isolation=serializable");
  const std::string pooler = server_.Do("add_pooler 1");
  const Plugin log = Connect({pooler}), other = Connect({pooler});
  ASSERT_EQ(Append(log, {"a", "b"}), Status::Ok());
  EXPECT_THAT(ReadAll(other), ElementsAre("a", "b"));
  EXPECT_TRUE(log->IsLeader().value());
  EXPECT_EQ(Store(log, 1, "state"), Status::Ok());
  EXPECT_EQ(other->FetchSnapshot(Discard).value(), 1u);
  EXPECT_EQ(log->Trim(1), Status::Ok());
  // The pool has one session, which all calls have used.
  EXPECT_EQ(server_.Do("sql_at " + pooler +
                       " SELECT name FROM pg_settings WHERE source = 'session' "
                       "AND name <> 'application_name' UNION ALL "
                       "SELECT name FROM pg_prepared_statements UNION ALL "
                       "SELECT pg_listening_channels()"),
            "");
}

TEST_F(FaultsTest, WorksWithAPublication) {
  server_.Sql("CREATE PUBLICATION everything FOR ALL TABLES");
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a"}), Status::Ok());
  EXPECT_TRUE(log->IsLeader().value());
  EXPECT_EQ(Store(log, 1, ""), Status::Ok());
  EXPECT_EQ(Store(log, 1, ""), Status::Ok());
  EXPECT_EQ(log->Trim(1), Status::Ok());
  EXPECT_EQ(server_.Sql("SELECT count(*) FROM pg_publication_tables"), "4");
}

TEST_F(FaultsTest, ReleasedStoresInOneSearchPathHaveALeaderEach) {
  CreateReleasedTables();
  server_.Sql("ALTER SCHEMA public RENAME TO staging; CREATE SCHEMA public");
  CreateReleasedTables();
  const auto connect = [&](const std::string& path) -> Plugin {
    return NewPostgresReplication(
        server_.conninfo() + " options=-csearch_path=" + path,
        {.timeout = 60s, .leader_ttl = 1h});
  };
  const Plugin production = connect("public");
  EXPECT_TRUE(production->IsLeader().value());
  EXPECT_TRUE(connect("staging,public")->IsLeader().value());
}

TEST_F(FaultsTest, OnlyTheOwnerUpgradesReleasedTables) {
  CreateReleasedTables();
  server_.Sql(
      "CREATE PUBLICATION everything FOR ALL TABLES; "
      "CREATE ROLE guest LOGIN PASSWORD 'guest'; "
      "GRANT ALL ON ALL TABLES IN SCHEMA public TO guest");
  server_.Sql("SELECT strata_append(ARRAY['old'::bytea])");
  // A role that does not own the tables cannot upgrade them.
  const Plugin guest =
      NewPostgresReplication(server_.conninfo() + " user=guest password=guest",
                             {.timeout = 60s, .leader_ttl = 1h});
  EXPECT_THAT(guest->IsLeader().status(),
              IsError(Code::kFailedPrecondition, "as the tables' owner"));
  const Plugin owner = Connect();
  EXPECT_EQ(Append(owner, {"new"}), Status::Ok());
  EXPECT_EQ(Append(guest, {"guest"}), Status::Ok());
  EXPECT_TRUE(guest->IsLeader().value());
  for (const Plugin& log : {guest, owner}) {
    EXPECT_THAT(ReadAll(log), ElementsAre("old", "new", "guest"));
  }
  EXPECT_EQ(server_.Sql("SELECT format, to_regproc('strata_write') "
                        "FROM strata_meta"),
            "1|strata_write");
}

TEST_F(FaultsTest, StopReleasesTheLeadership) {
  const Plugin first = Connect(), second = Connect();
  ASSERT_TRUE(first->IsLeader().value());
  ASSERT_FALSE(second->IsLeader().value());
  first->Stop();
  EXPECT_TRUE(Eventually([&] { return second->IsLeader().value(); }));
}

TEST_F(FaultsTest, ATransferMayTakeLongerThanTheTimeout) {
  const std::string large(600'000, 'x');  // takes three seconds
  ASSERT_EQ(Append(Connect(), {large}), Status::Ok());
  const Plugin log = Connect({relay_}, 2s);
  ASSERT_TRUE(Eventually([&] { return log->LastIndex().ok(); }));
  server_.Do("throttle 200000");
  EXPECT_TRUE(Eventually([&] { return ReadAll(log)[0] == large; }));
  EXPECT_TRUE(Eventually([&] { return Append(log, {large}).ok(); }));
}

TEST_F(FaultsTest, ABacklogArrivesInParts) {
  const std::string entry(10'000, 'x');
  ASSERT_EQ(Append(Connect(), std::vector<std::string_view>(300, entry)),
            Status::Ok());
  server_.Do("throttle 100000");
  const Plugin log = Connect({relay_});
  for (uint64_t after = 0; after < 20;) {
    const size_t count = log->Read(after, 4 << 20, 0s).value().size();
    ASSERT_THAT(count, AllOf(::testing::Ge(1u), ::testing::Le(10u)));
    after += count;
  }
}

TEST_F(FaultsTest, AnIdleInstanceDoesNotDownloadItsLastEntryAgain) {
  const std::string large(1 << 20, 'x');
  ASSERT_EQ(Append(Connect(), {large}), Status::Ok());
  const Plugin log = Connect({relay_});
  ASSERT_TRUE(ReadAll(log)[0] == large);
  const uint64_t before = std::stoull(server_.Do("forwarded_bytes"));
  for (int round = 0; round < 3; ++round) {  // what an idle store calls
    EXPECT_TRUE(log->Read(1, 4 << 20, 200ms).value().empty());
    EXPECT_TRUE(log->Read(0, 1, 0s).value().at(0).bytes == large);
  }
  EXPECT_LT(std::stoull(server_.Do("forwarded_bytes")) - before, 50'000u);
}

}  // namespace
}  // namespace strata
