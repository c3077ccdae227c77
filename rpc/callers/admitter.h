#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "rpc/callers/audit_record.h"
#include "rpc/callers/call_kind.h"
#include "rpc/callers/gate.h"
#include "rpc/callers/identifier.h"
#include "rpc/callers/rate_queue.h"

namespace strata::rpc {

// One request between Admit and Finish.
struct Admitted {
  const CallKind* kind = nullptr;
  Identity identity = {};
  Time began = {};
  node::Charge charge = {};
  // Null without an audit log. Shared because a Reply must be copyable.
  std::shared_ptr<AuditRecord> record = nullptr;
};

// The decisions of a CallerGate, which are the same for every transport.
// Thread-safe.
//
// Overload is shared as a switch shares its buffer, by a dynamic threshold: a
// caller may hold kShare times the space that is left in a queue. So one caller
// alone gets nearly all of it, the heaviest is refused first, heavy callers
// converge to equal parts, and space remains for one that holds nothing. The
// queues are no larger than the node's, whose own refusals are blind.
class Admitter {
 public:
  static constexpr uint64_t kShare = 16;
  // With the writes, fewer than the calls at which a poller stops reading.
  // Delayed calls count too.
  static constexpr uint64_t kMaxReads = limits::kMaxCallsPerPoller * 3 / 4;

  explicit Admitter(const GateOptions& options);

  const GateOptions& options() const { return options_; }

  // Returns a copy that lives as long as this object. Not thread-safe.
  const CallKind* Keep(CallKind kind) {
    return &kinds_.emplace_back(std::move(kind));
  }

  // Identifies the caller, unless a stream has done that before.
  Admitted Start(const CallKind* kind, const node::Credentials& credentials);
  Admitted Start(const CallKind* kind, const node::Credentials& credentials,
                 Identity identity, Time now) const;
  // Replaces a provisional identity, if the token has become known.
  void Confirm(const node::Credentials& credentials, Identity* identity);

  // Charges `request`, and returns the error if it is refused. If it `waits`,
  // it counts toward overload until Finish. Returns nothing if a rate delays
  // it; call Delay then.
  std::optional<Status> Admit(std::string_view request, bool waits,
                              Admitted* call);
  // Calls `decided` once, on any thread, possibly before it returns. That must
  // keep the credentials valid, and pass its argument to Conclude.
  using Decision = std::optional<node::Verdict>;
  void Delay(const Admitted& call, const node::Credentials& credentials,
             std::function<void(const Decision&)> decided);
  Status Conclude(const Decision& decision, Admitted* call);
  void StopDelaying() { delayed_.Release(); }
  // Ends a call, whether it was refused or not.
  void Finish(const Status& result, std::string_view response, Admitted* call);

 private:
  Status Apply(const node::Verdict& verdict, Admitted* call);
  void Weigh(Effect effect, Admitted* call);
  uint64_t MaxRecentBytes(Time now);
  void NoteLease(std::string_view response, const Identity& owner) const;

  const GateOptions options_;
  node::SlowLog* const slow_log_;
  std::deque<CallKind> kinds_;
  CallerIdentifier identifier_;
  RateQueue delayed_;
  std::array<std::atomic<uint64_t>, 2> weights_ = {};  // by node::Queue
  // Reading the size of the memtable takes a lock, so the result is cached.
  std::atomic<uint64_t> max_recent_bytes_ = UINT64_MAX;
  std::atomic<Time> recompute_at_ = Time::min();
};

}  // namespace strata::rpc
