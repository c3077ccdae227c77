// What is specific to PostgreSQL, against a real server. The contract of
// strata::Replication is checked by the conformance kit.
#include "strata/postgres.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <numeric>
#include <string>
#include <string_view>
#include <vector>

#include "plugins/postgres/errors.h"
#include "tests/harness/plugin_calls.h"
#include "tests/harness/postgres_server.h"

namespace strata {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class PostgresTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { server_ = std::make_unique<PostgresServer>(); }
  static void TearDownTestSuite() { server_ = nullptr; }
  void TearDown() override { server_->Do("heal"); }

  // `settings` override those of the server's connection string.
  Plugin Connect(const std::string& settings = "") {
    return NewPostgresReplication(server_->conninfo() + " " + settings,
                                  options_);
  }
  Plugin ConnectByRelay(Duration timeout = 60s) {
    PostgresOptions options = options_;
    options.timeout = timeout;
    return NewPostgresReplication(server_->relayed_conninfo(), options);
  }
  // @ stands for the log's name.
  std::string Sql(std::string sql) {
    for (size_t at; (at = sql.find('@')) != std::string::npos;) {
      sql.replace(at, 1, options_.name);
    }
    return server_->Sql(sql);
  }

  static inline std::unique_ptr<PostgresServer> server_;
  static inline int logs_ = 0;
  PostgresOptions options_ = {.name = "log" + std::to_string(++logs_),
                              .timeout = 60s};
};

TEST_F(PostgresTest, ReadsTheServersClock) {
  const Timestamp before = std::chrono::system_clock::now();
  const Timestamp read = Connect()->ReadClock().value();
  EXPECT_TRUE(before <= read && read <= std::chrono::system_clock::now());
}

TEST_F(PostgresTest, TablesAreAsDocumented) {
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a", "b", "c"}), Status::Ok());
  ASSERT_EQ(Store(log, 1, "old"), Status::Ok());
  ASSERT_EQ(Store(log, 2, "\1\2\3"), Status::Ok());
  ASSERT_EQ(log->Trim(UINT64_MAX), Status::Ok());
  ASSERT_TRUE(log->IsLeader().value());
  EXPECT_EQ(Sql("SELECT * FROM @_meta"), "1|t");
  EXPECT_EQ(Sql("SELECT log_index, appended_at < now(), entry FROM @_log"),
            "3|t|\\x63");
  EXPECT_EQ(Sql("SELECT log_index, upload > 0, chunk, is_last, bytes "
                "FROM @_snapshot"),
            "2|t|0|t|\\x010203");
  EXPECT_EQ(Sql("SELECT announcement IS NULL, "
                "round(extract(epoch FROM expires_at - renewed_at)) "
                "FROM @_alive"),
            "t|3");
}

TEST_F(PostgresTest, LogsWithOtherNamesAreIndependent) {
  const Plugin first = Connect();
  options_.name = std::string(40, '9');
  const Plugin second = Connect();
  const std::string bytes("'); --\\\0\xff", 9);
  ASSERT_EQ(Append(first, {bytes, ""}), Status::Ok());
  ASSERT_EQ(Append(second, {"other"}), Status::Ok());
  EXPECT_THAT(ReadAll(first), ElementsAre(bytes, ""));
  EXPECT_THAT(ReadAll(second), ElementsAre("other"));
  EXPECT_TRUE(first->IsLeader().value());
  EXPECT_TRUE(second->IsLeader().value());
}

TEST_F(PostgresTest, InstancesCreateTheTablesConcurrently) {
  std::vector<std::future<Status>> results(8);
  for (auto& result : results) {
    result = std::async(std::launch::async,
                        [&] { return Append(Connect(), {"x"}); });
  }
  for (auto& result : results) EXPECT_EQ(result.get(), Status::Ok());
  EXPECT_EQ(ReadAll(Connect()).size(), 8u);
}

