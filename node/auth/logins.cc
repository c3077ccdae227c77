#include "node/auth/logins.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <utility>

#include "node/common/errors.h"

namespace strata::node {
namespace {

// A dummy hash of the same cost: 53 characters that no known password hashes
// to.
std::string NobodysHash(int cost) {
  const std::string digits = std::to_string(cost);
  return "$2a$" + std::string(digits.size() < 2 ? "0" : "") + digits + "$" +
         std::string(53, 'u');
}

}  // namespace

Logins::Logins(std::vector<Loop*> threads, const SecretSource& secrets,
               int cost)
    : threads_(std::move(threads)),
      secrets_(secrets),
      cost_(cost),
      nobodys_(NobodysHash(cost)) {
  secrets_(key_);
}

void Logins::Check(const std::string& user, std::string password,
                   std::string hash, std::function<void(StatusOr<bool>)> done) {
  if (password.size() > kMaxCheckedBytes) return done(false);
  // All unknown users share one turn in the queue.
  const std::string turn = hash.empty() ? "" : user;
  const Digest digest = DigestOf(user, password, hash);
  Job job = {.digest = digest,
             .password = std::move(password),
             .hash = std::move(hash),
             .done = std::move(done)};
  const Admission admission = Add(turn, &job);
  if (admission == Admission::kCached) job.done(true);
  if (admission == Admission::kRefused) job.done(errors::TooManyRequests());
}

void Logins::Hash(const std::string& user, std::string password,
                  std::function<void(StatusOr<std::string>)> done) {
  const auto reply =
      std::make_shared<const std::function<void(StatusOr<std::string>)>>(
          std::move(done));
  Job job = {.task = [this, password = std::move(password), reply] {
    PasswordSalt salt;
    secrets_(salt);
    (*reply)(HashPassword(password, cost_, salt));
  }};
  if (Add(user, &job) == Admission::kRefused) {
    (*reply)(errors::TooManyRequests());
  }
}

Logins::Admission Logins::Add(const std::string& user, Job* job) {
  Loop* thread = nullptr;
  {
    const MutexLock lock(&mutex_);
    if (job->task == nullptr && waiting_in_all_ == 0 && guessed_.empty() &&
        known_.contains(job->digest)) {
      return Admission::kCached;
    }
    if (waiting_in_all_ == kMaxWaiting) return Admission::kRefused;
    std::deque<Job>& own = waiting_[user];
    if (own.size() == kMaxWaitingOfOne) return Admission::kRefused;
    if (own.empty()) turns_.push_back(user);
    own.push_back(std::move(*job));
    ++waiting_in_all_;
    thread = threads_[next_thread_++ % threads_.size()];
  }
  // The job is chosen when the thread becomes free.
  thread->Post([self = shared_from_this()] { self->DoNext(); });
  return Admission::kQueued;
}

Logins::Job Logins::TakeNext(std::string* user) {
  *user = std::move(turns_.front());
  turns_.pop_front();
  const auto found = waiting_.find(*user);
  Job job = std::move(found->second.front());
  found->second.pop_front();
  --waiting_in_all_;
  if (found->second.empty()) {
    waiting_.erase(found);
  } else {
    turns_.push_back(*user);
  }
  return job;
}

void Logins::DoNext() {
  std::string user;
  Job job;
  bool is_guess = false;
  bool from_cache = false;
  {
    const MutexLock lock(&mutex_);
    job = TakeNext(&user);
    is_guess = job.task == nullptr && !known_.contains(job.digest);
    if (is_guess) guessed_.insert(user);
    from_cache = !is_guess && !guessed_.contains(user);
  }
  if (job.task != nullptr) return job.task();
  if (from_cache) return job.done(true);
  const bool right =
      IsPassword(job.password, job.hash.empty() ? nobodys_ : job.hash) &&
      !job.hash.empty();
  if (is_guess) {
    const MutexLock lock(&mutex_);
    guessed_.erase(guessed_.find(user));
    if (right) Remember(job.digest);
  }
  job.done(right);
}

Logins::Digest Logins::DigestOf(const std::string& user,
                                const std::string& password,
                                const std::string& hash) const {
  // The encoding is unambiguous: the name has a length prefix, and the hash has
  // no zero byte.
  const std::string all =
      std::to_string(user.size()) + ' ' + user + hash + '\0' + password;
  Digest digest = {};
  unsigned int size = 0;
  HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()),
       reinterpret_cast<const unsigned char*>(all.data()), all.size(),
       reinterpret_cast<unsigned char*>(digest.data()), &size);
  return digest;
}

void Logins::Remember(const Digest& digest) {
  if (!known_.insert(digest).second) return;
  known_since_.push_back(digest);
  if (known_since_.size() <= kMaxKnown) return;
  known_.erase(known_since_.front());
  known_since_.pop_front();
}

}  // namespace strata::node
