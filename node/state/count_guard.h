#pragma once

#include <cstdint>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/proto/rpc.pb.h"

// etcd's compare of a range misses deletes. A *count guard* sees them: a
// compare of kKeyCountTarget, at the top level of a Txn that writes.
//
// No log gets an entry that etcd or an older Strata would apply differently, so
// the member replaces each guard that holds with etcd's compares. Take "[a, d)
// has at least 2 keys", while it has a and c:
//
//   a member that is alone   counts just before it logs the entry    "true"
//   one that shares a log    cannot know what will precede the entry "a exists,
//                                                                    c exists"
//
// A guard that is not replaced is false. Any thread.
namespace strata::node {

// By how much the second form may exceed the limit on requests.
inline constexpr uint64_t kMaxGuardBytes = 8 << 20;

bool HasCountGuard(const etcdserverpb::TxnRequest& txn);
// REQUIRES: the entry is the next that `store` applies
void DecideCountGuards(const engine::Store& store,
                       etcdserverpb::TxnRequest* txn);
// Reason::kRequestTooLarge beyond kMaxGuardBytes.
Status ExpandCountGuards(const engine::Store& store,
                         etcdserverpb::TxnRequest* txn);

// A *probe* asks whether a write would fit, without sending it. It has no
// operations. Its compares are of kMaxOpsTarget and kMaxBytesTarget, and then
// the write's guards. It succeeds, or has the error that the write would have.
bool IsProbe(const etcdserverpb::TxnRequest& txn);
// `expanding` is the store of a member that shares a log, or null.
StatusOr<TxnResult> AnswerProbe(const etcdserverpb::TxnRequest& probe,
                                uint64_t max_ops, uint64_t max_bytes,
                                const engine::Store* expanding);

}  // namespace strata::node
