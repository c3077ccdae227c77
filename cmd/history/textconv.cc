#include "cmd/history/textconv.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "base/text.h"

namespace strata::history {
namespace {

constexpr size_t kMaxConvertedBytes = 64 << 20;

Status WriteValue(int file, const std::string& path, std::string_view value) {
  while (!value.empty()) {
    const ssize_t size = write(file, value.data(), value.size());
    if (size < 0 && errno != EINTR) return ErrnoError(path, errno);
    if (size > 0) value.remove_prefix(size);
  }
  return Status::Ok();
}

StatusOr<std::string> ReadOutput(int pipe) {
  std::string text;
  char buffer[16 << 10];
  while (const ssize_t size = read(pipe, buffer, sizeof buffer)) {
    if (size < 0 && errno != EINTR) return ErrnoError("read", errno);
    if (size > 0) text.append(buffer, size);
    if (text.size() > kMaxConvertedBytes)
      return Status(Code::kAborted, "it printed more than 64 MiB");
  }
  return text;
}

StatusOr<pid_t> StartConverter(const std::string& command,
                               const std::string& path, int output) {
  const std::string script = command + " \"$1\"";
  const char* words[] = {"sh", "-c",         script.c_str(),
                         "sh", path.c_str(), nullptr};
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  // This process's input may hold the answer to a prompt.
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, path.c_str(), O_RDONLY,
                                   0);
  pid_t child = 0;
  const int error = posix_spawn(&child, "/bin/sh", &files, nullptr,
                                const_cast<char**>(words), environ);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return ErrnoError("/bin/sh", error);
  return child;
}

StatusOr<std::string> ConvertFile(const std::string& command,
                                  const std::string& path) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoError("pipe", errno);
  const StatusOr<pid_t> child = StartConverter(command, path, ends[1]);
  close(ends[1]);
  StatusOr<std::string> text = ReadOutput(ends[0]);
  close(ends[0]);
  RETURN_IF_ERROR(child.status());
  if (!text.ok()) kill(*child, SIGKILL);
  int state = 0;
  while (waitpid(*child, &state, 0) < 0) {
    if (errno != EINTR) return ErrnoError("wait", errno);
  }
  if (!text.ok() || state == 0) return text;
  std::string how = WIFEXITED(state) ? "exit status " : "signal ";
  how +=
      std::to_string(WIFEXITED(state) ? WEXITSTATUS(state) : WTERMSIG(state));
  return Status(Code::kAborted, how);
}

// A regular file in memory that only this user can read. A child process
// removes it when this one ends, so not even SIGKILL leaves a value behind.
class MemoryFile {
 public:
  MemoryFile() = default;
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() {
    if (!path_.empty()) unlink(path_.c_str());
    if (remover_ > 0) kill(remover_, SIGKILL);
    while (remover_ > 0 && waitpid(remover_, nullptr, 0) < 0 &&
           errno == EINTR) {
    }
    if (lifeline_ >= 0) close(lifeline_);
  }

  // False unless the directory is in memory, and can take the value.
  bool Create(const std::string& directory, std::string_view value) {
    struct statfs system = {};
    if (statfs(directory.c_str(), &system) != 0 || system.f_type != TMPFS_MAGIC)
      return false;
    std::string path = directory + "/strata-value-XXXXXX";
    const int file = mkostemp(path.data(), O_CLOEXEC);
    if (file < 0) return false;
    path_ = path;
    const bool written = StartRemover() && WriteValue(file, path, value).ok();
    close(file);
    return written;
  }
  const std::string& path() const { return path_; }

 private:
  // In a process group of its own, which the terminal's signals do not reach.
  bool StartRemover() {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return false;
    lifeline_ = ends[1];
    const char* words[] = {"sh", "-c", "read -r _; command -p rm -f \"$0\"",
                           path_.c_str(), nullptr};
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, ends[0], STDIN_FILENO);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    if (posix_spawn(&remover_, "/bin/sh", &files, &attributes,
                    const_cast<char**>(words), environ) != 0)
      remover_ = 0;
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    close(ends[0]);
    return remover_ > 0;
  }

  std::string path_;
  pid_t remover_ = 0;
  int lifeline_ = -1;  // the remover waits for the end of this pipe
};

StatusOr<std::string> ConvertValue(const std::string& command,
                                   std::string_view value) {
  const std::string own = "/run/user/" + std::to_string(getuid());
  for (const char* directory : {"/dev/shm", own.c_str(), "/tmp"}) {
    if (MemoryFile regular; regular.Create(directory, value))
      return ConvertFile(command, regular.path());
  }
  // Some programs refuse this link, but the value must not reach a disk. Unlike
  // one in /dev/fd, it also works in children that inherit no descriptors.
  const int file = memfd_create("value", MFD_CLOEXEC);
  if (file < 0) return ErrnoError("memfd_create", errno);
  std::string path = "/proc/";
  path += std::to_string(getpid()) + "/fd/" + std::to_string(file);
  const Status written = WriteValue(file, path, value);
  auto text = written.ok() ? ConvertFile(command, path)
                           : StatusOr<std::string>(written);
  close(file);
  return text;
}

}  // namespace

StatusOr<std::string> RunTextconv(const std::string& command,
                                  std::string_view value) {
  StatusOr<std::string> text = ConvertValue(command, value);
  if (text.ok()) return text;
  return text.status().WithContext(
      std::string("--textconv ").append(Quoted(command)).append(" failed"));
}

}  // namespace strata::history
