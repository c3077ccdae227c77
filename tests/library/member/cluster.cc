#include "tests/library/member/cluster.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "base/check.h"

namespace strata::member_test {

std::string NewUrl(const std::string& scheme) {
  static int port = 20000;
  return scheme + "://127.0.0.1:" + std::to_string(++port);
}

std::string NewDirectory() {
  static int count = 0;
  return Given("MEMBER_TEST_DIR") + "/data" + std::to_string(++count);
}

std::string Given(const char* variable) {
  const char* const value = std::getenv(variable);
  CHECK(value != nullptr) << "run this program through member_test.py";
  return value;
}

MemberTlsOptions Certificate(const std::string& name) {
  const std::string directory = Given("MEMBER_TEST_DIR") + "/" + name;
  return {.cert_file = directory + "/member.pem",
          .key_file = directory + "/member.key",
          .ca_file = directory + "/ca.pem"};
}

std::string Shell(const std::string& command) {
  FILE* const pipe = popen((command + " 2>&1").c_str(), "re");
  CHECK(pipe != nullptr);
  std::string output;
  std::array<char, 4096> buffer = {};
  while (const size_t got = fread(buffer.data(), 1, buffer.size(), pipe)) {
    output.append(buffer.data(), got);
  }
  return pclose(pipe) == 0 ? output : "failed: " + output;
}

bool Listens(const std::string& url) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port =
      htons(static_cast<uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))));
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool connected =
      connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
  close(fd);
  return connected;
}

std::string Text(const StatusOr<std::optional<Record>>& record) {
  if (!record.ok()) return std::string(CodeName(record.status().code()));
  return record->has_value() ? std::string((**record)->value) : "(none)";
}

Revision MustPut(Db* db, const std::string& key, const std::string& value) {
  StatusOr<PutResult> put = PutResult();
  Eventually([&] {
    put = db->Put(key, value);
    return put.status().code() != Code::kUnavailable;
  });
  EXPECT_EQ(put.status(), Status::Ok());
  return put.ok() ? put->revision : Revision();
}

std::string NextKeys(WatchReader* watch, size_t count) {
  std::string keys;
  for (size_t seen = 0; seen < count;) {
    const auto next = watch->Next(kPatience);
    if (!next.ok()) return keys + next.ToString();
    if (!next->has_value()) return keys + "(timeout)";
    for (const WatchedChange& change : (*next)->changes) {
      keys.append(change.kv->key).append(" ");
      ++seen;
    }
  }
  return keys;
}

ClusterTest::ClusterTest() {
  for (size_t i = 0; i < urls_.size(); ++i) {
    directories_[i] = NewDirectory();
    urls_[i] = NewUrl();
    options_[i].name = std::string(1, static_cast<char>('a' + i));
    for (MemberOptions& each : options_) {
      each.peers[options_[i].name] = urls_[i];
    }
  }
}

void ClusterTest::Start(size_t index) {
  members_.at(index).reset();
  members_[index] = Member::Start(directories_[index], options_[index]).value();
}

void ClusterTest::Ready(size_t index) {
  CHECK_OK(at(index)->WaitReady(kPatience));
}

void ClusterTest::StartAll() {
  for (size_t i = 0; i < members_.size(); ++i) Start(i);
  for (size_t i = 0; i < members_.size(); ++i) Ready(i);
}

size_t ClusterTest::Leader() {
  size_t leader = 0;
  CHECK(Eventually([&] {
    leader = (leader + 1) % members_.size();
    return at(leader) != nullptr && at(leader)->leadership().is_self;
  }));
  return leader;
}

void ClusterTest::MakeLeader(size_t index) {
  CHECK(Eventually([&] {
    at(Leader())->MoveLeader(at(index)->id()).IgnoreError();
    return at(index)->leadership().is_self;
  }));
}

}  // namespace strata::member_test
