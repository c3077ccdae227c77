// NodeDb's part of a sorted load.
#include <algorithm>
#include <cstdint>
#include <functional>

#include "base/host/memory_reserve.h"
#include "library/db/author.h"
#include "library/embedded/node_db.h"
#include "node/quota_room.h"
#include "node/state/quota.h"

namespace strata::embed {
namespace {

// Whether each batch would certainly be within the limits of a request.
bool FitsRequests(const api::LocalStore::Piece& piece, std::string_view author,
                  const DbOptions& options) {
  constexpr uint64_t kHeaderBytes = 128, kLengthBytes = 6;
  const uint64_t added =
      piece.batch_puts * (piece.puts.prefix.size() + kLengthBytes) +
      author.size() + kHeaderBytes;
  return piece.batch_puts <= options.max_txn_ops &&
         std::ranges::all_of(piece.puts.batches, [&](std::string_view batch) {
           return batch.size() + added <= options.max_request_bytes;
         });
}

}  // namespace

// It declines wherever a write might wait or fail, and leaves that to Write.
StatusOr<bool> NodeDb::TryLoad(const Piece& piece) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (replicated_ || InCallback() || !node_->TakesLoads()) return false;
  if (piece.puts.batches.empty()) return true;
  const api::TakenAuthor author;
  const uint64_t bytes = piece.puts.bytes();
  const uint64_t cost = bytes + piece.puts.puts * node::kPutOverhead;
  const uint64_t left =
      node::QuotaRoom(quota_->bytes(), store_).Left(store_->memtable_bytes());
  if (cost >= left || quota_->IsWarningDue(left) ||
      !FitsRequests(piece, author.name(), options_) ||
      committer_->holder() != 0 || !HasMemoryFor(cost + bytes) ||
      !gate_.Enter(0, /*may_wait=*/true).ok()) {
    return false;
  }
  gate_.Leave(0);
  const auto on_loop = [this](const std::function<void()>& job) {
    if (loop_->RunIfIdle(job)) return;
    bool done = false;
    loop_->RunUntilDone(&done, [&] {
      loop_->Post([&] {
        job();
        done = true;
      });
    });
  };
  const auto loaded = [&] {
    // The store's callbacks may run on this thread.
    const CallbackScope scope(this);
    return node_->Load(piece.puts, author.name(), on_loop);
  }();
  if (!loaded.has_value()) return false;
  RETURN_IF_ERROR(loaded->status());
  NoteWrite(cost);
  return true;
}

}  // namespace strata::embed
