#pragma once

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
#include "base/mutex.h"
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
// Whether a caller has closed the store, or died.
using IsGone = std::function<bool(Caller)>;

// Carries calls to the writer, and replies back. A call has a slot of shared
// memory, which outlives both of them:
//
//   free -> claimed -> posted -> taken -> answered -> claimed -> free
//                                  |        \-> parking -> parked -> free
//                                  |               |
//                                  \---------------+-> abandoned -> free
//
// Each step is one atomic operation, and only the side whose turn it is touches
// the messages: the caller in `claimed`, the writer in `taken` and `parking`.
// No lock spans processes. Slots stay available whatever a caller does:
//
//   killed   the next caller takes its claimed and answered slots
//   stopped  the writer parks its replies in files, and frees the slots. It
//            keeps the one slot that it may have claimed
//   busy     it leaves kReservedSlots to those that have no call in progress
//
// Each caller uses one object. Thread-safe.
class Mailbox {
 public:
  static constexpr size_t kSlots = 128;
  static constexpr size_t kReservedSlots = 32;

  // What the writer knows of a call without reading its request.
  enum Trait : uint8_t {
    kPlain = 1,  // its reply is a PlainReply
    kAdds = 2,   // with a sum
    kSmall = 4,  // it is plain, and takes less time than a sleep
    kQuick = 8,  // it is small, and needs no sync
  };

  // The part that is in shared memory.
  struct Memory {
    // A message that is too large for its slot is in a file.
    struct Envelope {
      uint64_t size;
      uint32_t crc;
    };
    struct alignas(64) Slot {
      std::atomic<uint32_t> word;  // the caller and the state
      std::atomic<uint8_t> traits;
      std::atomic<uint8_t> sleeps;  // the caller may wait on `word`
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

  // Posts a request. Empty if there is no slot for it now. `renews` is the
  // lease that it renews, if any. The call must be received or canceled. A
  // writer that sleeps needs posted()->Notify() too.
  StatusOr<std::optional<CallId>> Send(Caller self, const IsGone& is_gone,
                                       std::string_view request,
                                       LeaseId renews = {}, uint8_t traits = 0);
  bool IsAnswered(Caller self, CallId call) const;
  // Returns when the call is answered, after `timeout`, or earlier.
  void Await(Caller self, CallId call, Duration timeout) const;
  // Returns the reply and ends the call, or returns nothing if there is none.
  std::optional<StatusOr<std::string>> Receive(Caller self, CallId call);
  // Ends the call, in any state. Returns whether it has certainly had no
  // effect.
  bool Cancel(Caller self, CallId call) noexcept;
  // If callers hold all slots, so that none waits for the writer: one of them.
  std::optional<Caller> Hoarder(Caller self) const;
  // Overwrites the old messages in slot `number`. False if the slot is in use.
  bool Wipe(size_t number, Caller self, const IsGone& is_gone);
  // Removes the parked replies of callers that are gone. Returns whether no
  // other is left.
  bool RemoveParked(const IsGone& is_gone);

  // --- For the writer. One thread at a time takes, parks or requeues. ---

  size_t CountPosted() const;
  // The leases whose renewals are posted.
  std::vector<LeaseId> PostedRenewals() const;
  // Takes posted calls until they have `bytes_max`. Leaves those that lack one
  // of `traits`.
  std::vector<CallId> Take(uint64_t bytes_max, uint8_t traits = 0);
  // REQUIRES: IsTaken(call)
  bool Has(CallId call, Trait trait) const {
    return (SlotOf(call).traits & trait) != 0;
  }
  // REQUIRES: IsTaken(call)
  StatusOr<std::string> ReadRequest(CallId call) const;
  // Whether this or an earlier writer has taken `call`, which may be any
  // number, and has not answered it.
  bool IsTaken(CallId call) const;
  bool IsAbandoned(CallId call) const;
  // Does nothing unless IsTaken(call). If the reply cannot be
  // stored, Receive returns an error.
  void Answer(CallId call, std::string_view reply) noexcept;
  // If many replies have waited since the last call, moves them to files.
  void Park(const IsGone& is_gone);
  // Posts all taken calls again. REQUIRES: none of them has had an effect
  void Requeue();

 private:
  Memory::Slot& SlotOf(CallId call) const {
    return memory_->slots[call % kSlots];
  }
  // With `is_gone`, also takes the slot from a caller that is gone.
  bool ClaimSlot(size_t number, Caller self, const IsGone* is_gone)
      REQUIRES(mutex_);
  // The slot's word; nothing if the call has been parked.
  std::optional<uint32_t> WordOf(Caller self, CallId call) const;
  StatusOr<std::string> ReadReply(CallId call) const;
  bool ParkSlot(Memory::Slot* slot);
  StatusOr<std::string> TakeParked(Caller self, CallId call);
  std::string ParkedPath(Caller caller, CallId call) const;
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

  // Held while the caller has a slot in the state `claimed`. So it has at most
  // one, and none of its threads reuses a slot that another is examining.
  Mutex mutex_;
  size_t calls_in_progress_ GUARDED_BY(mutex_) = 0;

  // The writer's.
  size_t next_taken_ = 0;  // the slot at which Take continues
  std::array<CallId, kSlots> answered_ = {};  // at the last Park; 0: none
};

}  // namespace strata::embed::shared
