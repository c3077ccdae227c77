#include "tests/correctness/whole/stratad.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "tests/correctness/whole/run.h"
#include "tests/harness/eventually.h"

namespace strata::whole {
namespace {

pid_t SpawnWithLog(std::vector<std::string> command, const std::string& log) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const pid_t parent = getpid();
  const pid_t child = fork();
  CHECK_GE(child, 0);
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  // The threads of a Loop block all signals, and a child inherits that.
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  const int output =
      open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  dup2(output, STDOUT_FILENO);
  dup2(output, STDERR_FILENO);
  execv(arguments[0], arguments.data());
  _exit(127);
}

std::string DescribeExit(int status) {
  return WIFSIGNALED(status) ? Text("has exited with signal ", WTERMSIG(status))
                             : Text("has exited with ", WEXITSTATUS(status));
}

}  // namespace

Stratad::Stratad(std::string program, const std::string& folder,
                 std::string name, int port)
    : program_(std::move(program)),
      name_(std::move(name)),
      directory_(folder + "/" + name_),
      log_(directory_ + ".log"),
      port_(port) {}

Stratad::~Stratad() {
  if (process_ != 0) Stop(SIGKILL).IgnoreError();
}

std::string Stratad::url() const { return Text("http://127.0.0.1:", port_); }

Status Stratad::Start(const ServerFlags& flags) {
  CHECK_EQ(process_, 0);
  std::vector<std::string> command = {
      program_, "--name=" + name_, "--data-dir=" + directory_,
      "--listen-client-urls=" + url(), "--advertise-client-urls=" + url()};
  command.insert(command.end(), flags.begin(), flags.end());
  process_ = SpawnWithLog(std::move(command), log_);
  return AwaitReady();
}

Status Stratad::Stop(int signal) {
  CHECK_GT(process_, 0);
  kill(process_, signal);
  int status = 0;
  if (!Eventually([&] { return waitpid(process_, &status, WNOHANG) != 0; })) {
    return Failure("does not stop");
  }
  process_ = 0;
  const bool is_killed = WIFSIGNALED(status) && WTERMSIG(status) == signal;
  if (is_killed || (signal == SIGTERM && status == 0)) return Status::Ok();
  return Failure(DescribeExit(status));
}

void Stratad::RemoveDirectory() const {
  CHECK_EQ(process_, 0);
  std::filesystem::remove_all(directory_);
}

Status Stratad::AwaitReady() {
  return Await("/readyz", [this] {
    return HttpGet("/readyz").starts_with("HTTP/1.1 200");
  });
}

Status Stratad::AwaitMetric(const std::string& name, double at_least) {
  return Await(Text(name, " >= ", at_least),
               [&] { return Metric(name) >= at_least; });
}

std::optional<double> Stratad::Metric(const std::string& name) const {
  const std::string page = HttpGet("/metrics");
  const std::string label = "\n" + name + " ";
  const size_t at = page.find(label);
  if (at == std::string::npos) return std::nullopt;
  return std::stod(page.substr(at + label.size()));
}

Status Stratad::Await(const std::string& what,
                      const std::function<bool()>& condition) {
  CHECK_GT(process_, 0);
  int status = 0;
  const bool ended = Eventually([&] {
    if (waitpid(process_, &status, WNOHANG) != 0) process_ = 0;
    return process_ == 0 || condition();
  });
  if (process_ == 0) return Failure(DescribeExit(status));
  return ended ? Status::Ok() : Failure("does not reach " + what);
}

std::string Stratad::HttpGet(const std::string& path) const {
  const int connection = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK_GE(connection, 0);
  constexpr timeval kTimeout = {.tv_sec = 20, .tv_usec = 0};
  setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &kTimeout, sizeof(kTimeout));
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port_));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const std::string request =
      Text("GET ", path,
           " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n");
  std::string response;
  if (connect(connection, reinterpret_cast<sockaddr*>(&address),
              sizeof(address)) == 0 &&
      send(connection, request.data(), request.size(), MSG_NOSIGNAL) > 0) {
    std::array<char, 4096> buffer = {};
    ssize_t size = 0;
    while ((size = read(connection, buffer.data(), buffer.size())) > 0) {
      response.append(buffer.data(), static_cast<size_t>(size));
    }
  }
  close(connection);
  return response;
}

Status Stratad::Failure(const std::string& what) const {
  return InternalError(Text("the server ", name_, " ", what, "; see ", log_));
}

}  // namespace strata::whole
