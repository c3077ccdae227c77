// Fuzzes the responses of a DNS server, in discovery by SRV records. An input
// is the number of answers and their records. A local server sends it to every
// query.

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/mutex.h"
#include "rpc/discovery/srv_cluster.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

using std::string_literals::operator""s;

class DnsServer {
 public:
  DnsServer() {
    sockaddr_in local = {};
    local.sin_family = AF_INET;
    local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(local);
    CHECK_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&local), size), 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&local), &size);
    address_ = "127.0.0.1:" + std::to_string(ntohs(local.sin_port));
    thread_ = std::thread([this] {
      while (!stopping_) AnswerOne();
    });
  }
  ~DnsServer() {
    stopping_ = true;
    shutdown(fd_, SHUT_RD);  // ends recvfrom
    thread_.join();
    close(fd_);
  }

  const std::string& address() const { return address_; }
  void SetAnswers(std::string_view answers) {
    const MutexLock lock(&mutex_);
    answers_ = answers;
  }

 private:
  static constexpr size_t kHeadBytes = 12;

  void AnswerOne() {
    std::array<char, 512> buffer;
    sockaddr_storage client = {};
    auto* const to = reinterpret_cast<sockaddr*>(&client);
    socklen_t size = sizeof(client);
    const ssize_t count =
        recvfrom(fd_, buffer.data(), buffer.size(), 0, to, &size);
    if (count < static_cast<ssize_t>(kHeadBytes)) return;
    const std::string query(buffer.data(), static_cast<size_t>(count));
    // The query's ID, "a response without error", and its question.
    const size_t question = query.find('\0', kHeadBytes) + 5 - kHeadBytes;
    const std::string empty = query.substr(0, 2) + "\x81\x80\0\1\0\0\0\0\0\0"s +
                              query.substr(kHeadBytes, question);
    const MutexLock lock(&mutex_);
    std::string full = empty + answers_.substr(1);
    full[7] = answers_[0];
    // A longer one counts as truncated, and the client would try TCP.
    full.resize(std::min(full.size(), buffer.size()));
    // The client ignores some malformed responses, and would wait for another.
    for (const std::string& response : {full, empty}) {
      sendto(fd_, response.data(), response.size(), 0, to, size);
    }
  }

  const int fd_ = socket(AF_INET, SOCK_DGRAM, 0);
  std::string address_;
  std::atomic<bool> stopping_ = false;
  Mutex mutex_;
  std::string answers_ GUARDED_BY(mutex_);
  std::thread thread_;
};

// A record for the name in the question.
std::string Record(char type, const std::string& data) {
  return "\xc0\x0c\0"s + type + "\0\1\0\0\0\1\0"s +
         static_cast<char>(data.size()) + data;
}

void TestDiscovery(std::string_view answers) {
  static DnsServer server;
  server.SetAnswers(answers);
  const auto dns =
      discovery::Dns::New(server.address(), std::chrono::seconds(5)).value();
  const auto cluster = discovery::FindSrvCluster(
      dns.get(),
      {.domain = "example.test.",
       .name = "self",
       .advertise_peer_urls = {"https://127.0.0.1:2380"}},
      Logger::Null());
  if (answers == Samples().front()) CHECK_OK(cluster);
  if (!cluster.ok()) return;
  // No name can add a member of its own to the list.
  const auto records = static_cast<uint8_t>(answers[0]);
  CHECK_LE(std::ranges::count(*cluster, '='), 2 * records) << *cluster;
  CHECK_EQ(std::ranges::count(*cluster, '='),
           std::ranges::count(*cluster, ',') + 1)
      << *cluster;
}

}  // namespace

std::vector<std::string> Samples() {
  const std::string srv = Record(33, "\0\0\0\0\x09\x4c\6member\4test\0"s);
  const std::string address = Record(1, "\x7f\0\0\1"s);
  return {"\2" + srv + address,
          "\2" + Record(33, "\0\0\0\0\x09\x4c\5a,b=c\0"s) + address,
          "\5" + Record(5, "\1c\xc0\x0c") + srv +
              Record(33, "\0\1\0\2\0\3\1b\xc0\x0c"s) + address +
              Record(28, std::string(15, '\0') + "\1")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) strata::fuzz::TestDiscovery(strata::fuzz::BytesOf(data, size));
  return 0;
}
