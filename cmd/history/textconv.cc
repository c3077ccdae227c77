#include "cmd/history/textconv.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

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

StatusOr<std::string> ConvertValue(const std::string& command,
                                   std::string_view value) {
  // In memory, so that an interrupt leaves no value on a disk. Unlike one in
  // /dev/fd, the path also works in children that inherit no descriptors.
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
