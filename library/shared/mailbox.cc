#include "library/shared/mailbox.h"

#include <charconv>
#include <memory>
#include <new>

#include "base/crc32c.h"
#include "base/format.h"

namespace strata::embed::shared {
namespace {

enum SlotState : uint32_t {
  kFree,
  kClaimed,
  kPosted,
  kTaken,
  kAnswered,
  kAbandoned,
  kParking,
  kParked
};
constexpr uint32_t kStates = 8;
static_assert(kCallers - 1 == UINT32_MAX / kStates);

// The size of a reply that could not be stored.
constexpr uint64_t kLostReply = UINT64_MAX;

constexpr std::string_view kParkedPrefix = "parked-";

Status LostReplyError() {
  return ResourceExhaustedError(
      "the writer has no memory, descriptor or disk space for the result");
}

uint32_t StateOf(uint32_t word) { return word % kStates; }

bool IsCallersTurn(uint32_t word) {
  return StateOf(word) == kClaimed || StateOf(word) == kAnswered;
}

bool Replace(Mailbox::Memory::Slot& slot, uint32_t word, SlotState to) {
  return slot.word.compare_exchange_strong(word, word - StateOf(word) + to);
}

bool Advance(Mailbox::Memory::Slot& slot, SlotState from, SlotState to) {
  const uint32_t word = slot.word;
  return StateOf(word) == from && Replace(slot, word, to);
}

}  // namespace

void Mailbox::Reset(uint64_t random) {
  memory_->calls = random;
  for (size_t slot = 0; slot < kSlots; ++slot) Free(slot);
  RemoveParked([](Caller) { return true; });
}

// --- For a caller ---

StatusOr<std::optional<CallId>> Mailbox::Send(Caller self,
                                              const IsGone& is_gone,
                                              std::string_view request,
                                              LeaseId renews, uint8_t traits) {
  const MutexLock lock(&mutex_);
  // A lease must not expire because its own process is busy.
  const size_t usable = calls_in_progress_ == 0 || renews != LeaseId()
                            ? kSlots
                            : kSlots - kReservedSlots;
  size_t tried = 0;
  while (
      !ClaimSlot(tried % usable, self, tried < usable ? nullptr : &is_gone)) {
    if (++tried == 2 * usable) return std::optional<CallId>();
  }
  const CallId call = (memory_->calls++ * kSlots + tried % usable) | CallId{1}
                                                                         << 63;
  const auto free = [call](Mailbox* mailbox) { mailbox->Free(call); };
  std::unique_ptr<Mailbox, decltype(free)> unposted(this, free);
  Memory::Slot& slot = SlotOf(call);
  // The step to `posted` publishes these.
  slot.call.store(call, std::memory_order_release);
  slot.renews.store(renews.value(), std::memory_order_relaxed);
  slot.traits.store(traits, std::memory_order_relaxed);
  slot.sleeps.store(0, std::memory_order_relaxed);
  RETURN_IF_ERROR(Store("request", call, request,
                        memory_->requests[call % kSlots], &slot.request));
  Advance(unposted.release()->SlotOf(call), kClaimed, kPosted);
  ++calls_in_progress_;
  return std::optional(call);
}

bool Mailbox::ClaimSlot(size_t number, Caller self, const IsGone* is_gone) {
  Memory::Slot& slot = memory_->slots[number];
  uint32_t word = slot.word;
  const bool usable =
      word == kFree ||
      (is_gone != nullptr && IsCallersTurn(word) && (*is_gone)(word / kStates));
  if (!usable ||
      !slot.word.compare_exchange_strong(word, self * kStates + kClaimed)) {
    return false;
  }
  RemoveFiles(number);
  return true;
}

std::optional<uint32_t> Mailbox::WordOf(Caller self, CallId call) const {
  const uint32_t word = SlotOf(call).word;
  if (word == kFree || StateOf(word) == kParked || word / kStates != self ||
      SlotOf(call).call != call) {
    return std::nullopt;
  }
  return word;
}

bool Mailbox::IsAnswered(Caller self, CallId call) const {
  const std::optional<uint32_t> word = WordOf(self, call);
  return !word.has_value() || StateOf(*word) == kAnswered;
}

void Mailbox::Await(Caller self, CallId call, Duration timeout) const {
  const std::optional<uint32_t> word = WordOf(self, call);
  if (!word.has_value() || StateOf(*word) == kAnswered) return;
  SlotOf(call).sleeps = 1;
  FutexWait(&SlotOf(call).word, *word, timeout);
}

std::optional<StatusOr<std::string>> Mailbox::Receive(Caller self,
                                                      CallId call) {
  const MutexLock lock(&mutex_);
  const std::optional<uint32_t> word = WordOf(self, call);
  if (word.has_value() && (StateOf(*word) != kAnswered ||
                           !Replace(SlotOf(call), *word, kClaimed))) {
    return std::nullopt;
  }
  StatusOr<std::string> reply =
      word.has_value() ? ReadReply(call) : TakeParked(self, call);
  if (word.has_value()) Free(call);
  --calls_in_progress_;
  return reply;
}

StatusOr<std::string> Mailbox::ReadReply(CallId call) const {
  if (SlotOf(call).reply.size == kLostReply) return LostReplyError();
  return Load("reply", call, memory_->replies[call % kSlots],
              SlotOf(call).reply);
}

StatusOr<std::string> Mailbox::TakeParked(Caller self, CallId call) {
  const std::string path = ParkedPath(self, call);
  StatusOr<std::string> reply = ReadFile(env_, path, UINT64_MAX);
  env_->Remove(path).IgnoreError();
  // The file's NotFound must not pass for the call's.
  if (!reply.ok()) return UnavailableError(reply.status().message());
  if (reply->empty()) return LostReplyError();
  return reply;
}

bool Mailbox::Cancel(Caller self, CallId call) noexcept {
  const MutexLock lock(&mutex_);
  --calls_in_progress_;
  while (const std::optional<uint32_t> word = WordOf(self, call)) {
    const bool is_writers =
        StateOf(*word) == kTaken || StateOf(*word) == kParking;
    if (!Replace(SlotOf(call), *word, is_writers ? kAbandoned : kClaimed))
      continue;
    if (!is_writers) Free(call);
    return StateOf(*word) == kPosted;
  }
  try {
    env_->Remove(ParkedPath(self, call)).IgnoreError();
  } catch (const std::bad_alloc&) {
    // It is removed once this caller is gone.
  }
  return false;
}

std::optional<Caller> Mailbox::Hoarder(Caller self) const {
  std::optional<Caller> other;
  for (const Memory::Slot& slot : memory_->slots) {
    const uint32_t word = slot.word;
    if (!IsCallersTurn(word)) return std::nullopt;
    if (word / kStates != self) other = word / kStates;
  }
  return other;
}

bool Mailbox::Wipe(size_t number, Caller self, const IsGone& is_gone) {
  const MutexLock lock(&mutex_);
  if (!ClaimSlot(number, self, &is_gone)) return false;
  SlotOf(number).call = 0;
  memory_->requests[number].fill(0);
  memory_->replies[number].fill(0);
  // Free removes these, even if a crash has lost their envelopes.
  SlotOf(number).request.size = SlotOf(number).reply.size = UINT64_MAX;
  Free(number);
  return true;
}

bool Mailbox::RemoveParked(const IsGone& is_gone) {
  const StatusOr<std::vector<std::string>> names = env_->List(directory_);
  if (!names.ok()) return false;
  bool removed_all = true;
  for (const std::string& name : *names) {
    if (!name.starts_with(kParkedPrefix)) continue;
    Caller caller = 0;
    std::from_chars(&name[kParkedPrefix.size()], &name[name.size()], caller);
    removed_all &=
        is_gone(caller) && env_->Remove(JoinPath(directory_, name)).ok();
  }
  return removed_all;
}

// --- For the writer ---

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

std::vector<CallId> Mailbox::Take(uint64_t bytes_max, uint8_t traits) {
  std::vector<CallId> calls;
  calls.reserve(kSlots);
  uint64_t bytes = 0;
  for (size_t i = 0; i < kSlots && bytes < bytes_max; ++i) {
    Memory::Slot& slot = SlotOf(next_taken_++);
    const uint32_t word = slot.word;
    const auto fits = [&] { return (slot.traits & traits) == traits; };
    if (StateOf(word) != kPosted || !fits() || !Replace(slot, word, kTaken))
      continue;
    if (!fits()) {  // its caller has just used the slot for another call
      if (!Advance(slot, kTaken, kPosted)) Free(slot.call);
      continue;
    }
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
  if (slot.sleeps != 0) FutexWake(&slot.word);
}

void Mailbox::Park(const IsGone& is_gone) {
  std::vector<Memory::Slot*> unread;
  for (size_t i = 0; i < kSlots; ++i) {
    Memory::Slot& slot = SlotOf(i);
    const CallId call = StateOf(slot.word) == kAnswered ? slot.call.load() : 0;
    if (std::exchange(answered_[i], call) == call && call != 0)
      unread.push_back(&slot);
  }
  if (unread.size() < kReservedSlots) return;
  for (Memory::Slot* const slot : unread) {
    if (!ParkSlot(slot)) break;
  }
  RemoveParked(is_gone);
}

// False if the disk refuses it.
bool Mailbox::ParkSlot(Memory::Slot* slot) {
  if (!Advance(*slot, kAnswered, kParking)) return true;
  const CallId call = slot->call;
  const std::string path = ParkedPath(slot->word / kStates, call);
  const Status stored = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto file, env_->Open(path, OpenMode::kCreate));
    if (slot->reply.size == kLostReply) return Status::Ok();
    ASSIGN_OR_RETURN(const std::string reply, ReadReply(call));
    return file->WriteAt(0, reply);
  }();
  if (!stored.ok()) env_->Remove(path).IgnoreError();
  const bool is_awaited =
      Advance(*slot, kParking, stored.ok() ? kParked : kAnswered);
  FutexWake(&slot->word);
  if (!is_awaited) env_->Remove(path).IgnoreError();
  if (!is_awaited || stored.ok()) Free(call);
  return stored.ok();
}

void Mailbox::Requeue() {
  for (size_t i = 0; i < kSlots; ++i) {
    Advance(SlotOf(i), kTaken, kPosted);
    Advance(SlotOf(i), kParking, kAnswered);
    if (IsAbandoned(i) || StateOf(SlotOf(i).word) == kParked) Free(i);
  }
}

// --- Messages ---

std::string Mailbox::ParkedPath(Caller caller, CallId call) const {
  return JoinPath(directory_, std::string(kParkedPrefix)) +
         std::to_string(caller) + "-" + std::to_string(call);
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
  return DataLossError(
      Format("{}: a {} was changed in transit; no other program may write to "
             "this directory",
             directory_, kind));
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
