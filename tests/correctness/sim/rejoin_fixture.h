#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "node/cluster/rejoin/progress.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {

// A cluster whose members have auto_rejoin.
class RejoinTest : public ::testing::Test {
 protected:
  using Step = node::rejoin::Step;
  static constexpr char kDatabase[] = "data/member/snap/db";
  static constexpr char kValue[] =
      "a value that every member must keep, which is so long that the key "
      "index has no copy of it, and each read of it has to use the database "
      "file";

  void Create(size_t members, node::NodeOptions node = {}) {
    node.auto_rejoin = true;
    cluster_ = std::make_unique<Cluster>(
        ClusterOptions{.members = members, .node = std::move(node)});
  }
  // Starts a cluster, and writes "key".
  void Found(size_t members, node::NodeOptions node = {}) {
    Create(members, std::move(node));
    CHECK_OK(cluster_->StartAll());
    CHECK(Heals());
    CHECK_OK(cluster_->Put(cluster_->Leader(), "key", kValue));
    Pass(1);
  }

  Member& At(size_t at) { return cluster_->member(at); }
  // The `n`th member that does not lead.
  Member& Follower(size_t n = 0) {
    const Member* const leader = cluster_->WaitForLeader();
    for (size_t i = 0;; ++i) {
      if (&At(i) != leader && n-- == 0) return At(i);
    }
  }
  void Pass(int seconds) { cluster_->RunFor(std::chrono::seconds(seconds)); }
  bool Await(const std::function<bool()>& done) {
    return cluster_->RunUntil(done, std::chrono::seconds(60));
  }
  // Waits until all members run with their data, and none has reused an id.
  bool Heals() {
    for (int i = 0; i < 600; ++i) {
      cluster_->RunFor(std::chrono::milliseconds(100));
      if (IsWhole()) return true;
    }
    return false;
  }
  bool IsWhole() {
    Member* const leader = cluster_->Leader();
    if (leader == nullptr) return false;
    const snapshot::Membership membership = (*leader)->membership();
    for (size_t i = 0; i < cluster_->size(); ++i) {
      if (!At(i).up() || At(i).impaired() || At(i).reused_id() ||
          !membership.members.contains(At(i).id()) ||
          membership.members.at(At(i).id()).name.empty()) {
        return false;
      }
    }
    return membership.members.size() == cluster_->size();
  }

  static void Empty(Member& member) {
    member.Wipe();
    CHECK_OK(member.Start());
  }
  // Restarts the member on a database that cannot be opened.
  static void Ruin(Member& member) {
    member.Kill();
    CHECK_OK(WriteFileAtomically(member.env(), kDatabase, Garbage()));
    CHECK_OK(member.Start());
  }
  static std::string Garbage() { return std::string(20'000, '?'); }
  static bool Has(Member& member, const std::string& path,
                  const std::string& content) {
    const auto read = ReadFile(member.env(), path, UINT64_MAX);
    return read.ok() && *read == content;
  }

  static bool WasRefused(const Member& member, std::string_view reason) {
    for (const auto& event : member.progress().Events()) {
      if (event.step == Step::kRefused &&
          event.detail.find(reason) != std::string::npos) {
        return true;
      }
    }
    return false;
  }

  std::unique_ptr<Cluster> cluster_;
};

}  // namespace strata::sim
