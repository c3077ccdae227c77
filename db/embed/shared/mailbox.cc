#include "db/embed/shared/mailbox.h"

#include <new>

#include "base/crc32c.h"

namespace strata::embed::shared {
namespace {

enum SlotState : uint32_t {
  kFree,
  kClaimed,
  kPosted,
  kTaken,
  kAnswered,
  kAbandoned
};
constexpr uint32_t kStates = 8;
static_assert(kCallers - 1 == UINT32_MAX / kStates);

// The size of a reply that could not be stored.
constexpr uint64_t kLostReply = UINT64_MAX;

uint32_t StateOf(uint32_t word) { return word % kStates; }

bool Advance(Mailbox::Memory::Slot& slot, SlotState from, SlotState to) {
  uint32_t word = slot.word;
  return StateOf(word) == from &&
         slot.word.compare_exchange_strong(word, word - from + to);
}

}  // namespace

void Mailbox::Reset(uint64_t random) {
  memory_->calls = random;
  for (size_t slot = 0; slot < kSlots; ++slot) Free(slot);
}

std::optional<CallId> Mailbox::Claim(
    Caller self, const std::function<bool(Caller)>& is_gone) {
  for (const bool reclaims : {false, true}) {
    for (size_t i = 0; i < kSlots; ++i) {
      if (!ClaimSlot(i, self, reclaims ? &is_gone : nullptr)) continue;
      return SlotOf(i).call = (memory_->calls++ * kSlots + i) | CallId{1} << 63;
    }
  }
  return std::nullopt;
}

bool Mailbox::ClaimSlot(size_t number, Caller self,
                        const std::function<bool(Caller)>* is_gone) {
  Memory::Slot& slot = memory_->slots[number];
  uint32_t word = slot.word;
  const bool is_callers =
      StateOf(word) == kClaimed || StateOf(word) == kAnswered;
  const bool usable = word == kFree || (is_gone != nullptr && is_callers &&
                                        (*is_gone)(word / kStates));
  if (!usable ||
      !slot.word.compare_exchange_strong(word, self * kStates + kClaimed)) {
    return false;
  }
  RemoveFiles(number);
  return true;
}

bool Mailbox::Wipe(size_t number, Caller self,
                   const std::function<bool(Caller)>& is_gone) {
  if (!ClaimSlot(number, self, &is_gone)) return false;
  memory_->requests[number].fill(0);
  memory_->replies[number].fill(0);
  // Free removes these, even if a crash has lost their envelopes.
  SlotOf(number).request.size = SlotOf(number).reply.size = UINT64_MAX;
  Free(number);
  return true;
}

Status Mailbox::Post(CallId call, std::string_view request, LeaseId renews) {
  SlotOf(call).renews = renews.value();
  RETURN_IF_ERROR(Store("request", call, request,
                        memory_->requests[call % kSlots],
                        &SlotOf(call).request));
  Advance(SlotOf(call), kClaimed, kPosted);
  memory_->posted.Notify();
  return Status::Ok();
}

bool Mailbox::AwaitReply(CallId call, Duration timeout) const {
  const std::atomic<uint32_t>& word = SlotOf(call).word;
  const uint32_t seen = word;
  if (StateOf(seen) != kAnswered) FutexWait(&word, seen, timeout);
  return StateOf(word) == kAnswered;
}

StatusOr<std::string> Mailbox::ReadReply(CallId call) const {
  if (SlotOf(call).reply.size == kLostReply) {
    return ResourceExhaustedError(
        "the writer has no memory, descriptor or disk space for the result");
  }
  return Load("reply", call, memory_->replies[call % kSlots],
              SlotOf(call).reply);
}

bool Mailbox::Withdraw(CallId call) {
  return Advance(SlotOf(call), kPosted, kClaimed);
}

void Mailbox::Release(CallId call) noexcept {
  Memory::Slot& slot = SlotOf(call);
  while (!Advance(slot, kTaken, kAbandoned)) {
    Withdraw(call);
    const uint32_t state = StateOf(slot.word);
    if (state != kPosted && state != kTaken) return Free(call);
  }
}

size_t Mailbox::CountPosted() const {
  size_t count = 0;
  for (const Memory::Slot& slot : memory_->slots) {
    if (StateOf(slot.word) == kPosted) ++count;
  }
  return count;
}

std::vector<LeaseId> Mailbox::PostedRenewals() const {
  std::vector<LeaseId> leases;
  for (const Memory::Slot& slot : memory_->slots) {
    const int64_t lease =
        StateOf(slot.word) == kPosted ? slot.renews.load() : 0;
    if (lease != 0) leases.emplace_back(lease);
  }
  return leases;
}

std::vector<CallId> Mailbox::Take(uint64_t bytes_max) {
  std::vector<CallId> calls;
  calls.reserve(kSlots);
  uint64_t bytes = 0;
  for (size_t i = 0; i < kSlots && bytes < bytes_max; ++i) {
    Memory::Slot& slot = SlotOf(next_taken_++);
    if (!Advance(slot, kPosted, kTaken)) continue;
    calls.push_back(slot.call);
    bytes += slot.request.size;
  }
  return calls;
}

StatusOr<std::string> Mailbox::ReadRequest(CallId call) const {
  return Load("request", call, memory_->requests[call % kSlots],
              SlotOf(call).request);
}

bool Mailbox::IsTaken(CallId call) const {
  const uint32_t state = StateOf(SlotOf(call).word);
  return (state == kTaken || state == kAbandoned) && SlotOf(call).call == call;
}

bool Mailbox::IsAbandoned(CallId call) const {
  return StateOf(SlotOf(call).word) == kAbandoned;
}

void Mailbox::Answer(CallId call, std::string_view reply) noexcept {
  if (!IsTaken(call)) return;
  Memory::Slot& slot = SlotOf(call);
  const std::span<char> space = memory_->replies[call % kSlots];
  try {
    if (!Store("reply", call, reply, space, &slot.reply).ok()) {
      slot.reply.size = kLostReply;
    }
  } catch (const std::bad_alloc&) {
    slot.reply.size = kLostReply;
  }
  if (!Advance(slot, kTaken, kAnswered)) return Free(call);
  FutexWake(&slot.word);
}

void Mailbox::Requeue() {
  for (size_t i = 0; i < kSlots; ++i) {
    if (!Advance(SlotOf(i), kTaken, kPosted) && IsAbandoned(i)) Free(i);
  }
}

std::string Mailbox::PathOf(const char* kind, CallId call) const {
  return JoinPath(directory_, kind) + "-" + std::to_string(call % kSlots);
}

Status Mailbox::Store(const char* kind, CallId call, std::string_view message,
                      std::span<char> space, Memory::Envelope* envelope) const {
  *envelope = {.size = message.size(), .crc = crc32c::Value(message)};
  if (message.size() <= space.size()) {
    message.copy(space.data(), message.size());
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto file,
                   env_->Open(PathOf(kind, call), OpenMode::kCreate));
  return file->WriteAt(0, message);
}

StatusOr<std::string> Mailbox::Load(const char* kind, CallId call,
                                    std::span<const char> space,
                                    Memory::Envelope envelope) const {
  std::string message;
  if (envelope.size <= space.size()) {
    message.assign(space.data(), envelope.size);
  } else {
    ASSIGN_OR_RETURN(const auto file,
                     env_->Open(PathOf(kind, call), OpenMode::kReadOnly));
    message.resize(envelope.size);
    RETURN_IF_ERROR(file->ReadAt(0, message.size(), message.data()));
  }
  if (crc32c::Value(message) == envelope.crc) return message;
  return DataLossError(directory_ + ": a " + kind +
                       " was changed in transit; no other program may write "
                       "to this directory");
}

// A file that stays behind is overwritten by the slot's next large message.
void Mailbox::RemoveFiles(CallId call) noexcept {
  Memory::Slot& slot = SlotOf(call);
  try {
    if (slot.request.size > memory_->requests[0].size()) {
      env_->Remove(PathOf("request", call)).IgnoreError();
    }
    if (slot.reply.size > memory_->replies[0].size()) {
      env_->Remove(PathOf("reply", call)).IgnoreError();
    }
    slot.request = slot.reply = {};
  } catch (const std::bad_alloc&) {
    // The slot's next caller tries again.
  }
}

void Mailbox::Free(CallId call) noexcept {
  RemoveFiles(call);
  SlotOf(call).word = kFree;
  memory_->freed.Notify();
}

}  // namespace strata::embed::shared
