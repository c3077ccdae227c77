#ifndef STRATA_DB_EMBED_SHARED_MAILBOX_H_
#define STRATA_DB_EMBED_SHARED_MAILBOX_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/posix/futex.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::embed::shared {

// Identifies a call, and is logged with its write. Never 0. The low bits are
// the call's slot.
using CallId = uint64_t;
// Identifies a Db among those that have the store open. Below kCallers.
using Caller = uint32_t;
inline constexpr Caller kCallers = 1 << 29;

// Carries calls to the writer, and replies back. A call has a slot of shared
// memory, which outlives both of them:
//
//   free -> claimed -> posted -> taken -> answered -> free
//                                     \-> abandoned -> free
//
// Each step is one atomic operation, and nothing is locked, so a caller that is
// killed or stopped delays no other. Thread-safe.
class Mailbox {
 public:
  static constexpr size_t kSlots = 128;

  // The part that is in shared memory.
  struct Memory {
    // A message that is too large for its slot is in a file.
    struct Envelope {
      uint64_t size;
      uint32_t crc;
    };
    struct alignas(64) Slot {
      std::atomic<uint32_t> word;  // the caller and the state
      std::atomic<CallId> call;
      std::atomic<int64_t> renews;
      Envelope request;
      Envelope reply;
    };

    std::atomic<uint64_t> calls;  // counts from a random number
    EventCount posted;
    EventCount freed;
    std::array<Slot, kSlots> slots;
    std::array<std::array<char, 12 << 10>, kSlots> requests;
    std::array<std::array<char, 4 << 10>, kSlots> replies;
  };

  // Large messages are stored in `directory`.
  Mailbox(Memory* memory, Env* env, std::string directory)
      : memory_(memory), env_(env), directory_(std::move(directory)) {}

  // REQUIRES: no concurrent use, by any process
  void Reset(uint64_t random);

  EventCount* posted() const { return &memory_->posted; }
  EventCount* freed() const { return &memory_->freed; }

  // --- For a caller ---

  // Claims a free slot, or else one whose caller is gone. Empty if there is
  // neither. The call must be released.
  std::optional<CallId> Claim(Caller self,
                              const std::function<bool(Caller)>& is_gone);
  // `renews` is the lease that the request renews, if any.
  Status Post(CallId call, std::string_view request, LeaseId renews = {});
  // Whether the call is answered. May return before `timeout`.
  bool AwaitReply(CallId call, Duration timeout) const;
  StatusOr<std::string> ReadReply(CallId call) const;
  // Whether the call could be taken back before it had any effect.
  bool Withdraw(CallId call);
  // Ends the call, in any state.
  void Release(CallId call) noexcept;
  // Overwrites the old messages in slot `number`. False if the slot is in use.
  bool Wipe(size_t number, Caller self,
            const std::function<bool(Caller)>& is_gone);

  // --- For the writer. Only one thread may take or requeue calls. ---

  size_t CountPosted() const;
  // The leases whose renewals are posted.
  std::vector<LeaseId> PostedRenewals() const;
  // Takes posted calls until they have `bytes_max`.
  std::vector<CallId> Take(uint64_t bytes_max);
  // REQUIRES: IsTaken(call)
  StatusOr<std::string> ReadRequest(CallId call) const;
  // Whether this or an earlier writer has taken `call`, which may be any
  // number, and has not answered it.
  bool IsTaken(CallId call) const;
  bool IsAbandoned(CallId call) const;
  // Does nothing unless IsTaken(call). If the reply cannot be
  // stored, ReadReply returns an error.
  void Answer(CallId call, std::string_view reply) noexcept;
  // Posts all taken calls again. REQUIRES: none of them has had an effect
  void Requeue();

 private:
  Memory::Slot& SlotOf(CallId call) const {
    return memory_->slots[call % kSlots];
  }
  // With `is_gone`, also takes the slot from a caller that is gone.
  bool ClaimSlot(size_t number, Caller self,
                 const std::function<bool(Caller)>* is_gone);
  std::string PathOf(const char* kind, CallId call) const;
  Status Store(const char* kind, CallId call, std::string_view message,
               std::span<char> space, Memory::Envelope* envelope) const;
  StatusOr<std::string> Load(const char* kind, CallId call,
                             std::span<const char> space,
                             Memory::Envelope envelope) const;
  void RemoveFiles(CallId call) noexcept;
  void Free(CallId call) noexcept;

  Memory* const memory_;
  Env* const env_;
  const std::string directory_;
  size_t next_taken_ = 0;  // the slot at which Take continues
};

}  // namespace strata::embed::shared

#endif  // STRATA_DB_EMBED_SHARED_MAILBOX_H_