TEST_F(PostgresTest, ContinuesALogThatIsTrimmedEmpty) {
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, std::vector<std::string_view>(1500, "x")),
            Status::Ok());
  EXPECT_THAT(Store(log, 1501, ""),
              IsError(Code::kInvalidArgument, "the log ends at 1500"));
  ASSERT_EQ(Store(log, 1500, ""), Status::Ok());
  ASSERT_EQ(log->Trim(1500), Status::Ok());
  EXPECT_EQ(Sql("SELECT count(*) FROM @_log"), "0");
  EXPECT_EQ(log->Read(1499, 1, 0s).status().code(), Code::kOutOfRange);
  EXPECT_EQ(log->LastIndex().value(), 1500u);
  EXPECT_THAT(ReadAll(log, 1500), ElementsAre());
  EXPECT_THAT(ReadAll(log, UINT64_MAX), ElementsAre());
  ASSERT_EQ(Append(log, {"next"}), Status::Ok());
  EXPECT_THAT(ReadAll(log, 1500), ElementsAre("next"));
}

TEST_F(PostgresTest, OverridesUnsafeDefaultsOfTheDatabase) {
  ASSERT_TRUE(Connect()->LastIndex().ok());
  Sql("ALTER TABLE @_log ADD mode text DEFAULT "
      "current_setting('synchronous_commit') || ' ' || "
      "current_setting('transaction_isolation')");
  for (const std::string mode : {"off", "local", "remote_apply"}) {
    ASSERT_EQ(Append(Connect("options='-c synchronous_commit=" + mode +
                             " -c default_transaction_isolation=serializable'"),
                     {"x"}),
              Status::Ok());
  }
  EXPECT_EQ(Sql("SELECT mode FROM @_log ORDER BY log_index"),
            "on read committed;on read committed;remote_apply read committed");
}

TEST_F(PostgresTest, NeverUsesAStandby) {
  ASSERT_EQ(Append(Connect(), {"a"}), Status::Ok());
  const std::string standby = server_->Do("add_standby");
  EXPECT_THAT(
      Connect("target_session_attrs=any port=" + standby)->LastIndex().status(),
      IsError(Code::kUnavailable, "a standby is never used"));
  EXPECT_EQ(Append(Connect("host=127.0.0.1,127.0.0.1 port=" + standby + "," +
                           Sql("SHOW port")),
                   {"b"}),
            Status::Ok());
}

TEST_F(PostgresTest, AWaitingReadFindsTheEntriesOfOthers) {
  const Plugin reader = Connect();
  ASSERT_THAT(ReadAll(reader), ElementsAre());
  auto read = std::async(std::launch::async,
                         [&] { return reader->Read(0, 1, Duration::max()); });
  EXPECT_EQ(read.wait_for(100ms), std::future_status::timeout);
  Sql("INSERT INTO @_log VALUES (1, now(), 'unannounced')");
  EXPECT_EQ(read.get().value().size(), 1u);
}

TEST_F(PostgresTest, ReconnectsAfterARestartAndAfterKill) {
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a"}), Status::Ok());
  ASSERT_THAT(ReadAll(log), ElementsAre("a"));
  server_->Do("restart");
  ASSERT_EQ(Append(log, {"b"}), Status::Ok());
  server_->Do("kill");
  EXPECT_THAT(Append(log, {"c"}), IsError(Code::kUnavailable, "refused"));
  server_->Do("start");
  ASSERT_EQ(Append(log, {"d"}), Status::Ok());
  EXPECT_THAT(ReadAll(log), ElementsAre("a", "b", "d"));
}

TEST_F(PostgresTest, CallsTimeOutOnASilentNetwork) {
  const Plugin log = ConnectByRelay(500ms);
  ASSERT_TRUE(Eventually([&] { return Append(log, {}).ok(); }));
  server_->Do("silence");
  const auto timed_out = IsError(Code::kUnavailable, "within 500 ms");
  // On an open connection, with more than the socket's buffers hold.
  EXPECT_THAT(Append(log, {std::string(32 << 20, 'x')}), timed_out);
  // While connecting.
  EXPECT_THAT(log->LastIndex().status(), timed_out);
  server_->Do("heal");
  EXPECT_TRUE(Eventually([&] { return log->LastIndex().ok(); }));
}

