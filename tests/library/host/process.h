#pragma once

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <functional>
#include <string>
#include <thread>

#include "gtest/gtest.h"
#include "strata/member.h"
#include "tests/harness/eventually.h"

namespace strata::host_test {

inline constexpr std::chrono::seconds kWaitLimit(20);

// Runs `body` in a child process, whose exit status reports failed assertions.
inline pid_t Spawn(const std::function<void()>& body) {
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const auto* const result =
      testing::UnitTest::GetInstance()->current_test_info()->result();
  const int earlier = result->total_part_count();
  [&]() noexcept { body(); }();
  std::fflush(nullptr);
  _exit(result->total_part_count() > earlier ? 1 : 0);
}

// Returns the child's wait status; 0 is success.
inline int Join(pid_t child) {
  int status = -1;
  waitpid(child, &status, 0);
  return status;
}

// A cluster of one, on a loopback address that belongs to `process`.
inline MemberOptions MemberOf(pid_t process) {
  const std::string host =
      "http://127." + std::to_string(64 + (process >> 16)) + "." +
      std::to_string(process >> 8 & 255) + "." + std::to_string(process & 255);
  MemberOptions options;
  options.peers = {{options.name, host + ":12380"}};
  options.client_url = host + ":12379";
  return options;
}

}  // namespace strata::host_test
