#include "rpc/callers/identifier.h"

#include <chrono>
#include <functional>

namespace strata::rpc {
namespace {

// A slot keeps its account in the ledger.
constexpr size_t kSlots = 1021;  // a prime
static_assert(kSlots < node::CallerLedger::kMaxCallers / 4);

size_t SlotOf(std::string_view token, std::string_view certificate,
              std::string_view host) {
  thread_local char of_this_thread = 0;
  size_t hash = std::hash<const void*>()(&of_this_thread);
  for (const std::string_view part : {token, certificate, host}) {
    if (!part.empty()) hash = hash * 31 + std::hash<std::string_view>()(part);
  }
  return hash % kSlots;
}

}  // namespace

CallerIdentifier::CallerIdentifier(const node::Auth* auth,
                                   node::CallerLedger* ledger)
    : auth_(auth), ledger_(ledger), slots_(kSlots) {}

Identity CallerIdentifier::Identify(const node::Credentials& credentials,
                                    Time now) {
  const std::string_view host =
      credentials.peer.substr(0, credentials.peer.rfind(':'));
  const bool certificate_is_user = !credentials.certificate_name.empty();
  const std::string_view certificate = certificate_is_user
                                           ? credentials.certificate_name
                                           : credentials.peer_certificate;
  const uint64_t auth_changes = auth_->store().changes();
  Slot& slot = slots_[SlotOf(credentials.token, certificate, host)];
  const MutexLock lock(&slot.mutex);
  if (now < slot.expires && slot.auth_changes == auth_changes &&
      slot.host == host && slot.token == credentials.token &&
      slot.certificate == certificate &&
      slot.certificate_is_user == certificate_is_user) {
    return slot.identity;
  }
  Identity identity = LookUp(credentials, host);
  if (identity.provisional) return identity;
  slot.expires = Time::min();  // in case a copy fails
  slot.token = credentials.token;
  slot.certificate = certificate;
  slot.host = host;
  slot.certificate_is_user = certificate_is_user;
  slot.auth_changes = auth_changes;
  slot.identity = identity;
  slot.expires = now + std::chrono::seconds(1);
  return identity;
}

Identity CallerIdentifier::LookUp(const node::Credentials& credentials,
                                  std::string_view host) const {
  const StatusOr<node::Caller> caller = auth_->Identify(credentials);
  Identity identity = {.provisional = !caller.ok()};
  std::string name;
  if (caller.ok() && !caller->user.empty()) {
    name.append(node::kUserCaller).append(caller->user);
    // The user's present roles, however old its token is.
    const node::Access access =
        auth_->store().AccessOf({.user = caller->user, .revision = UINT64_MAX});
    identity.is_root = access.limited() && access.CheckRoot().ok();
  } else if (!credentials.peer_certificate.empty()) {
    name.append(node::kCertificateCaller).append(credentials.peer_certificate);
  } else {
    name.append(node::kHostCaller).append(host);
  }
  identity.account = ledger_->AccountOf(name);
  identity.account->SetAddress(host);
  return identity;
}

}  // namespace strata::rpc