TEST_F(PostgresTest, ConnectTimeoutLimitsALogin) {
  server_->Do("silence");
  const Plugin log = NewPostgresReplication(
      server_->relayed_conninfo() + " connect_timeout=1", options_);
  EXPECT_THAT(log->LastIndex().status(),
              IsError(Code::kUnavailable, "within 2000 ms (connect_timeout)"));
}

TEST_F(PostgresTest, SkipsASilentHost) {
  server_->Do("silence");
  const std::string& relayed = server_->relayed_conninfo();
  const std::string silent =
      std::to_string(std::stoi(relayed.substr(relayed.find("port=") + 5)));
  options_.timeout = 1s;  // less than the 2 s that libpq gives the first host
  const Plugin log = Connect("host=127.0.0.1,127.0.0.1 port=" + silent + "," +
                             Sql("SHOW port"));
  EXPECT_TRUE(Eventually([&] { return log->LastIndex().ok(); }));
}

TEST_F(PostgresTest, StopInterruptsCallsOnASilentNetwork) {
  const Plugin log = ConnectByRelay(1h);
  ASSERT_TRUE(log->LastIndex().ok());
  server_->Do("silence");
  auto waiting =
      std::async(std::launch::async, [&] { return log->LastIndex().status(); });
  auto connecting =
      std::async(std::launch::async, [&] { return Append(log, {"x"}); });
  EXPECT_EQ(waiting.wait_for(200ms), std::future_status::timeout);
  log->Stop();
  EXPECT_THAT(waiting.get(), IsError(Code::kUnavailable, "stopped"));
  EXPECT_THAT(connecting.get(), IsError(Code::kUnavailable, "stopped"));
}

TEST_F(PostgresTest, AnInstanceThatStallsBeforeItsCommitBlocksNoOther) {
  const Plugin stalled = ConnectByRelay(), other = Connect();
  ASSERT_EQ(Append(stalled, {"a"}), Status::Ok());
  Sql("CREATE ROLE guest LOGIN PASSWORD 'guest'; "
      "GRANT ALL ON @_meta, @_log, @_snapshot TO guest");
  server_->Do("stall_before_commit");
  auto lost =
      std::async(std::launch::async, [&] { return Append(stalled, {"b"}); });
  ASSERT_TRUE(Eventually([&] {
    return Sql("SELECT count(*) FROM pg_stat_activity WHERE backend_xid IS NOT "
               "NULL AND wait_event = 'ClientRead'") == "1";
  }));
  // Another role may not end the session, and reports the lock.
  options_.timeout = 1500ms;
  const Plugin guest = Connect("user=guest password=guest");
  EXPECT_TRUE(Eventually([&] {
    return Append(guest, {}).message().find("waiting for a lock") !=
           std::string::npos;
  }));
  EXPECT_EQ(Append(other, {"c"}), Status::Ok());
  server_->Do("heal");
  EXPECT_EQ(lost.get().code(), Code::kUnavailable);
  EXPECT_THAT(ReadAll(other), ElementsAre("a", "c"));
  EXPECT_THAT(ReadAll(stalled, 1), ElementsAre("c"));
}

// OpenSSL runs its own exit handlers just before it frees its state. Version 4
// has none.
#if OPENSSL_VERSION_MAJOR < 4
TEST_F(PostgresTest, ExitDisconnectsBeforeOpenSslEnds) {
  const auto exit_while_connected = [&] {
    static const Plugin* const log = new Plugin(Connect());
    if (!Append(*log, {"a"}).ok()) _exit(2);
    OPENSSL_atexit([] {
      std::cerr << (*log)->LastIndex().status().message();
      _exit(0);
    });
    std::exit(1);
  };
  EXPECT_EXIT(exit_while_connected(), ::testing::ExitedWithCode(0),
              "the plug-in is stopped");
}
#endif

TEST_F(PostgresTest, WorksOverTls) {
  server_->Do("enable_tls");
  const Plugin log = Connect("sslmode=require");
  const std::string large(3 << 20, 'x');
  ASSERT_EQ(Append(log, {large}), Status::Ok());
  EXPECT_TRUE(ReadAll(log) == std::vector<std::string>{large});
}

