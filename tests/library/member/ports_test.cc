#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <string>
#include <vector>

#include "tests/library/member/cluster.h"

namespace strata::member_test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string Etcdctl(const std::string& url, const std::string& arguments) {
  return Shell("etcdctl --dial-timeout=30s --command-timeout=30s --endpoints=" +
               url + " " + arguments);
}

TEST_F(ClusterTest, ClientPortsServeEtcdsApiMetricsAndTheConsole) {
  const std::string url = options_[0].client_url = NewUrl();
  const std::string metrics = options_[1].metrics_url = NewUrl();
  StartAll();
  EXPECT_EQ(Etcdctl(url, "put k v"), "OK\n");
  EXPECT_EQ(Text(at(2)->Get("k")), "v");
  EXPECT_THAT(Etcdctl(url, "member list"),
              HasSubstr("started, c, " + urls_[2]));
  EXPECT_THAT(Shell("curl -sfL " + url + "/console"), HasSubstr("<html"));
  // Each member counts for itself.
  EXPECT_THAT(Shell("curl -sf " + url + "/metrics"),
              HasSubstr("grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\","
                        "grpc_type=\"unary\"} 1\n"));
  const std::string page = Shell("curl -sf " + metrics + "/metrics");
  EXPECT_THAT(page, HasSubstr("etcd_server_has_leader 1"));
  EXPECT_THAT(page, testing::Not(HasSubstr(
                        "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\","
                        "grpc_type=\"unary\"} 1\n")));
  EXPECT_THAT(Shell("curl -sf " + metrics + "/health"), HasSubstr("true"));
  EXPECT_THAT(Shell("curl -sfL " + metrics + "/console"), StartsWith("failed"));
}

TEST_F(ClusterTest, TheProgramActsAsRootAndClientsMustLogIn) {
  const std::string url = options_[0].client_url = NewUrl();
  for (MemberOptions& options : options_) options.peers.erase("c");
  Start(0);
  Start(1);
  Ready(0);
  MakeLeader(0);
  EXPECT_THAT(Etcdctl(url, "user add root:secret"), HasSubstr("created"));
  EXPECT_THAT(Etcdctl(url, "auth enable"), HasSubstr("Enabled"));
  EXPECT_THAT(Etcdctl(url, "put k v"), StartsWith("failed"));
  const LeaseId lease = at(1)->GrantLease(600).value();
  EXPECT_TRUE(at(1)->Put({.key = "k", .value = "v", .lease = lease}).ok());
  EXPECT_EQ(at(1)->GetLease(lease).value().keys.size(), 1u);
  EXPECT_EQ(Etcdctl(url, "--user=root:secret get k"), "k\nv\n");

  const MemberId id = at(1)->AddLearner(urls_[2]).value();
  options_[2].peers["c"] = urls_[2];
  options_[2].join = true;
  Start(2);
  Ready(2);
  EXPECT_TRUE(Eventually([&] { return at(1)->PromoteLearner(id).ok(); }));
}

TEST_F(ClusterTest, TlsAdmitsOnlyCertificatesOfTheCa) {
  const MemberTlsOptions ours = Certificate("ours");
  for (const char* name : {"a", "b", "c"}) {
    const std::string url = NewUrl("https");
    for (MemberOptions& options : options_) {
      options.peers[name] = url;
      options.peer_tls = ours;
    }
  }
  options_[2].peer_tls = Certificate("theirs");
  options_[2].peer_tls.ca_file = ours.ca_file;
  const std::string url = options_[0].client_url = NewUrl("https");
  options_[0].client_tls = ours;
  for (const size_t i : {0u, 1u, 2u}) Start(i);
  MustPut(at(1), "k", "v");
  EXPECT_EQ(at(2)->WaitReady(std::chrono::seconds(1)).code(),
            Code::kDeadlineExceeded);

  EXPECT_EQ(
      Etcdctl(url, "--cacert=" + ours.ca_file + " --cert=" + ours.cert_file +
                       " --key=" + ours.key_file + " get k"),
      "k\nv\n");
  EXPECT_THAT(
      Shell("curl -sf --cacert " + ours.ca_file + " " + url + "/health"),
      StartsWith("failed"));
}

TEST_F(ClusterTest, StratadIsAMemberLikeAnyOther) {
  const std::string url = NewUrl();
  std::vector<std::string> arguments = {
      Given("STRATAD"),
      "--name=c",
      "--log-level=error",
      "--data-dir=" + directories_[2],
      "--listen-client-urls=" + url,
      "--advertise-client-urls=" + url,
      "--listen-peer-urls=" + urls_[2],
      "--initial-advertise-peer-urls=" + urls_[2],
      "--initial-cluster=a=" + urls_[0] + ",b=" + urls_[1] + ",c=" + urls_[2]};
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  Start(0);
  pid_t pid = 0;
  ASSERT_EQ(posix_spawn(&pid, argv[0], nullptr, nullptr, argv.data(), environ),
            0);
  MustPut(at(0), "k", "v");
  EXPECT_EQ(Etcdctl(url, "get k"), "k\nv\n");
  kill(pid, SIGTERM);
  int status = -1;
  waitpid(pid, &status, 0);
  EXPECT_EQ(status, 0);
}

TEST(ExampleTest, TheManualsProgramRuns) {
  EXPECT_EQ(Shell(Given("EXAMPLE") + " " + NewDirectory() + " " + NewUrl() +
                  " " + NewUrl()),
            "b reads blue\nthe local store reads red\n");
}

}  // namespace
}  // namespace strata::member_test
