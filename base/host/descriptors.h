#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>

// Keeps the library's descriptors off 0 to 2, and out of forked children. All
// functions are thread-safe.
namespace strata {

class FaultDomain;

// While one exists, those of descriptors 0 to 2 that the program has closed are
// taken by placeholders, on which reads and writes fail as before. Moving a new
// descriptor afterwards would be too late for another thread's write.
class StandardDescriptorGuard {
 public:
  StandardDescriptorGuard();
  ~StandardDescriptorGuard();
  StandardDescriptorGuard(const StandardDescriptorGuard&) = delete;
  StandardDescriptorGuard& operator=(const StandardDescriptorGuard&) = delete;
};

// The replacement that a forked child gets for a descriptor.
enum class InChild { kPlaceholder, kUsable };

// Returns the descriptor that `create` returns, which is above 2, or -1 with
// errno. Retries after EINTR. fork() waits for `create`. Unless it is kUsable,
// the descriptor belongs to the thread's FaultDomain.
int NewDescriptor(const std::function<int()>& create,
                  InChild in_child = InChild::kPlaceholder);
void CloseDescriptor(int descriptor);

// A shared mmap. A forked child inherits it only along with the descriptor,
// because a mapping keeps the locks of its file alive.
void* MapFile(int descriptor, size_t size, int protection, off_t offset);

// Releases the locks and read marks of an open file, for all descriptors that
// share it.
void UnlockDescriptor(int descriptor);

void ShutDownSockets(const FaultDomain* domain);
// Releases the domain's locks and ports, and leaves placeholders.
void RevokeDescriptors(const FaultDomain* domain);

// Changes in a forked child.
uint64_t ForkCount();

}  // namespace strata