TEST_F(PostgresTest, AnInstanceThatStallsInASnapshotBlocksNoOther) {
  const Plugin stalled = Connect(), other = Connect();
  ASSERT_EQ(Append(other, {"a"}), Status::Ok());
  const auto write = [&](const Replication::Sink& sink) {
    STRATA_RETURN_IF_ERROR(sink(std::string(3 << 20, 'x')));
    STRATA_RETURN_IF_ERROR(Append(other, {"b"}));
    STRATA_RETURN_IF_ERROR(Store(other, 1, "same index"));
    STRATA_RETURN_IF_ERROR(Store(other, 2, "newer"));
    return other->Trim(2);
  };
  ASSERT_EQ(stalled->StoreSnapshot(1, write), Status::Ok());
  EXPECT_EQ(Sql("SELECT log_index, length(bytes) FROM @_snapshot"), "2|5");
}

TEST_F(PostgresTest, ASnapshotIsReadInChunksWhileItIsReplaced) {
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a", "b"}), Status::Ok());
  ASSERT_EQ(Store(log, 1, std::string((2 << 20) + 7, 'x')), Status::Ok());
  std::vector<size_t> sizes;
  const auto sink = [&](std::string_view piece) {
    sizes.push_back(piece.size());
    return Store(log, 2, "newer");
  };
  EXPECT_EQ(log->FetchSnapshot(sink).value(), 1u);
  // The pieces start small, and grow with the speed of the link.
  EXPECT_EQ(sizes.front(), 64u << 10);
  EXPECT_LE(*std::max_element(sizes.begin(), sizes.end()), 1u << 20);
  EXPECT_EQ(std::accumulate(sizes.begin(), sizes.end(), size_t{0}),
            (2u << 20) + 7);
}

TEST_F(PostgresTest, ACutConnectionLeavesNoPartOfASnapshot) {
  const Plugin log = ConnectByRelay();
  ASSERT_EQ(Append(log, {"a"}), Status::Ok());
  const auto write = [&](const Replication::Sink& sink) {
    for (const char* command : {"cut", "heal", "heal"}) {
      sink(std::string(1 << 20, 'x')).IgnoreError();
      server_->Do(command);
    }
    return Status::Ok();
  };
  EXPECT_EQ(log->StoreSnapshot(1, write).code(), Code::kUnavailable);
  EXPECT_EQ(log->FetchSnapshot(Discard).status().code(), Code::kNotFound);
}

TEST_F(PostgresTest, AFailedOrReplacedSnapshotFreesItsSpaceWithoutVacuum) {
  const auto megabytes = [&] {
    return Sql(
        "SELECT div(sum(pg_total_relation_size(oid)), 1 << 20) FROM pg_class "
        "WHERE relkind = 'r' AND starts_with(relname, '@_snapshot')");
  };
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a"}), Status::Ok());
  const std::string large(3 << 20, 'x');
  const auto fail = [&](const Replication::Sink& sink) {
    STRATA_RETURN_IF_ERROR(sink(large));
    return UnavailableError("the writer has failed");
  };
  Sql("CREATE ROLE backup; GRANT SELECT ON @_snapshot TO backup");
  // With a publication, the chunks stay in one table.
  for (const bool published : {false, true}) {
    if (published) Sql("CREATE PUBLICATION @ FOR TABLE ONLY @_snapshot");
    EXPECT_FALSE(log->StoreSnapshot(1, fail).ok());
    EXPECT_EQ(megabytes(), "0");
    ASSERT_EQ(Store(log, 1, large), Status::Ok());
    EXPECT_EQ(Sql("SELECT DISTINCT tableoid = '@_snapshot'::regclass, "
                  "has_table_privilege('backup', tableoid, 'SELECT') FROM "
                  "@_snapshot"),
              published ? "t|t" : "f|t");
    EXPECT_EQ(megabytes(), "3");
    if (published) Sql("DROP PUBLICATION @");
    ASSERT_EQ(Store(log, 1, "small"), Status::Ok());
    EXPECT_EQ(megabytes(), "0");
  }
}

