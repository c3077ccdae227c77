#include "node/limits/tenants/prefix_gate.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "node/auth/access.h"

namespace strata::node {
namespace {

size_t AuthorBytesOf(const etcdserverpb::InternalRaftRequest& request) {
  return request.put().strata_by().size() + request.txn().strata_by().size();
}

int64_t RowBytesOf(const etcdserverpb::PutRequest& put, size_t author_bytes) {
  return static_cast<int64_t>(put.key().size() + put.value().size() +
                              author_bytes) +
         kRowOverheadBytes;
}

template <typename Visit>
void VisitPuts(const etcdserverpb::TxnRequest& txn, const Visit& visit) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) visit(op.request_put());
      if (op.has_request_txn()) VisitPuts(op.request_txn(), visit);
    }
  }
}

template <typename Visit>
void VisitPuts(const etcdserverpb::InternalRaftRequest& request,
               const Visit& visit) {
  if (request.has_put()) visit(request.put());
  if (request.has_txn()) VisitPuts(request.txn(), visit);
}

// Whether `compare` is true only for one existing version of `key`.
bool RequiresVersion(const etcdserverpb::Compare& compare,
                     std::string_view key) {
  using etcdserverpb::Compare;
  return compare.key() == key && compare.range_end().empty() &&
         compare.result() == Compare::EQUAL &&
         ((compare.target() == Compare::MOD && compare.mod_revision() > 0) ||
          (compare.target() == Compare::VERSION && compare.version() > 0));
}

// Leaves one charge for each account.
template <typename Combine>
PrefixCharges Combined(PrefixCharges charges, const Combine& combine) {
  std::ranges::sort(charges, {}, &PrefixLedger::Charge::account);
  PrefixCharges combined;
  for (PrefixLedger::Charge& charge : charges) {
    if (combined.empty() || combined.back().account != charge.account) {
      combined.push_back(std::move(charge));
      continue;
    }
    combined.back().bytes = combine(combined.back().bytes, charge.bytes);
    combined.back().keys = combine(combined.back().keys, charge.keys);
    combined.back().may_use_margin &= charge.may_use_margin;
  }
  return combined;
}

void AppendCharges(PrefixCharges more, PrefixCharges* charges) {
  std::ranges::move(more, std::back_inserter(*charges));
}

}  // namespace

StatusOr<PrefixCharges> PrefixGate::Reserve(
    const etcdserverpb::InternalRaftRequest& request) const {
  if (TakeAmpleRoom(request) || !IsPermitted(request)) return PrefixCharges();
  PrefixCharges charges =
      request.has_put()
          ? ChargesOf(request.put(), Compares(), AuthorBytesOf(request))
          : ChargesOf(request.txn(), AuthorBytesOf(request));
  for (const PrefixLedger::Charge& charge : charges) counter_->Settle(charge);
  RETURN_IF_ERROR(ledger_->Reserve(charges, request.header().username()));
  return charges;
}

bool PrefixGate::TakeAmpleRoom(
    const etcdserverpb::InternalRaftRequest& request) const {
  bool ample = true;
  VisitPuts(request, [&](const etcdserverpb::PutRequest& put) {
    ample = ample && !put.ignore_value() &&
            ledger_->TakeAmpleRoom(put.key(),
                                   RowBytesOf(put, AuthorBytesOf(request)));
  });
  return ample;
}

// A request that will be denied must neither take another user's space while it
// is in flight, nor learn that a prefix is full. If it is let through here, the
// apply refuses it.
bool PrefixGate::IsPermitted(
    const etcdserverpb::InternalRaftRequest& request) const {
  if (!auth_->enabled()) return true;
  const Access access =
      auth_->AccessOf({.user = request.header().username(),
                       .revision = request.header().auth_revision()});
  bool permitted = true;
  VisitPuts(request, [&](const etcdserverpb::PutRequest& put) {
    permitted = permitted && access.CheckWrite({.key = put.key()}).ok();
  });
  return permitted;
}

PrefixCharges PrefixGate::ChargesOf(const etcdserverpb::PutRequest& put,
                                    const Compares& holding,
                                    size_t author_bytes) const {
  PrefixCharges charges = ledger_->AccountsOf(put.key());
  if (charges.empty()) return charges;
  const bool updates = std::ranges::any_of(holding, [&](const auto& compare) {
    return RequiresVersion(compare, put.key());
  });
  const auto new_bytes = static_cast<int64_t>(put.value().size());
  // If the key is gone, the client should learn that from its failed compare.
  int64_t old_bytes = new_bytes;
  if (put.ignore_value() || updates) {
    // The apply meets the same error.
    store_
        ->Visit(put.key(), Revision(),
                [&](const KeyValue& kv) {
                  old_bytes = static_cast<int64_t>(kv.value.size());
                })
        .IgnoreError();
  }
  const int64_t bytes =
      RowBytesOf(put, author_bytes) + (put.ignore_value() ? old_bytes : 0);
  bool creates = false;
  if (!updates &&
      std::ranges::any_of(charges, &PrefixLedger::Charge::limits_keys)) {
    const auto last = store_->KeyChanges(put.key(), Revision(INT64_MAX), 1);
    creates = last.empty() || last.front().version == 0;
  }
  for (PrefixLedger::Charge& charge : charges) {
    charge.bytes = bytes;
    charge.keys = creates ? 1 : 0;
    charge.may_use_margin =
        updates && new_bytes - old_bytes <= kMaxUpdateGrowthBytes;
  }
  return charges;
}

PrefixCharges PrefixGate::ChargesOf(const etcdserverpb::TxnRequest& txn,
                                    size_t author_bytes) const {
  PrefixCharges charges = ChargesOf(txn.success(), txn.compare(), author_bytes);
  AppendCharges(ChargesOf(txn.failure(), Compares(), author_bytes), &charges);
  return Combined(std::move(charges),
                  [](int64_t a, int64_t b) { return std::max(a, b); });
}

PrefixCharges PrefixGate::ChargesOf(const Ops& branch, const Compares& holding,
                                    size_t author_bytes) const {
  PrefixCharges charges;
  for (const etcdserverpb::RequestOp& op : branch) {
    if (op.has_request_put())
      AppendCharges(ChargesOf(op.request_put(), holding, author_bytes),
                    &charges);
    if (op.has_request_txn())
      AppendCharges(ChargesOf(op.request_txn(), author_bytes), &charges);
  }
  return Combined(std::move(charges), std::plus<>());
}

}  // namespace strata::node
