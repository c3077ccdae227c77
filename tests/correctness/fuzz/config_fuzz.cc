// Fuzzes the files that users write: stratad's configuration, stratactl's
// contexts and AWS credentials. Each is read, or refused with a message.

#include <sys/mman.h>
#include <unistd.h>

#include <map>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "cmd/ctl/contexts.h"
#include "cmd/daemon/flags/command_line.h"
#include "extras/archive/store/s3/credentials.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

void TestServerConfig(std::string_view bytes) {
  const int fd = memfd_create("config", 0);
  CHECK_EQ(write(fd, bytes.data(), bytes.size()), std::ssize(bytes));
  const daemon::CommandLine line = daemon::ParseCommandLine(
      {"--config-file=/proc/self/fd/" + std::to_string(fd)}, {});
  close(fd);
  CHECK(line.serve || line.check || !(line.error + line.output).empty());
  if (bytes == Samples().front()) CHECK(line.serve) << line.error;
}

// Choosing a context changes only that, or nothing if it fails.
void TestContexts(std::string_view bytes) {
  const std::map<std::string, std::string> variables = {
      {"STRATACTL_CONFIG", "/home/config"}, {"HOME", "/home"}};
  FakeEnv env;
  CHECK_OK(env.MakeDirs("/home"));
  CHECK_OK(WriteFileAtomically(&env, "/home/config", bytes));
  const auto before = ctl::ReadContexts(&env, variables);
  if (!before.ok() || before->contexts.empty()) return;
  const std::string& name = before->contexts.back().name;
  const Status used = ctl::UseContext(&env, *before, name);
  const auto after = ctl::ReadContexts(&env, variables);
  CHECK_OK(after);
  CHECK_EQ(after->current, used.ok() ? name : before->current);
  CHECK_EQ(after->contexts.size(), before->contexts.size());
  for (size_t i = 0; i < after->contexts.size(); ++i) {
    CHECK(after->contexts[i].flags == before->contexts[i].flags);
  }
}

}  // namespace

std::vector<std::string> Samples() {
  using std::string_literals::operator""s;
  return {
      ("name: a\nheartbeat-interval: 100\nelection-timeout: 1000\n"
       "listen-client-urls: [http://127.0.0.1:2379]\n"
       "advertise-client-urls: 'http://[::1]:2379'\nquota-backend-bytes: "
       "0x1000\n"
       "auto-compaction-mode: periodic\nauto-compaction-retention: 1.5h\n"),
      ("base: &tls {cert-file: c, key-file: k, client-cert-auth: yes}\n"
       "client-transport-security:\n  <<: *tls\n  allowed-cn:\n  - a\n"
       "auth-token: jwt,priv-key=k,sign-method=HS256,ttl=5m\n---\nname: b\n"),
      (R"({"initial-cluster":"default=http://localhost:2380,b=unix://b:1",)"
       R"("feature-gates":"InitialCorruptCheck=true","log-outputs":["stderr"],)"
       R"("grpc-keepalive-timeout":20000000000,"archive-url":"s3://b/p","cors":"*"})"),
      "\xff\xfen\0a\0m\0e\0:\0 \0a\0\r\0\n\0"s,
      ("current: a # in use\ncontexts:\n  a:\n    endpoints: [http://a:1, b]\n"
       "    cacert: ~/ca.crt\n  \"b c\": {user: root, cert: ../c}\n"),
      ("[default]\naws_access_key_id = A\nexport AWS_SECRET_ACCESS_KEY='S' ; "
       "c\n")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes = strata::fuzz::BytesOf(data, size);
  strata::fuzz::TestServerConfig(bytes);
  strata::fuzz::TestContexts(bytes);
  strata::archive::s3::ParseCredentials(bytes, "default")
      .status()
      .IgnoreError();
  return 0;
}
