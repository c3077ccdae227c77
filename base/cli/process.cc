#include "base/cli/process.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string_view>

#include "base/cli/password.h"

namespace strata::line {
namespace {

// Where the secret in the value of `flag` begins; npos if it has none.
size_t SecretOffset(std::string_view flag, const std::string& value) {
  if (flag.ends_with("password") || flag.ends_with("auth-jwt-token")) return 0;
  if (flag.ends_with("-user") && value.contains(':')) {
    return value.find(':') + 1;
  }
  return WithoutPassword(value) == value ? std::string::npos : 0;
}

}  // namespace

std::vector<std::string> TakeArguments(int argc, char** argv) {
  std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  std::string previous;    // the flag before this word, if it had no value
  bool has_user = false;   // the word "user" has been seen
  bool adds_user = false;  // and then "add", which takes name:password
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    size_t secret = SecretOffset(previous, word);
    const size_t equals = word.find('=');
    if (word.starts_with('-') && equals != std::string::npos &&
        SecretOffset(previous, "") != 0) {
      secret = SecretOffset(word.substr(0, equals), word.substr(equals + 1));
      if (secret != std::string::npos) secret += equals + 1;
    } else if (adds_user && secret == std::string::npos) {
      secret = SecretOffset("--user", word);
    }
    if (secret < word.size()) {
      std::fill_n(argv[i + 1] + secret, word.size() - secret, 'x');
    }
    const bool takes_value = word.starts_with('-') &&
                             equals == std::string::npos &&
                             word != "--no-password";
    previous = takes_value ? word : "";
    adds_user = adds_user || (has_user && word == "add");
    has_user = has_user || word == "user";
  }
  return arguments;
}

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
