#pragma once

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
  uint64_t answers = 0;  // currently cached
  uint64_t hits = 0;
  uint64_t misses = 0;
};

// Caches responses to serializable reads for a second, or until their keys are
// known to have changed. The cache key includes the caller's token, so callers
// never share a response. Bounded by count and bytes; evicts the oldest first.
// Thread-safe.
class AnswerCache {
 public:
  static constexpr Duration kGoodFor = std::chrono::seconds(1);

  // A read in flight, whose response may be cached.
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

  // Returns null on a miss.
  std::shared_ptr<const std::string> Find(const std::string& question,
                                          Time now);

  // Call before sending the read. If `range` changes while it is in flight, the
  // response is not cached. Tracking ends with the last reference.
  std::shared_ptr<Read> Begin(std::string question, const KeyRange& range);
  void Keep(const std::shared_ptr<Read>& read, const std::string& answer,
            Time now);

  // Invalidates `range`. Call before responding to the write.
  void Changed(const KeyRange& range);
  // Call after a change of unknown keys, or of permissions.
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
  std::list<std::weak_ptr<Read>> reads_ GUARDED_BY(mutex_);  // in flight
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t hits_ GUARDED_BY(mutex_) = 0;
  uint64_t misses_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::proxy
