#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/auth/password.h"

namespace strata::node {

// Fills the bytes from a cryptographically secure source.
using SecretSource = std::function<void(std::span<char>)>;

// Checks and hashes passwords, each of which takes about 50 ms of CPU time, on
// dedicated low-priority threads. Users are served round-robin, so that a burst
// of one user's logins does not starve the others. At most kMaxWaiting jobs
// wait, and at most half as many per user; more are rejected.
//
// A password that was right is cached, so a thousand clients of one user that
// come back after a leader change cost a few checks. The cache holds keyed
// digests, never passwords. A fast response reveals that a password is right,
// and its absence that it is wrong, so the cache never lets a check overtake a
// guess, which is a password that it does not have:
//
//  - A check skips the queue only if no other waits and no guess is running.
//  - A queued check skips bcrypt only if no guess for its user is running.
//  - A full queue refuses right and wrong passwords alike, and a guess is
//    hashed even if its caller has disconnected.
//
// Thread-safe.
class Logins : public std::enable_shared_from_this<Logins> {
 public:
  static constexpr size_t kMaxWaiting = 10'000;
  static constexpr size_t kMaxWaitingOfOne = kMaxWaiting / 2;

  // Owned by shared_ptr, because jobs in progress keep it alive. The threads
  // outlive it.
  Logins(std::vector<Loop*> threads, const SecretSource& secrets, int cost);
  Logins(const Logins&) = delete;
  Logins& operator=(const Logins&) = delete;

  // Checks the password against the user's stored `hash`. An empty hash matches
  // no password, but takes just as long. A full queue gives TooManyRequests
  // immediately.
  void Check(const std::string& user, std::string password, std::string hash,
             std::function<void(StatusOr<bool>)> done);
  // Hashes a new password for storage.
  void Hash(const std::string& user, std::string password,
            std::function<void(StatusOr<std::string>)> done);

 private:
  static constexpr size_t kMaxKnown = 10'000;
  // The limit of the system's crypt library. No stored password is longer.
  static constexpr size_t kMaxCheckedBytes = 511;
  using Digest = std::array<char, 32>;

  // A password to check against `hash`, or else a `task` to run.
  struct Job {
    Digest digest = {};
    std::string password = {};
    std::string hash = {};
    std::function<void(StatusOr<bool>)> done = nullptr;
    std::function<void()> task = nullptr;
  };
  enum class Admission { kQueued, kCached, kRefused };

  // Takes the job only if it queues it.
  Admission Add(const std::string& user, Job* job);
  void DoNext();
  Job TakeNext(std::string* user) REQUIRES(mutex_);
  Digest DigestOf(const std::string& user, const std::string& password,
                  const std::string& hash) const;
  void Remember(const Digest& digest) REQUIRES(mutex_);

  const std::vector<Loop*> threads_;
  const SecretSource secrets_;
  const int cost_;
  Digest key_ = {};           // of the digests
  std::string nobodys_ = {};  // a hash that no password has

  Mutex mutex_;
  std::map<std::string, std::deque<Job>> waiting_ GUARDED_BY(mutex_);
  std::deque<std::string> turns_ GUARDED_BY(mutex_);  // users of waiting_
  size_t waiting_in_all_ GUARDED_BY(mutex_) = 0;
  // The user of each guess that a thread is hashing.
  std::multiset<std::string> guessed_ GUARDED_BY(mutex_);
  size_t next_thread_ GUARDED_BY(mutex_) = 0;
  std::set<Digest> known_ GUARDED_BY(mutex_);
  std::deque<Digest> known_since_ GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace strata::node
