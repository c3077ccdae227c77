#ifndef STRATA_PROXY_CLUSTER_ANSWER_CACHE_H_
#define STRATA_PROXY_CLUSTER_ANSWER_CACHE_H_

#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <unordered_map>

#include "base/loop.h"
#include "base/mutex.h"
#include "engine/requests.h"

namespace strata::proxy {

struct CacheCounts {
  uint64_t answers = 0;  // in it now
  uint64_t hits = 0;
  uint64_t misses = 0;
};

// Answers to serializable reads. One is good for a second, or until its keys
// are known to have changed, and only for who asked: the question that it is
// found by has the caller's token in it. Bounded by number and bytes; the
// oldest go first. Thread-safe.
class AnswerCache {
 public:
  static constexpr Duration kGoodFor = std::chrono::seconds(1);

  // A read under way, of which the answer may be kept.
  class Read {
   public:
    Read(std::string question, const KeyRange& range)
        : question_(std::move(question)), key_(range.key), end_(range.end) {}

   private:
    friend class AnswerCache;

    bool Meets(const KeyRange& range) const;

    const std::string question_;
    const std::string key_, end_;
    // Its keys have changed. The cache's mutex guards this; an annotation
    // cannot name it, as a Read does not know its cache.
    bool spoiled_ = false;
  };

  // Null: there is none.
  std::shared_ptr<const std::string> Find(const std::string& question,
                                          Time now);

  // Before a member is asked: what it answers may be from before a change that
  // comes meanwhile, and is not kept then. Ends with the last reference.
  std::shared_ptr<Read> Begin(std::string question, const KeyRange& range);
  void Keep(const std::shared_ptr<Read>& read, const std::string& answer,
            Time now);

  // After a change of these keys, before its client hears of it.
  void Changed(const KeyRange& range);
  // After a change of which the keys are not known, or of who may see them.
  void Clear();

  CacheCounts counts() const;

 private:
  struct Answer {
    std::shared_ptr<Read> read;
    std::shared_ptr<const std::string> bytes;
    Time until{};
  };
  using Answers = std::list<Answer>;

  Answers::iterator Erase(Answers::iterator answer) REQUIRES(mutex_);
  void DropOld(Time now) REQUIRES(mutex_);

  mutable Mutex mutex_;
  Answers answers_ GUARDED_BY(mutex_);  // the oldest first
  std::unordered_map<std::string, Answers::iterator> by_question_
      GUARDED_BY(mutex_);
  std::list<std::weak_ptr<Read>> reads_ GUARDED_BY(mutex_);  // under way
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t hits_ GUARDED_BY(mutex_) = 0;
  uint64_t misses_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_ANSWER_CACHE_H_
