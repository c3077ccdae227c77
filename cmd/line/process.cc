#include "cmd/line/process.h"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>

namespace strata::line {

std::map<std::string, std::string> Environment() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const size_t equals = text.find('=');
    if (equals != std::string::npos) {
      variables[text.substr(0, equals)] = text.substr(equals + 1);
    }
  }
  return variables;
}

CheckedOutput::CheckedOutput() : replaced_(std::cout.rdbuf(this)) {
  // Otherwise the next file or socket would get a closed standard descriptor's
  // number, and with it the output. Writes to a read-only placeholder fail.
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(descriptor, F_GETFD) < 0) open("/dev/null", O_RDONLY);
  }
}

CheckedOutput::~CheckedOutput() { std::cout.rdbuf(replaced_); }

int CheckedOutput::Finish(int exit_code) {
  sync();
  return failed_ && exit_code == 0 ? EXIT_FAILURE : exit_code;
}

std::streamsize CheckedOutput::xsputn(const char* bytes, std::streamsize size) {
  std::fwrite(bytes, 1, static_cast<size_t>(size), stdout);
  if (std::ferror(stdout) != 0) Fail();
  return size;
}

CheckedOutput::int_type CheckedOutput::overflow(int_type byte) {
  const char c = traits_type::to_char_type(byte);
  if (byte != traits_type::eof()) xsputn(&c, 1);
  return traits_type::not_eof(byte);
}

int CheckedOutput::sync() {
  if (std::fflush(stdout) != 0) Fail();
  return 0;
}

void CheckedOutput::Fail() {
  if (failed_.exchange(true)) return;
  // A command that has blocked SIGPIPE cleans up, and then ends silently by it.
  sigset_t pending;
  if (sigpending(&pending) != 0 || sigismember(&pending, SIGPIPE) != 1)
    std::perror("Error: cannot write to standard output");
  struct sigaction action = {};
  sigaction(SIGTERM, nullptr, &action);
  if (action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN) {
    std::_Exit(EXIT_FAILURE);
  }
  kill(getpid(), SIGTERM);  // this thread may block it
}

}  // namespace strata::line