TEST_F(PostgresTest, AnEarlierReleaseReplacesASnapshotAndTakesTheLead) {
  options_.leader_ttl = 1h;
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a", "b"}), Status::Ok());
  ASSERT_EQ(Store(log, 1, "old"), Status::Ok());
  ASSERT_TRUE(log->IsLeader().value());
  Sql("INSERT INTO @_snapshot VALUES (2, txid_current(), 0, true, 'new'); "
      "DELETE FROM @_snapshot WHERE ctid = ANY (ARRAY("
      "SELECT ctid FROM @_snapshot WHERE log_index < 2)); "
      "UPDATE @_leader SET expires_at = 'infinity'");
  EXPECT_EQ(Sql("SELECT log_index FROM @_snapshot"), "2");
  EXPECT_FALSE(log->IsLeader().value());
}

TEST_F(PostgresTest, LeadershipPassesOnWhenTheLeaseEnds) {
  options_.leader_ttl = 1h;
  const Plugin first = Connect();
  options_.leader_ttl = 100ms;
  const Plugin second = Connect();
  EXPECT_TRUE(first->IsLeader().value());
  server_->Do("restart");
  EXPECT_FALSE(second->IsLeader().value());
  EXPECT_TRUE(first->IsLeader().value());
  // As if the database's clock had been set back.
  Sql("UPDATE @_alive SET renewed_at = renewed_at + '30 min'");
  EXPECT_TRUE(second->IsLeader().value());
  // The second is still connected, but no longer calls.
  EXPECT_TRUE(Eventually([&] { return first->IsLeader().value(); }));
  EXPECT_FALSE(second->IsLeader().value());
}

TEST_F(PostgresTest, ReportsCommitsThatTheDatabaseLost) {
  const Plugin early = Connect(), late = Connect();
  ASSERT_EQ(Append(early, {"a", "b"}), Status::Ok());
  ASSERT_EQ(ReadAll(early), ReadAll(late));
  Sql("DELETE FROM @_log WHERE log_index = 2");
  const auto lost = IsError(Code::kDataLoss, "lost committed entry 2");
  EXPECT_THAT(early->LastIndex().status(), lost);
  EXPECT_THAT(Append(early, {"x"}), lost);
  ASSERT_EQ(Append(Connect(), {"c", "d"}), Status::Ok());
  EXPECT_THAT(late->Read(2, 1, 0s).status(), lost);
  EXPECT_THAT(late->Read(2, 1, 0s).status(), lost);
  // A caller that can do without the entry continues before it.
  EXPECT_THAT(ReadAll(late, 1), ElementsAre("c", "d"));
  EXPECT_EQ(Append(late, {"e"}), Status::Ok());
}

TEST_F(PostgresTest, ReportsDeletedRowsAndDroppedTables) {
  const Plugin log = Connect();
  ASSERT_EQ(Append(log, {"a", "b", "c"}), Status::Ok());
  ASSERT_EQ(Store(log, 1, std::string(1 << 20, 'x')), Status::Ok());
  Sql("DELETE FROM @_log WHERE log_index = 2; "
      "SET session_replication_role = replica; "  // no trigger runs
      "DELETE FROM @_snapshot WHERE is_last");
  const Plugin reader = Connect();  // the writer remembers its batch
  EXPECT_THAT(ReadAll(reader), ElementsAre("a"));
  EXPECT_THAT(reader->Read(1, 1, 0s).status(),
              IsError(Code::kDataLoss, "entry 2 was deleted"));
  EXPECT_THAT(log->FetchSnapshot(Discard).status(),
              IsError(Code::kDataLoss, "lacks chunk"));
  Sql("DROP TABLE @_meta, @_log, @_snapshot, @_leader CASCADE");
  const auto dropped = IsError(Code::kFailedPrecondition, "dropped");
  EXPECT_THAT(Append(log, {"d"}), dropped);
  EXPECT_THAT(log->LastIndex().status(), dropped);  // on a new connection
  EXPECT_EQ(Connect()->LastIndex().value(), 0u);
}

