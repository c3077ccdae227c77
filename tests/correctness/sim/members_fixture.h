#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {

// A running cluster that has a leader, and calls that change its membership.
class MembersTest : public ::testing::Test {
 protected:
  explicit MembersTest(ClusterOptions options = {}) : cluster_(options) {
    CHECK_OK(cluster_.StartAll());
    CHECK(cluster_.WaitForLeader() != nullptr);
    cluster_.RunFor(std::chrono::seconds(2));  // all have published their names
  }

  StatusOr<snapshot::MemberRecord> Add(bool is_learner, size_t number) {
    std::optional<StatusOr<snapshot::MemberRecord>> answer;
    cluster_.Leader()->node()->AddMember(
        Cluster::UrlsOf(number), is_learner,
        [&answer](StatusOr<snapshot::MemberRecord> added) {
          answer = std::move(added);
        });
    cluster_.RunUntil([&] { return answer.has_value(); },
                      std::chrono::seconds(30));
    return answer.value_or(UnavailableError("no answer"));
  }

  // There may be no leader for a while.
  bool AnotherLeads(const Member* first) {
    const Member* const leader = cluster_.Leader();
    return leader != nullptr && leader != first;
  }

  Status Remove(MemberId id) { return cluster_.RemoveMember(id); }

  Status Promote(Member* by, MemberId id) {
    return cluster_.Wait([&](const std::function<void(Status)>& done) {
      by->node()->PromoteMember(
          id, [done](const StatusOr<snapshot::Membership>& m) {
            done(m.status());
          });
    });
  }

  Member* Follower() { return cluster_.Follower(); }

  void Fill(int puts) {
    for (int i = 0; i < puts; ++i) {
      CHECK_OK(cluster_.Put(cluster_.Leader(), "k" + std::to_string(i % 100),
                            std::to_string(i)));
    }
  }

  Cluster cluster_;
};

}  // namespace strata::sim
