#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/harness/memory_log.h"
#include "tests/library/member/cluster.h"

namespace strata::member_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(StartTest, AnInvalidOptionIsNamedAndCreatesNothing) {
  const std::string url = NewUrl();
  const std::vector<std::pair<std::string, MemberOptions>> cases = {
      {"MemberOptions::name", {.name = "a,b"}},
      {"MemberOptions::name", {.name = ""}},
      {"MemberOptions::peers", {.name = "a", .peers = {{"b", url}}}},
      {"MemberOptions::peers", {.peers = {{"default", "nowhere"}}}},
      {"MemberOptions::peers", {.peers = {{"default", url + "," + url}}}},
      {"MemberOptions::peers", {.peers = {{"default", url}, {"=", url}}}},
      {"MemberOptions::peers", {.peers = {{"default", url}}, .join = true}},
      {"MemberOptions::peers", {.listen_peer_url = url}},
      {"MemberOptions::peers", {.auto_rejoin = true}},
      {"same URLs", {.peers = {{"default", url}, {"b", url}}}},
      {"set listen_peer_url", {.peers = {{"default", "http://a.test:1"}}}},
      {"set listen_client_url", {.client_url = "http://a.test:1"}},
      {"MemberOptions::client_url", {.listen_client_url = url}},
      {"MemberOptions::metrics_url", {.metrics_url = "http://127.0.0.1"}},
      {"MemberOptions::peer_tls", {.peers = {{"default", NewUrl("https")}}}},
      {"MemberOptions::client_tls", {.client_url = NewUrl("https")}},
      {"MemberOptions::client_tls", {.metrics_url = NewUrl("https")}},
      {"MemberOptions::peer_tls",
       {.peers = {{"default", url}}, .peer_tls = Certificate("ours")}},
      {"heartbeat_interval", {.heartbeat_interval = seconds(0)}},
      {"election_timeout", {.election_timeout = milliseconds(499)}},
      {"db.backend", {.db = {.backend = BackendKind::kLevelDb}}},
      {"db.durability", {.db = {.durability = {DurabilityMode::kNone}}}},
      {"db.shared", {.db = {.shared = true}}},
      {"db.read_only", {.db = {.read_only = true}}},
      {"db.in_memory", {.db = {.in_memory = true}}},
      {"db.replication",
       {.db = {.replication = std::make_shared<MemoryLog>()->Connect()}}},
      {"DbOptions::logger", {.db = {.logger = nullptr}}}};
  const std::string directory = NewDirectory();
  for (const auto& [text, options] : cases) {
    EXPECT_THAT(Member::Start(directory, options).status(),
                IsError(Code::kInvalidArgument, text));
    EXPECT_FALSE(std::filesystem::exists(directory)) << text;
  }
  EXPECT_EQ(Member::Start("").status().code(), Code::kInvalidArgument);
}

TEST(StartTest, ErrorsNameThePortTheFileOrTheDirectory) {
  const std::string directory = NewDirectory();
  const std::string url = NewUrl();
  EXPECT_THAT(
      Member::Start(directory, {.db = {.create_if_missing = false}}).status(),
      IsError(Code::kNotFound, directory));
  const auto first = Member::Start(directory, {.client_url = url}).value();
  EXPECT_THAT(Member::Start(directory).status(),
              IsError(Code::kUnavailable, directory));
  int fatal_calls = 0;
  const DbOptions db = {.on_fatal = [&](const Status&) { ++fatal_calls; }};
  EXPECT_THAT(
      Member::Start(NewDirectory(), {.peers = {{"default", url}}, .db = db})
          .ToString(),
      testing::HasSubstr(url.substr(url.rfind('/') + 1)));
  EXPECT_EQ(fatal_calls, 0);
  EXPECT_THAT(
      Member::Start(NewDirectory(), {.client_url = NewUrl("https"),
                                     .client_tls = Certificate("missing")})
          .ToString(),
      testing::HasSubstr("missing/"));
}

TEST(StartTest, WithoutPeersItIsSingleNode) {
  const std::string ignored = NewUrl();
  const auto member =
      Member::Start(NewDirectory(),
                    {.name = "a",
                     .db = {.name = "ignored",
                            .initial_advertise_peer_url = ignored,
                            .advertise_client_url = ignored}})
          .value();
  ASSERT_EQ(member->WaitReady(Duration::max()), Status::Ok());
  EXPECT_EQ(member->WaitReady(Duration::zero()), Status::Ok());
  const ClusterMember self = member->Members().value().at(0);
  EXPECT_EQ(self.name, "a");
  EXPECT_EQ(self.id, member->id());
  EXPECT_THAT(self.client_urls, testing::IsEmpty());
  EXPECT_NE(self.peer_urls.at(0), ignored);
  EXPECT_FALSE(Listens(self.peer_urls.at(0)));
  EXPECT_THAT(member->AddMember(NewUrl()).status(),
              IsError(Code::kFailedPrecondition, "MemberOptions::peers"));

  Code from_progress = Code::kOk;
  MustPut(member.get(), "large", std::string(1 << 20, 'v'));
  EXPECT_EQ(member->Compact(member->Delete("large").value().revision),
            Status::Ok());
  EXPECT_TRUE(member
                  ->Shrink([&](const ShrinkProgress&) {
                    from_progress = member->Close().code();
                    return true;
                  })
                  .ok());
  EXPECT_EQ(from_progress, Code::kFailedPrecondition);

  const Revision revision = MustPut(member.get(), "k", "v");
  const auto watch = member->Watch({.range = {"k"}}).value();
  EXPECT_EQ(member->Close(), Status::Ok());
  EXPECT_EQ(member->Close(), Status::Ok());
  EXPECT_TRUE(member->closed());
  EXPECT_EQ(member->revision(), revision);
  EXPECT_EQ(Text(member->Get("k")), "Unavailable");
  EXPECT_EQ(member->WaitReady(kPatience).code(), Code::kUnavailable);
  EXPECT_EQ(watch->Next(kPatience).status().code(), Code::kCanceled);
}

