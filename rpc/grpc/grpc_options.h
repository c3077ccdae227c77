#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include "base/limits.h"
#include "base/loop.h"
#include "node/limits/load/budget.h"
#include "rpc/api/admission.h"

namespace strata::rpc {

struct GrpcServerOptions {
  uint64_t max_request_bytes = limits::kMaxRequestBytes;
  uint32_t max_concurrent_streams = UINT32_MAX;  // of one connection
  // Clients that ping more often are disconnected.
  Duration keepalive_min_time = std::chrono::seconds(5);
  // Clients are pinged this often when idle, and closed if they do not respond
  // for `keepalive_timeout`; 0: never.
  Duration keepalive_interval = std::chrono::hours(2);
  Duration keepalive_timeout = std::chrono::seconds(20);
  // Memory that all calls together may hold: incoming requests and unsent
  // responses. Calls beyond it are refused. 0: no bound.
  uint64_t memory_bytes = 0;
  // If set, it replaces `memory_bytes`, and other servers may share it.
  std::shared_ptr<node::Budget> budget = nullptr;
  // A connection is closed if its client reads none of its waiting responses
  // for this long, or sooner if memory is short (StallGuard).
  Duration stall_timeout = std::chrono::seconds(60);
  // Each thread has its own connections. One thread uses the least CPU time per
  // call; more threads serve more calls.
  int threads = 1;
  // A poller that has waited for the log for one to two intervals is replaced
  // (poller_turns.h). Other calls may be delayed that long, once.
  Duration poller_check_interval = std::chrono::milliseconds(2);
  // For this long after a call arrives, two threads poll rather than sleep:
  // base/loop/idle_poll.h. 0: they sleep.
  Duration idle_poll_time = Duration::zero();
  // The common name of a client's certificate identifies the user
  // (--client-cert-auth).
  bool certificates_name_users = false;
  // Unset: all calls are served.
  Admission admit = {};
  RefusalObserver refused = {};  // may be unset
};

}  // namespace strata::rpc