TEST_F(PostgresTest, RefusesOtherTables) {
  const auto error = [&] { return Connect()->LastIndex().status(); };
  Sql("CREATE TABLE @_log (line text)");
  EXPECT_THAT(error(), IsError(Code::kFailedPrecondition, "choose another"));
  Sql("CREATE TABLE @_meta (line text)");
  EXPECT_THAT(error(), IsError(Code::kFailedPrecondition, "is not Strata's"));
  Sql("DROP TABLE @_log, @_meta");
  const Plugin connected = Connect();
  ASSERT_EQ(Append(connected, {"a"}), Status::Ok());
  Sql("UPDATE @_meta SET format = 2");
  EXPECT_THAT(error(), IsError(Code::kFailedPrecondition, "has format 2"));
  EXPECT_EQ(Append(connected, {"b"}).code(), Code::kFailedPrecondition);
}

TEST_F(PostgresTest, ExplainsLoginsAndPrivileges) {
  const auto error = [&](const std::string& settings) {
    Status status = Connect(settings)->LastIndex().status();
    EXPECT_THAT(status.ToString(), Not(HasSubstr("s3cr3t")));
    return status;
  };
  Sql("CREATE ROLE app LOGIN PASSWORD 's3cr3t'");
  const std::string app = "user=app password=s3cr3t";
  EXPECT_THAT(error(app + "x"),
              IsError(Code::kUnauthenticated, "check the user and password"));
  EXPECT_THAT(error(app + " dbname=missing"),
              IsError(Code::kFailedPrecondition, "create the database"));
  EXPECT_THAT(error(app), IsError(Code::kPermissionDenied, "CREATE on the"));
  ASSERT_TRUE(Connect()->LastIndex().ok());
  EXPECT_THAT(error(app), IsError(Code::kPermissionDenied, "SELECT, INSERT"));
  Sql("CREATE DATABASE closed ALLOW_CONNECTIONS false");
  EXPECT_THAT(error(app + " dbname=closed"),
              IsError(Code::kUnavailable, "allows connections again"));
  Sql("GRANT SELECT, INSERT, UPDATE, DELETE "
      "ON @_meta, @_log, @_snapshot, @_leader, @_alive TO app");
  const Plugin log = Connect(app);
  EXPECT_EQ(Append(log, {"a"}), Status::Ok());
  EXPECT_EQ(Store(log, 1, "state"), Status::Ok());
  EXPECT_EQ(log->Trim(1), Status::Ok());
  EXPECT_TRUE(log->IsLeader().value());
}

TEST_F(PostgresTest, AcceptsUrisAndNeverQuotesAMalformedString) {
  const std::string address = "127.0.0.1:" + Sql("SHOW port");
  const auto status = [&](const std::string& connection) {
    return NewPostgresReplication(connection, options_)->LastIndex().status();
  };
  EXPECT_EQ(status("postgresql://postgres:a%40b@" + address), Status::Ok());
  server_->Sql("CREATE ROLE \"a@b\" LOGIN SUPERUSER PASSWORD 'cloud'");
  EXPECT_EQ(
      status("postgresql://" + address + "/postgres?user=a@b&password=cloud"),
      Status::Ok());
  EXPECT_EQ(status(server_->conninfo() + " options=-capp.password=x"),
            Status::Ok());
  // Valid, but the database's name may be the rest of a password.
  const Status doubtful =
      status("postgresql://postgres:my@" + address + "/s3cr3t@" + address);
  EXPECT_EQ(doubtful.code(), Code::kFailedPrecondition);
  EXPECT_THAT(doubtful.ToString(), Not(HasSubstr("s3cr3t")));
  for (const std::string& connection :
       {server_->conninfo() + " password=my s3cr3t",
        server_->conninfo() + " password=my s3cr3t=x",
        "postgresql://" + address + "/?password=my&s3cr3t=x",
        server_->conninfo() + " user= password=s3cr3t",
        "postgresql://app:s3cr3t%zz@" + address,
        "postgresql://app:my@s3cr3t@" + address,
        "postgresql://app:s3cr3t/x@" + address}) {
    EXPECT_EQ(status(connection).code(), Code::kInvalidArgument) << connection;
    EXPECT_THAT(status(connection).ToString(), Not(HasSubstr("s3cr3t")));
  }
}

