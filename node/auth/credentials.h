#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace strata::node {

class CallBudget;    // node/limits/load/budget.h
class CallOrigin;    // node/limits/load/call_origin.h
class WatcherMeter;  // node/limits/callers/watcher_meter.h

// The caller's credentials. Borrowed from the call.
struct Credentials {
  std::string_view token = {};
  // The name in the client's certificate, if that identifies a user.
  std::string_view certificate_name = {};
  // The budget that the response is charged to; null for a call without a
  // transport.
  CallBudget* budget = nullptr;
  // Null: the call continues on whichever thread ends its wait.
  CallOrigin* origin = nullptr;
  // How long the client waits for the response; max: it has not said.
  std::chrono::nanoseconds timeout = std::chrono::nanoseconds::max();

  // These name the caller in usage, logs and history, and grant nothing.
  std::string_view peer = {};  // "127.0.0.1:34567"
  // The name in the client's certificate, even if it identifies no user.
  std::string_view peer_certificate = {};
  // Set by rpc/callers/gate.h: "user:ann", and for a stream its meter.
  std::string_view caller = {};
  WatcherMeter* watchers = nullptr;
  // A unary method that checks a password itself names the user here before it
  // replies. Null without an audit log.
  std::string* verified_user = nullptr;
};

// An owning copy of Credentials, which may outlive the call.
struct KeptCredentials {
  KeptCredentials() = default;
  explicit KeptCredentials(const Credentials& credentials)
      : token(credentials.token),
        certificate_name(credentials.certificate_name),
        peer_certificate(credentials.peer_certificate) {}

  Credentials view() const {
    return {.token = token,
            .certificate_name = certificate_name,
            .peer_certificate = peer_certificate};
  }

  std::string token;
  std::string certificate_name;
  std::string peer_certificate;
};

}  // namespace strata::node
