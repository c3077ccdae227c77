#include "base/posix/mapping_faults.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <csetjmp>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <mutex>

#include "base/check.h"
#include "base/format.h"

namespace strata {

// The handler reads slots without a lock, so they are reused but never freed.
// It uses the fields of a slot only while a thread reads that mapping.
struct MappingGuard::Slot {
  std::atomic<bool> taken = true;
  std::atomic<uintptr_t> begin = 0;  // 0: no mapping
  std::atomic<size_t> size = 0;
  std::atomic<const char*> message = nullptr;
  std::atomic<bool> zero_on_fault = false;
  Slot* next = nullptr;
};

namespace {

using Slot = MappingGuard::Slot;

// A signal handler has no other way to its state.
std::atomic<Slot*> slots = nullptr;
struct sigaction previous_action;
size_t page_bytes = 0;
// Set while this thread is in Probe(). A thread's first access may allocate, so
// the handler reads it only after a fault in one of the library's mappings.
thread_local sigjmp_buf* probe = nullptr;

const Slot* SlotOf(uintptr_t address) {
  for (const Slot* slot = slots; slot != nullptr; slot = slot->next) {
    const uintptr_t begin = slot->begin;
    if (begin != 0 && address - begin < slot->size && begin == slot->begin) {
      return slot;
    }
  }
  return nullptr;
}

// One write, so that the line is not mixed with those of other threads.
void Report(const Slot& slot, uintptr_t address) {
  constexpr char kEnd[] =
      ": cannot be read: the file was truncated, or the disk has failed\"}\n";
  constexpr size_t kMessageBytes = 1024;
  char line[kMessageBytes + 20 + sizeof(kEnd)];
  const char* const message = slot.message;
  char* at = std::copy_n(message, strnlen(message, kMessageBytes), line);
  at = std::to_chars(at, at + 20, address - slot.begin).ptr;
  at = std::copy_n(kEnd, sizeof(kEnd) - 1, at);
  [[maybe_unused]] const ssize_t written =
      write(STDERR_FILENO, line, at - line);
}

bool MapZeros(uintptr_t address) {
  void* const page = reinterpret_cast<void*>(address / page_bytes * page_bytes);
  return mmap(page, page_bytes, PROT_READ,
              MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED;
}

void Forward(int signal, siginfo_t* info, void* context) {
  const auto handler = previous_action.sa_handler;
  if (handler == SIG_DFL || handler == SIG_IGN) {
    sigaction(signal, &previous_action, nullptr);
    raise(signal);
  } else if ((previous_action.sa_flags & SA_SIGINFO) != 0) {
    previous_action.sa_sigaction(signal, info, context);
  } else {
    handler(signal);
  }
}

// Restores the signal mask here, which saves Probe() a system call. A
// handler that forwards to this one may have blocked any signal.
[[noreturn]] void FailProbe(const ucontext_t& interrupted) {
  pthread_sigmask(SIG_SETMASK, &interrupted.uc_sigmask, nullptr);
  siglongjmp(*probe, 1);
}

void OnFault(int signal, siginfo_t* info, void* context) {
  const auto address = reinterpret_cast<uintptr_t>(info->si_addr);
  // A signal that a process sent has no address.
  const Slot* const slot = info->si_code > 0 ? SlotOf(address) : nullptr;
  if (slot != nullptr) {
    if (probe != nullptr) FailProbe(*static_cast<ucontext_t*>(context));
    if (slot->zero_on_fault && MapZeros(address)) return;
    Report(*slot, address);
  }
  Forward(signal, info, context);
}

void InstallHandler() {
  page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  struct sigaction action = {};
  action.sa_sigaction = OnFault;
  action.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK;
  CHECK_EQ(sigaction(SIGBUS, &action, &previous_action), 0);
}

Slot* TakeSlot() {
  static std::once_flag installed;
  std::call_once(installed, InstallHandler);
  for (Slot* slot = slots; slot != nullptr; slot = slot->next) {
    if (!slot->taken.exchange(true)) return slot;
  }
  auto* const slot = new Slot;
  slot->next = slots;
  while (!slots.compare_exchange_weak(slot->next, slot)) {
  }
  return slot;
}

template <typename Access>
bool Probe(const Access& access) {
  sigjmp_buf jump;
  if (sigsetjmp(jump, /*savemask=*/0) != 0) {
    probe = nullptr;
    return false;
  }
  probe = &jump;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  access();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  probe = nullptr;
  return true;
}

// The start of a log line in the server's JSON format.
std::string FaultMessage(const std::string& path) {
  std::string text = R"({"level":"fatal","msg":"cannot continue","error":")";
  for (const char c : path) {
    if (c == '"' || c == '\\') text += '\\';
    text += static_cast<unsigned char>(c) < ' ' ? '?' : c;
  }
  return Format("{} offset ", text);
}

}  // namespace

MappingGuard::MappingGuard(const char* data, size_t size,
                           const std::string& path, bool zero_on_fault)
    : message_(FaultMessage(path)), slot_(TakeSlot()) {
  slot_->size = size;
  slot_->message = message_.c_str();
  slot_->zero_on_fault = zero_on_fault;
  slot_->begin = reinterpret_cast<uintptr_t>(data);
}

MappingGuard::~MappingGuard() {
  slot_->begin = 0;
  slot_->taken = false;
}

bool IsReadable(const char* address) {
  return Probe([address] {
    static_cast<void>(*static_cast<const volatile char*>(address));
  });
}

bool TryAccess(const std::function<void()>& access) { return Probe(access); }

}  // namespace strata
