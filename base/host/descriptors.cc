#include "base/host/descriptors.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <new>
#include <shared_mutex>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/mutex.h"

namespace strata {
namespace {

constexpr int kStandardDescriptors = 3;

int OpenPlaceholder() { return open("/", O_PATH | O_CLOEXEC); }

// The library's descriptors, by number. It does not use operator new, because
// the handler for a failed allocation uses the table.
class DescriptorTable {
 public:
  // Never destroyed: threads may still run when the program exits.
  static DescriptorTable& Get() {
    alignas(DescriptorTable) static char storage[sizeof(DescriptorTable)];
    static auto* const table = new (storage) DescriptorTable;
    return *table;
  }

  // Shared while a descriptor or mapping is not yet, or no longer, hidden from
  // a child.
  std::shared_mutex& fork_mutex() { return fork_mutex_; }
  uint64_t forks() const { return forks_.load(std::memory_order_relaxed); }

  bool Add(int descriptor, const FaultDomain* domain) {
    struct stat info = {};
    if (fstat(descriptor, &info) != 0) return false;
    const MutexLock lock(&mutex_);
    if (descriptor >= size_) {
      const int size = std::max(2 * descriptor, 64);
      void* const grown = std::realloc(entries_, size * sizeof(Entry));
      if (grown == nullptr) return false;
      entries_ = static_cast<Entry*>(grown);
      std::fill(entries_ + size_, entries_ + size, Entry());
      size_ = size;
    }
    entries_[descriptor] = {true, info.st_dev, info.st_ino, domain};
    return true;
  }
  void Remove(int descriptor) {
    const MutexLock lock(&mutex_);
    if (descriptor < size_) entries_[descriptor] = {};
  }
  bool Has(int descriptor) {
    const MutexLock lock(&mutex_);
    return descriptor < size_ && entries_[descriptor].used;
  }

  // Visits the descriptors of `domain`, or all if it is null. Skips a number
  // that the program has closed or reused.
  template <typename Visit>
  void ForEach(const FaultDomain* domain, const Visit& visit) {
    const MutexLock lock(&mutex_);
    for (int descriptor = 0; descriptor < size_; ++descriptor) {
      const Entry& entry = entries_[descriptor];
      struct stat info = {};
      if (entry.used && (domain == nullptr || entry.domain == domain) &&
          fstat(descriptor, &info) == 0 && info.st_dev == entry.device &&
          info.st_ino == entry.inode) {
        visit(descriptor);
      }
    }
  }

  void Plug() {
    const MutexLock lock(&mutex_);
    ++guards_;
    for (int standard = 0; standard < kStandardDescriptors; ++standard) {
      if (fcntl(standard, F_GETFD) >= 0) continue;
      const int plug = OpenPlaceholder();
      if (plug >= kStandardDescriptors) {
        close(plug);
      } else if (plug >= 0) {
        plugged_[plug] = true;
      }
    }
  }
  void Unplug() {
    const MutexLock lock(&mutex_);
    guards_ = std::max(guards_ - 1, 0);
    if (guards_ > 0) return;
    for (int standard = 0; standard < kStandardDescriptors; ++standard) {
      // The program may have put a file of its own there, with dup2.
      if (std::exchange(plugged_[standard], false) &&
          fcntl(standard, F_GETFL) == O_PATH) {
        close(standard);
      }
    }
  }

 private:
  struct Entry {
    bool used = false;
    dev_t device = 0;
    ino_t inode = 0;
    const FaultDomain* domain = nullptr;
  };

  DescriptorTable() {
    pthread_atfork([] { Get().BeforeFork(); }, [] { Get().ResumeParent(); },
                   [] { Get().ResumeChild(); });
  }

