#include "rpc/callers/admitter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "base/wire.h"
#include "engine/store/lease_table.h"
#include "node/common/errors.h"
#include "node/proto/rpc.pb.h"
#include "rpc/monitor/sent_status.h"

namespace strata::rpc {
namespace {

constexpr std::memory_order kUnordered = std::memory_order_relaxed;

// A write weighs its bytes, but at least so much that the node's limit on their
// number is kept too.
constexpr uint64_t kLeastWriteWeight =
    limits::kMaxPendingProposalBytes / limits::kMaxPendingProposals;
constexpr std::array<uint64_t, 2> kCapacities = {
    Admitter::kMaxReads, kLeastWriteWeight* limits::kMaxPendingProposals};

}  // namespace

Admitter::Admitter(const GateOptions& options)
    : options_(options),
      slow_log_(options.node->slow_log()),
      identifier_(options.node->auth(), options.node->callers()),
      delayed_(options.clock) {}

Admitted Admitter::Start(const CallKind* kind,
                         const node::Credentials& credentials) {
  const Time now = options_.clock->Now();
  return Start(kind, credentials, identifier_.Identify(credentials, now), now);
}

Admitted Admitter::Start(const CallKind* kind,
                         const node::Credentials& credentials,
                         Identity identity, Time now) const {
  Admitted call = {.kind = kind, .identity = std::move(identity), .began = now};
  if (options_.audit != nullptr) {
    call.record = std::make_shared<AuditRecord>(
        options_.audit, options_.node->callers(), kind, credentials);
  }
  return call;
}

void Admitter::Confirm(const node::Credentials& credentials,
                       Identity* identity) {
  if (!identity->provisional) return;
  *identity = identifier_.Identify(credentials, options_.clock->Now());
}

// The node refuses all writes once its unflushed changes reach their limit. In
// the last eighth before that, the threshold applies to what a caller has sent.
uint64_t Admitter::MaxRecentBytes(Time now) {
  if (now >= recompute_at_.load(kUnordered)) {
    recompute_at_.store(now + std::chrono::milliseconds(1), kUnordered);
    const uint64_t max = options_.max_memtable_bytes;
    const uint64_t left =
        max - std::min(max, options_.node->store()->memtable_bytes());
    max_recent_bytes_.store(left < max / 8 ? 2 * left : UINT64_MAX, kUnordered);
  }
  return max_recent_bytes_.load(kUnordered);
}

void Admitter::Weigh(Effect effect, Admitted* call) {
  node::Charge& charge = call->charge;
  charge.weight = 1;
  if (effect == Effect::kWrite || call->kind->info.Has(kProposes)) {
    charge.queue = node::Queue::kWrites;
    charge.weight = std::clamp(charge.bytes, kLeastWriteWeight,
                               limits::kMaxPendingProposalBytes / 4);
    charge.max_recent_bytes = MaxRecentBytes(call->began);
  }
  const auto queue = static_cast<size_t>(charge.queue);
  const uint64_t delayed =
      charge.queue == node::Queue::kReads ? delayed_.size() : 0;
  const uint64_t used =
      std::min(kCapacities[queue], weights_[queue].load(kUnordered) + delayed);
  charge.max_weight = kShare * (kCapacities[queue] - used);
}

std::optional<Status> Admitter::Admit(std::string_view request, bool waits,
                                      Admitted* call) {
  const CallKind& kind = *call->kind;
  const Identity& identity = call->identity;
  const Effect effect = kind.EffectOf(request);
  const bool auth = options_.node->auth()->store().enabled();
  if (call->record != nullptr) call->record->SetRequest(request, effect, auth);
  node::Charge& charge = call->charge;
  charge.bytes = request.size();
  charge.lane = effect == Effect::kWrite ? node::Lane::kWrite
                : kind.Lists(request)    ? node::Lane::kList
                                         : node::Lane::kGet;
  charge.grants_lease = kind.info.Has(kGrantsLease);
  charge.vital = kind.info.Has(kVital);
  // While auth is off, everyone is root, and may do what only root would. The
  // limits of a host are not meant for a user whose login is still unknown.
  charge.exempt = charge.exempt || kind.info.Has(kExempt | kVital) ||
                  identity.is_root || identity.provisional ||
                  (!auth && effect == Effect::kAdmin);
  if (waits) Weigh(effect, call);

  const node::Verdict verdict = identity.account->Begin(charge, call->began);
  if (verdict.delay) return std::nullopt;
  return Apply(verdict, call);
}

void Admitter::Delay(const Admitted& call, const node::Credentials& credentials,
                     std::function<void(const Decision&)> decided) {
  delayed_.Add({.account = call.identity.account.get(),
                .charge = call.charge,
                .timeout = credentials.timeout,
                .budget = credentials.budget,
                .done = std::move(decided)});
}

Status Admitter::Conclude(const Decision& decision, Admitted* call) {
  call->began = options_.clock->Now();  // the wait does not make it slow
  if (decision) return Apply(*decision, call);
  call->charge = {};
  return Status(Code::kCanceled, "context canceled");
}

Status Admitter::Apply(const node::Verdict& verdict, Admitted* call) {
  node::Charge& charge = call->charge;
  if (call->record != nullptr) call->record->SetVerdict(verdict);
  const bool overload = verdict.exceeds == node::kOverload;
  if (verdict.warn) {
    options_.logger->Warn(
        overload          ? "overloaded; refusing requests of a heavy caller"
        : verdict.refused ? "refusing requests of a caller over its limit"
        : verdict.exceeds.empty()
            ? "delaying requests of a caller over its rate"
            : "a caller is over a limit that only reports",
        {{"caller", Printable(call->identity.account->name(), 256)},
         {"exceeds", verdict.exceeds.empty() ? "a rate" : verdict.exceeds},
         {"call", call->kind->name}});
  }
  if (verdict.refused) {
    charge = {};
    // For overload, the same error as from the node's queues.
    return overload ? AsSent(errors::TooManyRequests(), options_.node->level())
                    : errors::TooManyRequests();
  }
  if (charge.weight > 0) {
    weights_[static_cast<size_t>(charge.queue)].fetch_add(charge.weight,
                                                          kUnordered);
  }
  return Status::Ok();
}

// A user's lease got its owner when the grant was applied.
void Admitter::NoteLease(std::string_view response,
                         const Identity& owner) const {
  node::CallerLedger* const ledger = options_.node->callers();
  wire::Reader reader(response);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number != etcdserverpb::LeaseGrantResponse::kIDFieldNumber) {
      continue;
    }
    const LeaseId id(static_cast<int64_t>(field.varint));
    ledger->LeaseGranted(id, owner.account);
    // It may have been revoked before this thread got here.
    if (!options_.node->store()->leases().Find(id)) ledger->LeaseEnded(id);
  }
}

void Admitter::Finish(const Status& result, std::string_view response,
                      Admitted* call) {
  const node::Charge& charge = call->charge;
  if (charge.grants_lease && result.ok()) NoteLease(response, call->identity);
  if (charge.weight > 0) {
    weights_[static_cast<size_t>(charge.queue)].fetch_sub(charge.weight,
                                                          kUnordered);
    node::CallerAccount& account = *call->identity.account;
    const Duration took = options_.clock->Now() - call->began;
    account.AddRead(charge, response.size(), call->began + took);
    account.End(charge, took);
    account.AddSent(response.size());
    if (charge.lane == node::Lane::kWrite && slow_log_->IsSlow(took) &&
        !account.name().starts_with(node::kUserCaller)) {
      slow_log_->CallerWaited(took, call->kind->name, account.name());
    }
  }
  if (call->record == nullptr) return;
  if (result.reason() != Reason::kInvalidAuthToken) {
    Confirm(call->record->credentials(), &call->identity);
  }
  call->record->Finish(call->identity.account->name(), result, response);
}

}  // namespace strata::rpc
