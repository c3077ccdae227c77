#include "rpc/address_check.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "base/check.h"
#include "base/format.h"
#include "base/loop/detached.h"
#include "base/mutex.h"
#include "rpc/net/address.h"

namespace strata::rpc {
namespace {

constexpr size_t kLookupThreadsMax = 16;
constexpr size_t kWaitersPerLookupMax = 256;
// The DNS SANs of one certificate that are resolved, one after another.
constexpr size_t kResolvedNamesMax = 128;

constexpr const char* kHowToSkip =
    "; or disable this check with --peer-skip-client-san-verification";

// All names of an IP address. getnameinfo would return only the first.
std::vector<std::string> NamesOfAddress(const std::string& address) {
  const bool v6 = address.contains(':');
  const int family = v6 ? AF_INET6 : AF_INET;
  std::array<char, 16> bytes = {};
  inet_pton(family, address.c_str(), bytes.data());
  hostent entry = {};
  hostent* found = nullptr;
  std::vector<char> buffer(16 << 10);
  int error = 0;
  gethostbyaddr_r(bytes.data(), v6 ? 16 : 4, family, &entry, buffer.data(),
                  buffer.size(), &found, &error);
  if (found == nullptr) return {};
  std::vector<std::string> names = {found->h_name};
  for (char** alias = found->h_aliases; *alias != nullptr; ++alias) {
    names.emplace_back(*alias);
  }
  return names;
}

bool ResolvesTo(const std::string& name, const std::string& address) {
  if (name.contains('\0')) return false;
  const auto found = Resolve(name, /*port=*/"0");
  return found.ok() &&
         std::ranges::count(*found, address, &SocketAddress::Host) > 0;
}

// Blocks.
Status CheckInDns(const std::string& address,
                  const std::vector<std::string>& sans) {
  for (std::string name : NamesOfAddress(address)) {
    if (name.ends_with('.')) name.pop_back();
    for (const std::string& san : sans) {
      if (san.starts_with("*.") ? name.ends_with(san.substr(1)) : name == san) {
        return Status::Ok();
      }
    }
  }
  for (size_t i = 0; i < std::min(sans.size(), kResolvedNamesMax); ++i) {
    if (!sans[i].starts_with("*.") && ResolvesTo(sans[i], address)) {
      return Status::Ok();
    }
  }
  return UnavailableError(
      Format("tls: \"{}\" does not match any of DNSNames [{}]; reissue the "
             "certificate with subjectAltName=IP:{}{}",
             address, x509::ListNames(sans), address, kHowToSkip));
}

}  // namespace

struct AddressCheck::Owner {
  Mutex mutex;
  IoThread* thread GUARDED_BY(mutex) = nullptr;  // null after destruction

  bool alive() {
    const MutexLock lock(&mutex);
    return thread != nullptr;
  }
};

AddressCheck::AddressCheck(IoThread* thread)
    : owner_(std::make_shared<Owner>()) {
  const MutexLock lock(&owner_->mutex);
  owner_->thread = thread;
}

AddressCheck::~AddressCheck() {
  const MutexLock lock(&owner_->mutex);
  owner_->thread = nullptr;
}

void AddressCheck::Check(const x509::Identity& identity,
                         const std::string& peer, Done done) {
  if (peer == "@" || !identity.has_hosts()) return done(Status::Ok());
  std::string_view host;
  std::string_view port;
  CHECK(SplitHostPort(peer, &host, &port));
  const std::string address =
      x509::CanonicalAddress(host.substr(0, host.find('%')));
  const Status direct = x509::VerifyHost(identity, address);
  if (direct.ok()) return done(direct);
  if (identity.dns_names.empty()) {
    return done(UnavailableError(direct.message() + kHowToSkip));
  }
  const Query query(address, identity.dns_names);
  const auto running = waiting_.find(query);
  const bool is_new = running == waiting_.end();
  if (is_new ? waiting_.size() == kLookupThreadsMax
             : running->second.size() == kWaitersPerLookupMax) {
    return done(UnavailableError(
        "tls: too many lookups of certificate names are in flight; check DNS"));
  }
  waiting_[query].push_back(std::move(done));
  if (!is_new) return;
  const Status started = TryRunDetached([this, owner = owner_, query] {
    const Status status = CheckInDns(query.first, query.second);
    const MutexLock lock(&owner->mutex);
    if (owner->thread == nullptr) return;
    owner->thread->Post([this, owner, query, status] {
      if (owner->alive()) Finish(query, status);
    });
  });
  if (!started.ok()) Finish(query, started);
}

void AddressCheck::Finish(const Query& query, const Status& status) {
  const auto finished = waiting_.extract(query);
  for (const Done& done : finished.mapped()) done(status);
}

}  // namespace strata::rpc