TEST(StartTest, ItListensElsewhereThanItAdvertises) {
  const std::string peer = NewUrl();
  const std::string client = NewUrl();
  const auto member =
      Member::Start(NewDirectory(), {.peers = {{"default", "http://a.test:1"}},
                                     .client_url = "http://a.test:2",
                                     .listen_peer_url = peer,
                                     .listen_client_url = client})
          .value();
  EXPECT_TRUE(Listens(peer));
  EXPECT_TRUE(Listens(client));
  const ClusterMember self = member->Members().value().at(0);
  EXPECT_THAT(self.peer_urls, testing::ElementsAre("http://a.test:1"));
  EXPECT_THAT(self.client_urls, testing::ElementsAre("http://a.test:2"));
}

TEST(StartTest, ARelativeDirectorySurvivesAChangeOfTheWorkingDirectory) {
  const std::filesystem::path before = std::filesystem::current_path();
  const std::string first = NewDirectory();
  const std::string second = NewDirectory();
  std::filesystem::create_directory(first);
  std::filesystem::create_directory(second);
  std::filesystem::current_path(first);
  const auto member = Member::Start("data", {.snapshot_count = 2}).value();
  std::filesystem::current_path(second);
  for (int i = 0; i < 10; ++i) MustPut(member.get(), "k", "v");
  EXPECT_EQ(member->Close(), Status::Ok());
  std::filesystem::current_path(before);
  EXPECT_TRUE(std::filesystem::is_empty(second));
  EXPECT_EQ(Text(Db::Open(first + "/data").value()->Get("k")), "v");
}

class ClosingLogger : public Logger {
 public:
  bool Enabled(LogLevel) const override { return true; }
  void Log(LogLevel, std::string_view,
           std::initializer_list<LogField>) override {
    if (Member* const target = member.exchange(nullptr)) {
      code = target->Close().code();
    }
  }

  std::atomic<Member*> member = nullptr;
  std::atomic<Code> code = Code::kOk;
};

TEST(StartTest, CloseFromTheLoggerIsAnError) {
  ClosingLogger logger;
  const auto member =
      Member::Start(NewDirectory(), {.db = {.logger = &logger}}).value();
  logger.member = member.get();
  EXPECT_EQ(member->Compact(MustPut(member.get(), "k", "v")), Status::Ok());
  EXPECT_TRUE(Eventually([&] { return logger.code != Code::kOk; }));
  EXPECT_EQ(logger.code, Code::kFailedPrecondition);
  EXPECT_FALSE(member->closed());
}

// Describes the signal handlers, this thread's signal mask, and the limits.
std::string ProcessSettings() {
  std::string text;
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  for (int signal = 1; signal <= SIGSYS; ++signal) {
    struct sigaction action = {};
    sigaction(signal, nullptr, &action);
    text += signal == SIGBUS || action.sa_handler == SIG_DFL ? "-" : "h";
    text += sigismember(&mask, signal) == 1 ? "b" : "-";
  }
  for (const auto resource : {RLIMIT_NOFILE, RLIMIT_MEMLOCK, RLIMIT_CORE}) {
    rlimit limit = {};
    getrlimit(resource, &limit);
    text.append(" ").append(std::to_string(limit.rlim_cur));
  }
  return text;
}

TEST(StartTest, TheProcessKeepsItsSignalsAndLimits) {
  std::signal(SIGPIPE, SIG_DFL);
  rlimit files = {};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max - 1;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &files), 0);
  const std::string before = ProcessSettings();
  const std::string url = NewUrl();
  const auto member =
      Member::Start(NewDirectory(),
                    {.peers = {{"default", NewUrl()}}, .client_url = url})
          .value();
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) {
    MustPut(member.get(), key, std::string(1 << 20, 'v'));
  }
  // This client disconnects while the response is being sent.
  EXPECT_THAT(Shell("curl -s " + url +
                    R"(/v3/kv/range -d '{"key":"AA==","range_end":"AA=="}')" +
                    " | head -c 9"),
              testing::HasSubstr("header"));
  MustPut(member.get(), "k", "v");
  EXPECT_EQ(ProcessSettings(), before);
}

}  // namespace
}  // namespace strata::member_test
