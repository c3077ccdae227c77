#include "bench/commands/file_system.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/strings.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {

StatusOr<bool> StaysInMemory(const std::string& directory) {
  constexpr size_t kPages = 64;
  const size_t bytes = kPages * static_cast<size_t>(getpagesize());
  const std::string path = JoinPath(directory, "residence");
  ASSIGN_OR_RETURN(const auto file,
                   Env::Posix()->Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(file->WriteAt(0, std::string(bytes, 'x')));
  RETURN_IF_ERROR(file->Sync());
  file->DropCache(0);
  const int fd = open(path.c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0) return ErrnoError(Format("cannot open {}", path), errno);
  void* const pages = mmap(nullptr, bytes, PROT_READ, MAP_SHARED, fd, 0);
  std::array<unsigned char, kPages> resident = {};
  const bool known =
      pages != MAP_FAILED && mincore(pages, bytes, resident.data()) == 0;
  const int error = errno;
  if (pages != MAP_FAILED) munmap(pages, bytes);
  close(fd);
  if (!known)
    return ErrnoError(Format("cannot tell whether {} is in memory", directory),
                      error);
  return std::ranges::all_of(
      resident, [](unsigned char page) { return (page & 1) != 0; });
}

StatusOr<FileSystem> InspectFileSystem(const std::string& directory) {
  const Mount mount = MountOf(directory);
  if (mount.type != "overlay") {
    return FileSystem{mount.type,
                      mount.type != "tmpfs" && mount.type != "ramfs"};
  }
  for (const std::string& option : Split(mount.options, ',')) {
    if (option == "volatile" || option == "fsync=volatile") {
      return FileSystem{"a volatile overlay, which ignores syncs", false};
    }
  }
  ASSIGN_OR_RETURN(const bool in_memory, StaysInMemory(directory));
  return FileSystem{in_memory ? "overlay in memory" : "overlay on a disk",
                    !in_memory};
}

}  // namespace strata::bench