  void BeforeFork() NO_THREAD_SAFETY_ANALYSIS {
    fork_mutex_.lock();
    mutex_.Lock();
  }
  void ResumeParent() NO_THREAD_SAFETY_ANALYSIS {
    mutex_.Unlock();
    fork_mutex_.unlock();
  }
  // The numbers stay taken, so that an inherited object cannot reach a file
  // that the child opens.
  void ResumeChild() NO_THREAD_SAFETY_ANALYSIS {
    ++forks_;
    guards_ = 0;
    mutex_.Unlock();
    new (&fork_mutex_) std::shared_mutex;  // only its owner could unlock it
    ForEach(nullptr, [](int descriptor) {
      close(descriptor);  // first, in case there is no other free number
      const int placeholder = OpenPlaceholder();
      if (placeholder < 0 || placeholder == descriptor) return;
      dup3(placeholder, descriptor, O_CLOEXEC);
      close(placeholder);
    });
    std::fill_n(entries_, size_, Entry());
    Unplug();
  }

  alignas(64) std::atomic<uint64_t> forks_ = 0;  // read by every call
  alignas(64) std::shared_mutex fork_mutex_;
  Mutex mutex_;
  Entry* entries_ GUARDED_BY(mutex_) = nullptr;
  int size_ GUARDED_BY(mutex_) = 0;
  int guards_ GUARDED_BY(mutex_) = 0;
  std::array<bool, kStandardDescriptors> plugged_ GUARDED_BY(mutex_) = {};
};

}  // namespace

StandardDescriptorGuard::StandardDescriptorGuard() {
  DescriptorTable::Get().Plug();
}

StandardDescriptorGuard::~StandardDescriptorGuard() {
  const int error = errno;
  DescriptorTable::Get().Unplug();
  errno = error;
}

int NewDescriptor(const std::function<int()>& create, InChild in_child) {
  const FaultDomain::Effect effect;
  if (effect.refused()) {
    errno = ENOMEM;
    return -1;
  }
  DescriptorTable& table = DescriptorTable::Get();
  const StandardDescriptorGuard guard;
  std::shared_lock no_fork(table.fork_mutex(), std::defer_lock);
  if (in_child == InChild::kPlaceholder) no_fork.lock();
  int descriptor = -1;
  do {
    descriptor = create();
  } while (descriptor < 0 && errno == EINTR);
  if (descriptor >= 0 && descriptor < kStandardDescriptors) {
    // Another thread has just closed it.
    close(std::exchange(
        descriptor, fcntl(descriptor, F_DUPFD_CLOEXEC, kStandardDescriptors)));
  }
  if (descriptor < 0 || in_child == InChild::kUsable ||
      table.Add(descriptor, FaultDomain::Current())) {
    return descriptor;
  }
  close(descriptor);
  errno = ENOMEM;
  return -1;
}

void CloseDescriptor(int descriptor) {
  if (descriptor < 0) return;
  DescriptorTable& table = DescriptorTable::Get();
  const std::shared_lock no_fork(table.fork_mutex());
  table.Remove(descriptor);
  close(descriptor);
}

void* MapFile(int descriptor, size_t size, int protection, off_t offset) {
  DescriptorTable& table = DescriptorTable::Get();
  const std::shared_lock no_fork(table.fork_mutex());
  void* const memory =
      mmap(nullptr, size, protection, MAP_SHARED, descriptor, offset);
  if (memory != MAP_FAILED && table.Has(descriptor)) {
    madvise(memory, size, MADV_DONTFORK);
  }
  return memory;
}

void UnlockDescriptor(int descriptor) {
  struct flock whole_file = {};
  whole_file.l_type = F_UNLCK;
  fcntl(descriptor, F_OFD_SETLK, &whole_file);
  flock(descriptor, LOCK_UN);
}

void ShutDownSockets(const FaultDomain* domain) {
  DescriptorTable::Get().ForEach(
      domain, [](int descriptor) { shutdown(descriptor, SHUT_RDWR); });
}

void RevokeDescriptors(const FaultDomain* domain) {
  ShutDownSockets(domain);
  const StandardDescriptorGuard guard;
  const int placeholder = OpenPlaceholder();
  DescriptorTable::Get().ForEach(domain, [placeholder](int descriptor) {
    UnlockDescriptor(descriptor);
    if (placeholder >= 0) dup3(placeholder, descriptor, O_CLOEXEC);
  });
  if (placeholder >= 0) close(placeholder);
}

uint64_t ForkCount() { return DescriptorTable::Get().forks(); }

}  // namespace strata
