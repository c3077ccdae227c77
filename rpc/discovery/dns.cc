#include "rpc/discovery/dns.h"

// Debian 12's c-ares 1.18 lacks the DNS record API, in favor of which later
// versions deprecate the functions used here.
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <arpa/nameser.h>
#undef DELETE  // its macro, and a name in etcd's messages
#include <poll.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "rpc/net/address.h"

namespace strata::discovery {
namespace {

constexpr int kTries = 2;  // of each server

// The result that a c-ares callback stores.
template <typename Record>
struct DnsAnswer {
  int code = ARES_SUCCESS;
  std::vector<Record> records = {};

  StatusOr<std::vector<Record>> Result(const std::string& name) const {
    if (code == ARES_SUCCESS && !records.empty()) return records;
    const int error = code == ARES_SUCCESS ? ARES_ENODATA : code;
    const std::string text =
        Format("lookup {}: {}", name, ares_strerror(error));
    return error == ARES_ENOTFOUND || error == ARES_ENODATA
               ? NotFoundError(text)
               : UnavailableError(text);
  }
};

// DNS allows any byte in a name, but a "," or "=" would add to a list of URLs.
bool IsHostName(const std::string& name) {
  return std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
}

void TakeSrv(void* argument, int code, int /*timeouts*/, unsigned char* bytes,
             int size) {
  auto* const answer = static_cast<DnsAnswer<SrvRecord>*>(argument);
  ares_srv_reply* list = nullptr;
  answer->code = code;
  if (code == ARES_SUCCESS) {
    answer->code = ares_parse_srv_reply(bytes, size, &list);
  }
  for (const ares_srv_reply* one = list; one != nullptr; one = one->next) {
    SrvRecord record{.target = one->host,
                     .port = one->port,
                     .priority = one->priority,
                     .weight = one->weight};
    if (record.target.ends_with('.')) record.target.pop_back();
    if (IsHostName(record.target)) answer->records.push_back(std::move(record));
  }
  ares_free_data(list);
}

void TakeHost(void* argument, int code, int /*timeouts*/,
              ares_addrinfo* found) {
  auto* const answer = static_cast<DnsAnswer<std::string>*>(argument);
  answer->code = code;
  if (found == nullptr) return;
  for (const ares_addrinfo_node* node = found->nodes; node != nullptr;
       node = node->ai_next) {
    answer->records.push_back(
        rpc::SocketAddress::Of(node->ai_addr, node->ai_addrlen).Host());
  }
  ares_freeaddrinfo(found);
}

}  // namespace

struct Dns::Channel {
  ares_channel ares = nullptr;
  bool library = false;

  ~Channel() {
    if (ares != nullptr) ares_destroy(ares);
    if (library) ares_library_cleanup();
  }

  // Runs until all queries have completed or timed out.
  void Run() {
    for (;;) {
      std::array<ares_socket_t, ARES_GETSOCK_MAXNUM> sockets = {};
      const unsigned mask = static_cast<unsigned>(
          ares_getsock(ares, sockets.data(), ARES_GETSOCK_MAXNUM));
      std::vector<pollfd> wanted;
      for (unsigned i = 0; i < sockets.size(); ++i) {
        const bool read = ARES_GETSOCK_READABLE(mask, i) != 0;
        const bool write = ARES_GETSOCK_WRITABLE(mask, i) != 0;
        if (!read && !write) continue;
        wanted.push_back({.fd = sockets[i],
                          .events = static_cast<int16_t>((read ? POLLIN : 0) |
                                                         (write ? POLLOUT : 0)),
                          .revents = 0});
      }
      if (wanted.empty()) return;
      timeval longest = {.tv_sec = 1, .tv_usec = 0};
      timeval left = {};
      const timeval* const until = ares_timeout(ares, &longest, &left);
      poll(wanted.data(), wanted.size(),
           static_cast<int>(until->tv_sec * 1000 + until->tv_usec / 1000 + 1));
      for (const pollfd& one : wanted) {
        const bool read = (one.revents & ~POLLOUT) != 0;
        const bool write = (one.revents & POLLOUT) != 0;
        ares_process_fd(ares, read ? one.fd : ARES_SOCKET_BAD,
                        write ? one.fd : ARES_SOCKET_BAD);
      }
      ares_process_fd(ares, ARES_SOCKET_BAD, ARES_SOCKET_BAD);  // its timers
    }
  }
};

Dns::Dns(std::unique_ptr<Channel> channel) : channel_(std::move(channel)) {}
Dns::~Dns() = default;

StatusOr<std::unique_ptr<Dns>> Dns::New(const std::string& servers,
                                        Duration timeout) {
  auto channel = std::make_unique<Channel>();
  if (const int code = ares_library_init(ARES_LIB_INIT_ALL);
      code != ARES_SUCCESS) {
    return InternalError(Format("c-ares: {}", ares_strerror(code)));
  }
  channel->library = true;
  ares_options options = {};
  options.timeout = static_cast<int>(
      std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count());
  options.tries = kTries;
  if (const int code = ares_init_options(&channel->ares, &options,
                                         ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES);
      code != ARES_SUCCESS) {
    return InternalError(Format("c-ares: {}", ares_strerror(code)));
  }
  if (!servers.empty()) {
    const int code = ares_set_servers_ports_csv(channel->ares, servers.c_str());
    if (code != ARES_SUCCESS) {
      return InvalidArgumentError(
          Format("DNS servers \"{}\": {}", servers, ares_strerror(code)));
    }
  }
  return std::unique_ptr<Dns>(new Dns(std::move(channel)));
}

StatusOr<std::vector<SrvRecord>> Dns::LookupSrv(const std::string& name) {
  DnsAnswer<SrvRecord> answer;
  ares_search(channel_->ares, name.c_str(), ns_c_in, ns_t_srv, TakeSrv,
              &answer);
  channel_->Run();
  std::ranges::sort(answer.records, [](const auto& a, const auto& b) {
    return std::tie(a.priority, a.target, a.port) <
           std::tie(b.priority, b.target, b.port);
  });
  return answer.Result(name);
}

StatusOr<std::vector<std::string>> Dns::LookupHost(const std::string& host) {
  DnsAnswer<std::string> answer;
  ares_addrinfo_hints hints = {};
  hints.ai_family = AF_UNSPEC;
  ares_getaddrinfo(channel_->ares, host.c_str(), nullptr, &hints, TakeHost,
                   &answer);
  channel_->Run();
  return answer.Result(host);
}

}  // namespace strata::discovery
