#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "strata/member.h"
#include "tests/harness/eventually.h"

// For tests of strata::Member. member_test.py runs them in a private network,
// and provides the certificates and programs.
namespace strata::member_test {

inline constexpr Duration kPatience = std::chrono::seconds(60);

// A loopback URL whose port no other test uses.
std::string NewUrl(const std::string& scheme = "http");
// A path that does not exist yet.
std::string NewDirectory();
// A value that member_test.py has set.
std::string Given(const char* variable);
MemberTlsOptions Certificate(const std::string& name);

// Returns the output of a command, or "failed: " and its output.
std::string Shell(const std::string& command);
bool Listens(const std::string& url);

// The key's value, "(none)", or the name of the error's code.
std::string Text(const StatusOr<std::optional<Record>>& record);
// Retries after Unavailable, as a loaded machine may cause an election.
Revision MustPut(Db* db, const std::string& key, const std::string& value);
// The keys of the next `count` changes, each followed by a space.
std::string NextKeys(WatchReader* watch, size_t count);

MATCHER_P2(IsError, code, text, "") {
  return arg.code() == code && arg.ToString().find(text) != std::string::npos;
}

// Three members in this process, named a, b and c. None runs at first.
class ClusterTest : public testing::Test {
 protected:
  ClusterTest();

  void Start(size_t index);
  void Ready(size_t index);
  void StartAll();
  // Waits until a running member leads, and returns its index.
  size_t Leader();
  void MakeLeader(size_t index);
  Member* at(size_t index) const { return members_.at(index).get(); }

  std::array<std::string, 3> directories_;
  std::array<std::string, 3> urls_;
  std::array<MemberOptions, 3> options_;
  std::array<std::unique_ptr<Member>, 3> members_;
};

}  // namespace strata::member_test
