// A library for LD_PRELOAD that makes some files hang, as those of a disk that
// does not respond: the thread sleeps in the kernel, and uses no CPU time.
//
// The variable STRATA_TEST_STALL names a file that holds a text. While another
// process has that file locked, each read, write and sync of a file whose path
// contains the text waits.

#include <fcntl.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

void WaitIfStalled(int descriptor) {
  static const char* const gate_path = std::getenv("STRATA_TEST_STALL");
  const int gate =
      gate_path == nullptr ? -1 : open(gate_path, O_RDONLY | O_CLOEXEC);
  if (gate < 0) return;
  const auto view = [](const char* text, ssize_t size) {
    return std::string_view(text,
                            static_cast<size_t>(std::max<ssize_t>(size, 0)));
  };
  std::array<char, 256> text = {};
  const std::string_view stalled =
      view(text.data(), read(gate, text.data(), text.size()));
  std::array<char, 4096> name = {};
  const std::string link = "/proc/self/fd/" + std::to_string(descriptor);
  const std::string_view path =
      view(name.data(), readlink(link.c_str(), name.data(), name.size()));
  if (!stalled.empty() && path.find(stalled) != path.npos) flock(gate, LOCK_SH);
  close(gate);
}

}  // namespace

// Each replaces the function of the C library that it names.
extern "C" {

ssize_t StalledRead(int descriptor, void* out, size_t size,
                    off_t offset) __asm__("pread");
ssize_t StalledRead(int descriptor, void* out, size_t size, off_t offset) {
  WaitIfStalled(descriptor);
  return syscall(SYS_pread64, descriptor, out, size, offset);
}

ssize_t StalledWrite(int descriptor, const void* data, size_t size,
                     off_t offset) __asm__("pwrite");
ssize_t StalledWrite(int descriptor, const void* data, size_t size,
                     off_t offset) {
  WaitIfStalled(descriptor);
  return syscall(SYS_pwrite64, descriptor, data, size, offset);
}

int StalledSync(int descriptor) __asm__("fdatasync");
int StalledSync(int descriptor) {
  WaitIfStalled(descriptor);
  return static_cast<int>(syscall(SYS_fdatasync, descriptor));
}

}  // extern "C"
