#include "node/state/count_guard.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/key_value.h"
#include "engine/store/own_compares.h"
#include "node/common/errors.h"

namespace strata::node {
namespace {

using CompareMessage = etcdserverpb::Compare;

// Of "KEY exists", besides the key.
constexpr uint64_t kExistsCompareBytes = 10;

bool HasTarget(const CompareMessage& compare, CompareTarget target) {
  return compare.target() == static_cast<int>(target) &&
         compare.result() == CompareMessage::GREATER;
}

bool IsCountGuard(const CompareMessage& compare) {
  return HasTarget(compare, engine::kKeyCountTarget);
}

// It keeps its range, which the user must still be allowed to read.
void MakeTrue(CompareMessage* guard) {
  guard->set_target(CompareMessage::MOD);
  guard->set_result(CompareMessage::LESS);
  guard->set_mod_revision(INT64_MAX);
}

bool HoldsNow(const engine::Store& store, const CompareMessage& guard) {
  const auto keys = store.Range(
      {.range = {guard.key(), guard.range_end()}, .count_only = true});
  return keys.ok() && keys->count > guard.mod_revision();
}

// The transaction then fails anyway, and its entry should stay small.
bool HasNewerKey(const engine::Store& store, const CompareMessage& compare) {
  if (compare.target() != CompareMessage::MOD ||
      compare.result() != CompareMessage::LESS)
    return false;
  const auto newer =
      store.Range({.range = {compare.key(), compare.range_end()},
                   .limit = 1,
                   .keys_only = true,
                   .min_mod_revision = Revision(compare.mod_revision()),
                   .uncounted = true});
  return newer.ok() && !newer->empty();
}

// What a request counts toward kMaxGuardBytes. Guards must not take an entry
// past what etcd 3.5 reads from its log.
uint64_t GuardBytesUsedBy(uint64_t request_bytes) {
  constexpr uint64_t kEtcdEntryBytes = 10 << 20;
  constexpr uint64_t kFree = kEtcdEntryBytes - kMaxGuardBytes - 4096;
  return request_bytes > kFree && request_bytes < kEtcdEntryBytes
             ? request_bytes - kFree
             : 0;
}

// Returns false if the range has too few keys. Without `txn`, it only counts.
StatusOr<bool> AddExistsCompares(const engine::Store& store,
                                 const CompareMessage& guard, uint64_t* bytes,
                                 etcdserverpb::TxnRequest* txn) {
  constexpr int64_t kPageKeys = 4096;
  if (guard.mod_revision() > int64_t{kMaxGuardBytes / kExistsCompareBytes})
    return errors::RequestTooLarge();
  std::string begin = guard.key();
  for (int64_t left = guard.mod_revision() + 1; left > 0;) {
    ASSIGN_OR_RETURN(const RangeResult page,
                     store.Range({.range = {begin, guard.range_end()},
                                  .limit = std::min(left, kPageKeys),
                                  .keys_only = true,
                                  .uncounted = true,
                                  .max_bytes = kMaxGuardBytes}));
    KeyValue kv;
    for (const std::string_view stored : page.kvs) {
      ASSIGN_OR_RETURN(kv, engine::DecodeKeyValue(stored));
      *bytes += kv.key.size() + kExistsCompareBytes;
      if (*bytes > kMaxGuardBytes) return errors::RequestTooLarge();
      if (txn == nullptr) continue;
      CompareMessage* const exists = txn->add_compare();
      exists->set_key(std::string(kv.key));
      exists->set_result(CompareMessage::GREATER);
      exists->set_version(0);
    }
    left -= std::ssize(page);
    if (!page.more || page.empty()) return left == 0;
    begin.assign(kv.key) += '\0';
  }
  return true;
}

}  // namespace

bool HasCountGuard(const etcdserverpb::TxnRequest& txn) {
  return std::ranges::any_of(txn.compare(), IsCountGuard);
}

void DecideCountGuards(const engine::Store& store,
                       etcdserverpb::TxnRequest* txn) {
  for (CompareMessage& guard : *txn->mutable_compare()) {
    if (IsCountGuard(guard) && HoldsNow(store, guard)) MakeTrue(&guard);
  }
}

Status ExpandCountGuards(const engine::Store& store,
                         etcdserverpb::TxnRequest* txn) {
  for (const CompareMessage& compare : txn->compare()) {
    if (HasNewerKey(store, compare)) return Status::Ok();
  }
  uint64_t bytes = GuardBytesUsedBy(txn->ByteSizeLong());
  for (int i = 0, given = txn->compare_size(); i < given; ++i) {
    CompareMessage* const guard = txn->mutable_compare(i);
    if (!IsCountGuard(*guard) || !HoldsNow(store, *guard)) continue;
    ASSIGN_OR_RETURN(const bool holds,
                     AddExistsCompares(store, *guard, &bytes, txn));
    if (holds) MakeTrue(guard);
  }
  return Status::Ok();
}

bool IsProbe(const etcdserverpb::TxnRequest& txn) {
  return txn.compare_size() >= 2 && txn.success().empty() &&
         txn.failure().empty() &&
         HasTarget(txn.compare(0), engine::kMaxOpsTarget) &&
         HasTarget(txn.compare(1), engine::kMaxBytesTarget);
}

StatusOr<TxnResult> AnswerProbe(const etcdserverpb::TxnRequest& probe,
                                uint64_t max_ops, uint64_t max_bytes,
                                const engine::Store* expanding) {
  if (std::cmp_less_equal(max_ops, probe.compare(0).mod_revision()))
    return errors::TooManyOps();
  if (std::cmp_less_equal(max_bytes, probe.compare(1).mod_revision()))
    return errors::RequestTooLarge();
  uint64_t bytes = GuardBytesUsedBy(probe.compare(1).mod_revision());
  for (const CompareMessage& guard : probe.compare()) {
    if (expanding == nullptr || !IsCountGuard(guard)) continue;
    RETURN_IF_ERROR(
        AddExistsCompares(*expanding, guard, &bytes, nullptr).status());
  }
  return TxnResult{.succeeded = true, .responses = {}};
}

}  // namespace strata::node
