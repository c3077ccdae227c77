#ifndef STRATA_SERVER_NODE_LEADER_QUESTIONS_H_
#define STRATA_SERVER_NODE_LEADER_QUESTIONS_H_

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "server/errors.h"
#include "server/members/consensus.h"
#include "server/members/member_context.h"

namespace strata::server {

// Sends requests that only the leader can serve. While there is no leader, or
// the target no longer leads, retries for as long as etcd lets a request take.
// Any thread.
class LeaderQuestions {
 public:
  template <typename Result>
  using Reply = std::function<void(StatusOr<Result>)>;
  // Sends the request to `leader`, which may be this member, and forwards its
  // response, or TimedOut after `timeout`. Called once per attempt.
  template <typename Result>
  using TryLeader = std::function<void(MemberId leader, Duration timeout,
                                       Reply<Result> answer)>;

  // Both outlive this object.
  LeaderQuestions(MemberContext* member, Consensus* consensus)
      : member_(member), consensus_(consensus) {}

  // `reply` is called once, on any thread. If the member stops first, it gets
  // Stopped.
  template <typename Result>
  void Ask(TryLeader<Result> try_leader, Reply<Result> reply) {
    if (member_->world.leader_client == nullptr) {
      return reply(errors::NotLeader());
    }
    auto question = std::make_shared<Question<Result>>();
    question->try_leader = std::move(try_leader);
    question->reply = std::move(reply);
    question->give_up = member_->world.loop->Now() + kPatience +
                        kElections * member_->options.election_timeout;
    Try(std::move(question));
  }

 private:
  // As in etcd: five seconds for the disk and a slow network, and two
  // elections.
  static constexpr Duration kPatience = std::chrono::seconds(5);
  static constexpr int kElections = 2;
  static constexpr Duration kPause = std::chrono::milliseconds(50);

  template <typename Result>
  struct Question {
    Question() = default;
    Question(const Question&) = delete;
    Question& operator=(const Question&) = delete;
    // A member that stops drops the request without a response.
    ~Question() {
      if (reply != nullptr) reply(errors::Stopped());
    }

    void Answer(StatusOr<Result> answer) {
      std::exchange(reply, nullptr)(std::move(answer));
    }

    TryLeader<Result> try_leader;
    Reply<Result> reply;  // null: it has been called
    Time give_up = {};
  };

  // Whether a retry, at the same or the next leader, may succeed.
  static bool MayChange(const Status& status) {
    return status.reason() == Reason::kNoLeader ||
           status.reason() == Reason::kNotLeader ||
           status.reason() == Reason::kLeaderChanged ||
           status.reason() == Reason::kTimedOut;
  }

  // Waits for an unresponsive leader only as long as an election takes.
  template <typename Result>
  void Try(std::shared_ptr<Question<Result>> question) {
    const MemberId leader = consensus_->leader();
    const Duration left = question->give_up - member_->world.loop->Now();
    if (left <= Duration::zero()) {
      return question->Answer(leader == MemberId() ? errors::NoLeader()
                                                   : errors::TimedOut());
    }
    if (leader == MemberId()) return TryLater(std::move(question));
    const Duration timeout =
        std::min(left, kElections * member_->options.election_timeout);
    question->try_leader(leader, timeout,
                         [this, question](StatusOr<Result> answer) {
                           if (MayChange(answer.status()))
                             return TryLater(question);
                           question->Answer(std::move(answer));
                         });
  }

  template <typename Result>
  void TryLater(std::shared_ptr<Question<Result>> question) {
    member_->world.loop->Post([this, question = std::move(question)] {
      member_->timers.After(kPause, [this, question] { Try(question); });
    });
  }

  MemberContext* const member_;
  Consensus* const consensus_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_NODE_LEADER_QUESTIONS_H_
