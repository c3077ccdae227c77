#include "cmd/daemon/flags/config_file.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>

#include "cmd/daemon/flags/command_line.h"

namespace strata::daemon {
namespace {

using std::chrono::seconds;

// "flag=value" of each, one a line.
std::string Flags(const std::string& text) {
  std::vector<std::string> warnings;
  const auto values = ParseConfig(text, &warnings);
  if (!values.ok()) return values.status().message();
  std::string flags;
  for (const ConfigValue& value : *values) {
    flags += value.flag + "=" + value.value +
             (value.problem.empty() ? "" : "!" + value.problem) + "\n";
  }
  return flags;
}

TEST(ConfigFileTest, YamlAndJson) {
  const std::string expected =
      "name=abc\nsnapshot-count=7\nlog-outputs=stderr,/tmp/x\npre-vote=true\n";
  EXPECT_EQ(Flags("# a member\nname: abc\nsnapshot-count: 7\n"
                  "log-outputs: [stderr, \"/tmp/x\"]\npre-vote: true\n"
                  "wal-dir:\n"),
            expected);
  EXPECT_EQ(Flags(R"({"name": "abc", "snapshot-count": 7,
          "log-outputs": ["stderr", "/tmp/x"], "pre-vote": true})"),
            expected);
  EXPECT_EQ(Flags(""), "");
}

TEST(ConfigFileTest, Sections) {
  EXPECT_EQ(
      Flags("client-transport-security:\n  cert-file: c\n"
            "  client-cert-auth: true\n  allowed-cn: y\n"
            "peer-transport-security:\n  cert-file: p\n  allowed-cn: x\n"
            "discovery-config:\n  token: t\n  client:\n    endpoints: [a, b]\n"
            "    auth: {username: u}\n"),
      "cert-file=c\nclient-cert-auth=true\nclient-cert-allowed-cn=y\n"
      "peer-cert-file=p\npeer-cert-allowed-cn=x\n"
      "discovery-token=t\ndiscovery-endpoints=a,b\ndiscovery-user=u\n");
  // Explicit keys override merged ones.
  EXPECT_EQ(Flags("x: &tls {cert-file: c, key-file: k}\n"
                  "client-transport-security: {key-file: own, <<: *tls}\n"),
            "x=!is a section, not a value\ncert-file=c\nkey-file=own\n");
}

// Encodings and line ends from Windows, old editors and other locales.
TEST(ConfigFileTest, EncodingsAndLineEnds) {
  const std::string plain = "name: m\u00fc\nwal-dir: w\n";
  const std::string expected = "name=m\u00fc\nwal-dir=w\n";
  EXPECT_EQ(Flags("\xef\xbb\xbf" + plain), expected);
  EXPECT_EQ(Flags("name: m\u00fc\r\nwal-dir: w\r\n"), expected);
  EXPECT_EQ(Flags("# old\rname: m\u00fc\rwal-dir: w\r"), expected);
  std::string utf16 = "\xff\xfe";
  for (const char c : std::string("name: m\xfc\r\nwal-dir: w\r\n")) {
    utf16 += {c, '\0'};
  }
  EXPECT_EQ(Flags(utf16), expected);
  // The encoding of 0xfc is unknown, which does not matter in a comment.
  EXPECT_EQ(
      Flags("# f\xfcr\nname: m\xfc\n"),
      "name=m\xfc!in line 2 is not valid UTF-8; save the file as UTF-8\n");
}

TEST(ConfigFileTest, WhatIsNone) {
  EXPECT_EQ(Flags("just words"),
            "line 1, \"just words\": expected lines of the form key: value");
  EXPECT_EQ(Flags("name: {a: b}"), "name=!is a section, not a value\n");
  EXPECT_EQ(Flags("a:\n\tname: b\n"),
            "line 2, \"\\tname: b\": illegal map value; line 2 is indented "
            "with a tab; YAML requires spaces");
  EXPECT_EQ(Flags("wal-dir: w\nname:a\n"),
            "line 2, \"name:a\": expected a colon followed by a space");
  EXPECT_EQ(Flags("client-transport-security:\n  cert-file: c\n"
                  "  trusted-ca-file:/ca # all: of it"),
            "line 3, \"  trusted-ca-file:/ca # all: of it\": expected a colon "
            "followed by a space");
  EXPECT_EQ(Flags("wal-dir: w\nname:\n"), "wal-dir=w\n");
  EXPECT_EQ(Flags("client-transport-security: none\n"),
            "line 1, \"client-transport-security: none\": expected indented "
            "keys on separate lines below client-transport-security");
  EXPECT_NE(Flags("name:\u00a0a\nwal-dir: b\n").find("line 1 has a no-break "),
            std::string::npos);
  EXPECT_NE(
      Flags("// mine\n{\n\"name\": \"a\"}").find("line 1 is not a comment"),
      std::string::npos);
  std::vector<std::string> warnings;
  EXPECT_EQ(ReadConfigFile("/nonexistent/file", &warnings).status().code(),
            Code::kNotFound);
  // A container gets a directory in place of a missing file.
  EXPECT_FALSE(ReadConfigFile("/tmp", &warnings).ok());
  EXPECT_EQ(ReadConfigFile("/dev/zero", &warnings).status().code(),
            Code::kOutOfRange);
}

class ConfiguredTest : public testing::Test {
 protected:
  CommandLine Parse(const std::string& config,
                    std::vector<std::string> more = {},
                    std::map<std::string, std::string> env = {}) {
    const std::string path = testing::TempDir() + "config.yml";
    std::ofstream(path) << config;
    more.push_back("--config-file=" + path);
    return ParseCommandLine(more, env);
  }
};

// As in etcd, all other sources are then ignored.
TEST_F(ConfiguredTest, TheFileAlone) {
  const CommandLine line = Parse(
      "name: abc\nmax-txn-ops: 7\ngrpc-keepalive-min-time: 3000000000\n"
      "grpc-keepalive-timeout: 9s\n",
      {"--name=other", "--snapshot-count=5"}, {{"ETCD_MAX_WALS", "9"}});
  ASSERT_TRUE(line.serve) << line.error;
  EXPECT_EQ(line.options.node.name, "abc");
  EXPECT_EQ(line.options.node.data_dir, "abc.etcd");
  EXPECT_EQ(line.options.kv.max_txn_ops, 7);
  EXPECT_EQ(line.options.grpc.keepalive_min_time, seconds(3));
  EXPECT_EQ(line.options.grpc.keepalive_timeout, seconds(9));
  EXPECT_EQ(line.options.node.snapshot_count,
            node::NodeOptions().snapshot_count);
  EXPECT_EQ(line.options.node.max_wals, node::NodeOptions().max_wals);
}

TEST_F(ConfiguredTest, AnEmptyWordLeavesTheDefault) {
  const CommandLine line = Parse("initial-cluster-state: \"\"\n");
  ASSERT_TRUE(line.serve) << line.error;
  EXPECT_FALSE(line.options.join_existing);
}

// The keys of the file that comes with etcd 3.4, and some of later releases.
TEST_F(ConfiguredTest, TheKeysOfEtcdsOwnFile) {
  const CommandLine line = Parse(R"(
name: 'm0'
data-dir: d
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster: m0=http://localhost:2380
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-v2: true
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
self-signed-cert-validity: 1
debug: false
logger: zap
log-level: debug
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
socket-options:
  reuse-port: true
  reuse-address: true
feature-gates: LeaseCheckpoint=true
)");
  ASSERT_TRUE(line.serve) << line.error;
  EXPECT_EQ(line.options.node.name, "m0");
  EXPECT_TRUE(line.options.reuse_port);
  EXPECT_TRUE(line.options.node.lease_checkpoints);
  // One for the file itself, and one each for the unsupported enable-v2 and
  // enable-pprof.
  EXPECT_EQ(line.options.warnings.size(), 3U);
}

TEST_F(ConfiguredTest, ByTheEnvironment) {
  const std::string path = testing::TempDir() + "env.yml";
  std::ofstream(path) << "name: abc\n";
  const CommandLine line =
      ParseCommandLine({"--name=x"}, {{"ETCD_CONFIG_FILE", path}});
  ASSERT_TRUE(line.serve) << line.error;
  EXPECT_EQ(line.options.node.name, "abc");
}

// etcd starts despite all of these keys.
TEST_F(ConfiguredTest, KeysThatEtcdPassesOver) {
  const CommandLine line = Parse(
      "Name: abc\nWal-Dri: x\nlogging: {level: info}\n"
      "peer-transport-security:\n  peer-cert-file: ''\n");
  ASSERT_TRUE(line.serve) << line.error;
  EXPECT_EQ(line.options.node.name, "abc");
  const std::string unknown = "ignoring unknown key ";
  EXPECT_EQ(
      std::vector(line.options.warnings.begin() + 1,
                  line.options.warnings.end()),
      (std::vector<std::string>{
          unknown +
              "\"Wal-Dri\" in the configuration file; did you mean wal-dir?",
          unknown +
              "\"logging\" in the configuration file; did you mean logger?",
          unknown + "\"peer-transport-security: peer-cert-file\" in the "
                    "configuration file; did you mean peer-cert-file?"}));
}

TEST_F(ConfiguredTest, YamlsOwnNotations) {
  const CommandLine line = Parse(
      "quota-backend-bytes: 8e9\nsnapshot-count: 1_000\nmax-wals: 5.0\n"
      "backend-batch-interval: 1e8\npre-vote: no\nname: no\n"
      "auto-compaction-retention: 24\n"
      "listen-client-urls: http://127.0.0.1:1, HTTP://127.0.0.1:2\n");
  ASSERT_TRUE(line.serve) << line.error;
  const node::NodeOptions& node = line.options.node;
  EXPECT_EQ(node.quota_backend_bytes, 8'000'000'000);
  EXPECT_EQ(node.snapshot_count, 1000U);
  EXPECT_EQ(node.max_wals, 5U);
  EXPECT_EQ(node.batch_interval, std::chrono::milliseconds(100));
  EXPECT_FALSE(node.pre_vote);
  EXPECT_EQ(node.name, "no");
  EXPECT_EQ(node.auto_compaction.period, std::chrono::hours(24));
  EXPECT_EQ(line.options.client_urls.size(), 2U);
  // Only a command line must also set the advertised URLs.
  EXPECT_EQ(node.advertise_client_urls,
            std::vector<std::string>{"http://localhost:2379"});
}

// With a file, variables are ignored.
TEST_F(ConfiguredTest, VariablesBesideAFile) {
  EXPECT_TRUE(Parse("name: a\n", {}, {{"ETCD_MAX_WALS", "many"}}).serve);
}

TEST_F(ConfiguredTest, Refusals) {
  CommandLine line = Parse("snapshot-count: abc\n");
  EXPECT_EQ(line.exit_code, 1);
  EXPECT_NE(line.error.find("invalid value \"abc\" for snapshot-count"),
            std::string::npos)
      << line.error;
  line = Parse("name: [{a: b}]\n");
  EXPECT_EQ(line.exit_code, 1);
  EXPECT_NE(
      line.error.find("\"name\" has a list item that is not a plain value"),
      std::string::npos)
      << line.error;
  EXPECT_EQ(Parse("name: [1").exit_code, 1);
  EXPECT_EQ(ParseCommandLine({"--config-file=/none"}, {}).exit_code, 1);
  EXPECT_EQ(Parse("name: a\n", {"--no-such-flag"}).exit_code, 2);
}

}  // namespace
}  // namespace strata::daemon
