#include "cmd/ctl/cluster/limit_names.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/format.h"
#include "node/limits/callers/caller.h"

namespace strata::ctl {
namespace {

// Whether a member would print some address as `host`.
bool IsPrintedAddress(std::string host) {
  if (host == "@") return true;  // a Unix socket
  const bool v6 = host.starts_with('[') && host.ends_with(']');
  if (v6) host = host.substr(1, host.size() - 2);
  const int family = v6 ? AF_INET6 : AF_INET;
  in6_addr address = {};
  std::array<char, INET6_ADDRSTRLEN> text = {};
  return inet_pton(family, host.c_str(), &address) == 1 &&
         inet_ntop(family, &address, text.data(), text.size()) != nullptr &&
         host == text.data() && host != "0.0.0.0" && host != "::";
}

std::optional<bool> AskIfAuthIsOn(Context& context) {
  const auto status = Call<etcdserverpb::AuthStatusResponse>(
      context, "/etcdserverpb.Auth/AuthStatus",
      etcdserverpb::AuthStatusRequest());
  return status.ok() ? std::optional(status->enabled()) : std::nullopt;
}

std::string DoubtAboutUser(Context& context, const std::string& name) {
  if (AskIfAuthIsOn(context) == false) {
    return "no caller is a user until authentication is enabled";
  }
  etcdserverpb::AuthUserGetRequest request;
  request.set_name(name);
  const auto user = Call<etcdserverpb::AuthUserGetResponse>(
      context, "/etcdserverpb.Auth/UserGet", request);
  if (user.status().reason() == Reason::kUserNotFound) {
    return Format("this user does not exist; see `{} user list`",
                  context.program);
  }
  if (!user.ok() || std::ranges::count(user->roles(), "root") == 0) return "";
  return "this user has the root role, to which no caller's limit applies";
}

}  // namespace

std::string DoubtAboutPrefix(std::string_view prefix) {
  if (!prefix.ends_with('*')) return "";
  return "a prefix is no pattern, so this matches only keys with that *";
}

std::string DoubtAboutCaller(Context& context, std::string_view caller) {
  if (caller == node::kEveryCaller) return "";
  const std::string name(caller.substr(caller.find(':') + 1));
  if (name.contains('*')) {
    return "a name is no pattern; for all callers, use --caller '*'";
  }
  if (caller.starts_with(node::kUserCaller))
    return DoubtAboutUser(context, name);
  if (!caller.starts_with(node::kHostCaller)) return "";
  if (!IsPrintedAddress(name)) {
    return Format(
        "a host is one IP address, as `{} usage` prints it; a name or a "
        "network matches no caller",
        context.program);
  }
  if (AskIfAuthIsOn(context) != true) return "";
  return "authentication is enabled, so calls count for their users, not for "
         "this host";
}

}  // namespace strata::ctl
