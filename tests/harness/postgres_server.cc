#include "tests/harness/postgres_server.h"

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"

namespace strata {

PostgresServer::PostgresServer() {
  int ends[2];
  CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  std::string python = "/usr/bin/python3", no_bytecode = "-B";
  std::string script = "tests/harness/postgres.py";
  char* const arguments[] = {python.data(), no_bytecode.data(), script.data(),
                             nullptr};
  CHECK(posix_spawn(&child_, arguments[0], &actions, nullptr, arguments,
                    environ) == 0);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  socket_ = ends[0];
  conninfo_ = Do("conninfo");
  relayed_conninfo_ = Do("relayed_conninfo");
}

PostgresServer::~PostgresServer() {
  shutdown(socket_, SHUT_WR);
  waitpid(child_, nullptr, 0);
  close(socket_);
}

std::string PostgresServer::Do(const std::string& command) {
  const std::string line = command + "\n";
  CHECK(send(socket_, line.data(), line.size(), MSG_NOSIGNAL) ==
        static_cast<ssize_t>(line.size()));
  std::string response;
  while (true) {
    char c = 0;
    // If this fails, the script has printed why.
    CHECK(read(socket_, &c, 1) == 1);
    if (c == '\n') return response;
    response += c;
  }
}

}  // namespace strata
