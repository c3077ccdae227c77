#include "cmd/ctl/live/process.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"

namespace strata::ctl {
namespace {

// Pointers for execve into `texts`, which must outlive them.
std::vector<char*> Pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (const std::string& text : texts) {
    pointers.push_back(const_cast<char*>(text.c_str()));
  }
  pointers.push_back(nullptr);
  return pointers;
}

// This process's environment, with `variables` overriding it.
std::vector<std::string> Environment(
    const std::vector<std::pair<std::string, std::string>>& variables) {
  std::vector<std::string> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    bool overridden = false;
    for (const auto& [name, value] : variables) {
      overridden = overridden || text.starts_with(name + "=");
    }
    if (!overridden) environment.push_back(text);
  }
  for (const auto& [name, value] : variables) {
    environment.push_back(name + "=" + value);
  }
  return environment;
}

line::Outcome Ended(int state) {
  if (WIFSIGNALED(state)) {
    const std::string message =
        Format("signal: {}", Lower(strsignal(WTERMSIG(state))));
    return {Status(Code::kAborted, message), static_cast<line::Exit>(255)};
  }
  const int code = WEXITSTATUS(state);
  if (code == 0) return {};
  return {Status(Code::kAborted, Format("exit status {}", code)),
          static_cast<line::Exit>(code)};
}

// A shell that gets SIGTERM leaves its current command running. A process group
// would reach both, but would cut the program off from the terminal.
void TerminateTree(pid_t root) {
  std::vector<pid_t> tree = {root};
  for (size_t i = 0; i < tree.size(); ++i) {
    std::error_code ended;
    std::filesystem::directory_iterator thread(
        "/proc/" + std::to_string(tree[i]) + "/task", ended);
    for (; thread != std::default_sentinel; thread.increment(ended)) {
      std::ifstream children(thread->path() / "children");
      for (pid_t child = 0; children >> child;) tree.push_back(child);
    }
  }
  for (const pid_t process : tree) kill(process, SIGTERM);
}

// Leaves the child a zombie, so that its number cannot be another process's
// while `stop` may still signal it.
void AwaitEnd(pid_t child, const std::stop_token& stop) {
  const std::stop_callback terminate(stop, [child] { TerminateTree(child); });
  siginfo_t ended = {};
  while (waitid(P_PID, child, &ended, WEXITED | WNOWAIT) < 0 &&
         errno == EINTR) {
  }
}

}  // namespace

line::Outcome RunProgram(
    const std::vector<std::string>& words,
    const std::vector<std::pair<std::string, std::string>>& variables,
    const std::stop_token& stop) {
  const std::vector<std::string> environment = Environment(variables);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY,
                                   0);
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, words[0].c_str(), &files, nullptr,
                   Pointers(words).data(), Pointers(environment).data());
  posix_spawn_file_actions_destroy(&files);
  if (error == ENOENT) {
    const bool path = words[0].contains('/');
    return path ? NotFoundError(Format(
                      "fork/exec {}: no such file or directory", words[0]))
                : NotFoundError(
                      Format("exec: {}: executable file not found in $PATH",
                             Quoted(words[0])));
  }
  if (error != 0) return ErrnoError(Format("fork/exec {}", words[0]), error);
  AwaitEnd(child, stop);
  int state = 0;
  while (waitpid(child, &state, 0) < 0) {
    if (errno != EINTR) return ErrnoError("wait", errno);
  }
  return Ended(state);
}

}  // namespace strata::ctl
