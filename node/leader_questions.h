#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/consensus.h"
#include "node/cluster/members/member_context.h"
#include "node/common/errors.h"

namespace strata::node {

// Sends requests that only the leader can serve. While there is no leader, or
// the target no longer leads, retries for as long as etcd lets a request take.
// A request that is waiting follows the leadership: if another member takes
// over, as from a leader whose disk has stalled, it is sent there. So it may be
// served twice. Any thread.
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

  // One attempt to send a request to the leader. Its response and a change of
  // the leader race to call End, and only the winner may reply or retry.
  struct Attempt {
    bool End() { return !ended.exchange(true); }

    MemberId leader;
    std::function<void()> retry;
    std::atomic<bool> ended = false;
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
    if (leader != member_->self && member_->world.leader_client == nullptr) {
      return question->Answer(errors::NotLeader());
    }
    const Duration left = question->give_up - member_->world.loop->Now();
    if (left <= Duration::zero()) {
      return question->Answer(leader == MemberId() ? errors::NoLeader()
                                                   : errors::TimedOut());
    }
    if (leader == MemberId()) return TryLater(std::move(question));
    const Duration timeout =
        std::min(left, kElections * member_->options.election_timeout);
    const auto attempt = std::make_shared<Attempt>();
    attempt->leader = leader;
    attempt->retry = [this, question] { Try(question); };
    Track(attempt);
    question->try_leader(leader, timeout,
                         [this, question, attempt](StatusOr<Result> answer) {
                           if (!attempt->End()) return;
                           if (MayChange(answer.status()))
                             return TryLater(question);
                           question->Answer(std::move(answer));
                         });
  }

  // Watches `attempt`, so that it is retried if the leader changes. One timer
  // serves all attempts, and runs only while there are any.
  void Track(std::weak_ptr<Attempt> attempt) {
    MutexLock lock(&mutex_);
    attempts_.push_back(std::move(attempt));
    if (std::exchange(following_, true)) return;
    lock.Unlock();
    member_->world.loop->Post([this] { FollowLeaderLater(); });
  }
  void FollowLeaderLater() {
    member_->timers.After(kPause, [this] { FollowLeader(); });
  }
  void FollowLeader() {
    const MemberId leader = consensus_->leader();
    std::vector<std::shared_ptr<Attempt>> moved;
    MutexLock lock(&mutex_);
    std::vector<std::weak_ptr<Attempt>> attempts = std::exchange(attempts_, {});
    lock.Unlock();
    // The lock is not held here, because destroying an attempt may call its
    // `reply`.
    std::erase_if(attempts, [&](const std::weak_ptr<Attempt>& weak) {
      const std::shared_ptr<Attempt> attempt = weak.lock();
      if (attempt == nullptr || attempt->ended) return true;
      if (leader == MemberId() || leader == attempt->leader) return false;
      if (attempt->End()) moved.push_back(attempt);
      return true;
    });
    for (const auto& attempt : moved) attempt->retry();
    lock.Lock();
    attempts_.insert(attempts_.end(), attempts.begin(), attempts.end());
    following_ = !attempts_.empty();
    if (following_) FollowLeaderLater();
  }

  template <typename Result>
  void TryLater(std::shared_ptr<Question<Result>> question) {
    member_->world.loop->Post([this, question = std::move(question)] {
      member_->timers.After(kPause, [this, question] { Try(question); });
    });
  }

  MemberContext* const member_;
  Consensus* const consensus_;

  Mutex mutex_;
  // The pointers are weak, so that a request is destroyed when the code that
  // sends it drops its callback.
  std::vector<std::weak_ptr<Attempt>> attempts_ GUARDED_BY(mutex_);
  bool following_ GUARDED_BY(mutex_) = false;  // FollowLeader will be called
};

}  // namespace strata::node