TEST_F(PostgresTest, NamesAParameterThatLibpqRefuses) {
  for (const std::string name :
       {"search_path", "sslmode", "gssencmode", "port", "keepalives_idle"}) {
    for (const std::string start :
         {"host=127.0.0.1 port=1 ", "postgresql://a:b@127.0.0.1:1/c?"}) {
      EXPECT_THAT(
          NewPostgresReplication(start + name + "=x")->LastIndex().status(),
          IsError(Code::kInvalidArgument, name));
    }
  }
}

TEST(LoginErrorTest, DecidesByTheSqlstateInAnyLanguage) {
  EXPECT_THAT(
      postgres::LoginError(
          "Verbindung zum Server fehlgeschlagen: FATAL:  3D000: Datenbank "
          "existiert nicht\nORT:  InitPostgres, postinit.c:948\n",
          false),
      IsError(Code::kFailedPrecondition,
              "FATAL: Datenbank existiert nicht; create the database"));
  EXPECT_EQ(
      postgres::LoginError("FATAL:  57P03: database \"a\" is starting\n", false)
          .code(),
      Code::kUnavailable);
}

TEST_F(PostgresTest, UsesANewStoreOnlyFromTheFirstSchema) {
  ASSERT_EQ(Append(Connect(), {"production"}), Status::Ok());
  Sql("CREATE SCHEMA staging");
  const std::string both = "options=-csearch_path=staging,public";
  EXPECT_THAT(
      Append(Connect(both), {"staging"}),
      IsError(Code::kFailedPrecondition,
              "schema staging, but the log's tables are in the schema public"));
  ASSERT_EQ(Append(Connect("options=-csearch_path=staging"), {"staging"}),
            Status::Ok());
  EXPECT_THAT(ReadAll(Connect(both)), ElementsAre("staging"));
  EXPECT_THAT(ReadAll(Connect()), ElementsAre("production"));
}

TEST_F(PostgresTest, ATransferOutlastsTheTimeLimitsOfTheRole) {
  if (Sql("SELECT current_setting('transaction_timeout', true)").empty()) {
    return;  // newest_postgres_test has this setting
  }
  ASSERT_EQ(Append(Connect(), {"a"}), Status::Ok());
  const Plugin log = Connect("options=-ctransaction_timeout=1s");
  const auto slowly = [&](std::string_view) {
    Sql("SELECT pg_sleep(1.1)");
    return Status::Ok();
  };
  const auto write = [&](const Replication::Sink& sink) {
    STRATA_RETURN_IF_ERROR(slowly(""));
    return sink("state");
  };
  // On a busy machine the limit may end a login.
  EXPECT_TRUE(Eventually([&] { return log->StoreSnapshot(1, write).ok(); }));
  EXPECT_TRUE(Eventually([&] { return log->FetchSnapshot(slowly).ok(); }));
}

TEST_F(PostgresTest, SaysWhyTheServerEndedATransfer) {
  const Plugin log = Connect("application_name=ended");
  ASSERT_EQ(Append(Connect(), {"a"}), Status::Ok());
  const auto write = [&](const Replication::Sink&) {
    const std::string sessions =
        " FROM pg_stat_activity WHERE application_name = 'ended'";
    Sql("SELECT pg_terminate_backend(pid)" + sessions);
    EXPECT_TRUE(
        Eventually([&] { return Sql("SELECT pid" + sessions).empty(); }));
    return Status::Ok();
  };
  EXPECT_THAT(log->StoreSnapshot(1, write),
              IsError(Code::kUnavailable, "administrator command"));
}

TEST_F(PostgresTest, RefusesInvalidOptions) {
  const auto error = [&](const PostgresOptions& options) {
    return Append(NewPostgresReplication(server_->conninfo(), options), {"x"});
  };
  for (const std::string& name :
       std::vector<std::string>{"", "Upper", "a\"b", std::string(41, 'a')}) {
    EXPECT_THAT(error({.name = name}), IsError(Code::kInvalidArgument, "name"));
  }
  EXPECT_THAT(error({.timeout = 99ms}),
              IsError(Code::kInvalidArgument, "timeout"));
  EXPECT_THAT(error({.leader_ttl = 61min}),
              IsError(Code::kInvalidArgument, "leader_ttl"));
}

}  // namespace
}  // namespace strata
