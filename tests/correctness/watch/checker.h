#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

// Checks watch responses against the guarantees of engine/watch/watch_hub.h.
// Independent of stores and transports: a simulator or a load generator records
// the changes and the responses, and runs the check at the end.
namespace strata::testing {

// The guarantees that a watch can violate.
enum class Promise {
  kOrdered,       // an event came after one of a later revision
  kUnique,        // an event came twice
  kReliable,      // an event between others was left out
  kAtomic,        // a revision was split without the fragment flag
  kResumable,     // an event was lost or repeated on resumption
  kBookmarkable,  // progress was reported before an earlier event
  kFaithful,      // an event never happened, or has the wrong value
};
std::string PromiseName(Promise promise);

struct WatchedEvent {
  int64_t revision = 0;
  bool is_delete = false;
  std::string key = {};
  std::string value = {};  // of a put
  // The previous value, if it was sent.
  std::optional<std::string> prev = std::nullopt;

  std::string ToString() const;
};

// A model of the store: all applied changes. Append them in order.
class WatchTruth {
 public:
  void Put(int64_t revision, const std::string& key, const std::string& value);
  void Delete(int64_t revision, const std::string& key);
  // Everything before `revision` was compacted at some time.
  void Compact(int64_t revision);

  const std::vector<WatchedEvent>& events() const { return events_; }
  int64_t compacted() const { return compacted_; }

 private:
  std::vector<WatchedEvent> events_;  // with previous values
  std::map<std::string, std::string> now_;
  int64_t compacted_ = 0;
};

// One watcher's request and responses, over any number of streams. After an
// interruption it resumes at the first revision that it has not seen.
class WatchLog {
 public:
  struct Wanted {
    std::string key = {};
    std::string end = {};  // as in the API: empty, or "\0" for no end
    bool no_put = false;
    bool no_delete = false;
    bool prev_kv = false;

    bool Wants(const WatchedEvent& event) const;
  };

  explicit WatchLog(Wanted wanted) : wanted_(std::move(wanted)) {}

  // The watch was created with this start revision.
  void Begin(int64_t start);
  // A response; `more`: it is a fragment, and not the last.
  void Events(std::vector<WatchedEvent> events, bool more = false);
  void Progress(int64_t revision);
  // The watch was canceled, because its next revision has been compacted.
  void Compacted(int64_t revision);

  // The revision at which to resume: after the last whole revision or progress
  // notification, or at the compacted revision.
  int64_t resume() const { return resume_; }
  const Wanted& wanted() const { return wanted_; }
  size_t events() const;

  // Returns a copy of the log that violates `promise`, to test a checker;
  // nullopt if the log has no suitable place.
  std::optional<WatchLog> Spoiled(Promise promise) const;

 private:
  friend class WatchChecker;

  struct Step {
    enum class Kind { kBegin, kEvents, kProgress, kCompacted };
    Kind kind;
    int64_t revision = 0;
    std::vector<WatchedEvent> events = {};
    bool more = false;
  };

  Wanted wanted_;
  std::vector<Step> steps_;
  int64_t resume_ = 0;
};

struct Violation {
  Promise promise;
  std::string what;  // "event 7 put a=1: ..."
};

// Returns the first violation of each kind. The watcher must have received all
// events up to `until`; 0 if that is unknown.
std::vector<Violation> CheckWatch(const WatchTruth& truth, const WatchLog& log,
                                  int64_t until);

}  // namespace strata::testing
