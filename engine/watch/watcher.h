#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "engine/watch/interest.h"
#include "engine/watch/watch_hub.h"

// The state of watchers and their streams. The hub owns it, and uses it with
// the hub's mutex held.
namespace strata::engine {

class Stream;

// One watcher.
//
// A synced watcher takes events as they are published. One that is behind is in
// the hub's BehindList and is fed from the store. Either way it takes the
// numbers of events into `pending`, and Next() turns them into a response.
struct Watcher {
  Stream* stream = nullptr;
  WatchId id;
  Interest* interest = nullptr;
  size_t interest_slot = 0;
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;
  bool fragment = false;
  bool progress_notify = false;

  // No event has been sent since the last tick of the progress timer.
  bool quiet = true;
  bool progress_due = false;  // a progress notification is queued for it
  bool behind = false;
  bool chosen = false;  // to be fed in this step of a large revision
  bool fed = false;     // has pending events from such a step
  // Behind, and its keys are among those of the hub's ChangeReader.
  bool covered = false;
  // The last revision that was sieved for it while it was behind, and synced.
  std::array<Revision, 2> sieved = {};
  size_t behind_slot = 0;
  // If behind, the first revision not yet matched. If synced, every fed
  // revision has been matched, and the watcher wants nothing before this one.
  Revision next;
  // The watcher's client knows that it has received all events up to at least
  // this revision, so it would resume after it.
  Revision seen;

  std::vector<uint64_t> pending;  // numbers in the window
  Revision pending_from;          // the revision of the first of them
  Revision pending_header;        // the response's header revision
  // Links in the stream's list of watchers with pending events.
  Watcher* ready_before = nullptr;
  Watcher* ready_after = nullptr;

  bool Wants(const Change& change) const {
    return change.id.main >= next && !(change.tombstone ? no_delete : no_put);
  }
};

// Move a watcher between the parts of Interest::watchers.
void JoinSynced(Watcher* watcher);
void LeaveSynced(Watcher* watcher);
void JoinChosen(Watcher* watcher);

// Watchers in the order in which they became ready.
class ReadyList {
 public:
  bool empty() const { return first_ == nullptr; }
  Watcher* front() const { return first_; }
  void PushBack(Watcher* watcher);
  void Erase(Watcher* watcher);

 private:
  Watcher* first_ = nullptr;
  Watcher* last_ = nullptr;
};

// Watchers that are fed from the store.
class BehindList {
 public:
  size_t size() const { return watchers_.size(); }
  void Add(Watcher* watcher);
  void Remove(Watcher* watcher);
  bool Has(const Watcher& watcher) const {
    return watchers_[watcher.behind_slot] == &watcher;
  }
  // Returns watchers whose next revision is in [from, end), a bounded number
  // per stream. Skips streams that have not taken the events of an earlier
  // step: a client that does not read is not fed again.
  std::vector<Watcher*> Choose(Revision from, Revision end) const;
  // Sets Watcher::covered for these watchers, and clears it for the others.
  void Cover(const std::vector<Watcher*>& covered);

 private:
  std::vector<Watcher*> watchers_;
};

// The hub's state of a stream. Clients hold a handle to it.
class Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(std::function<void()> on_ready, WatchOutlet outlet)
      : on_ready(std::move(on_ready)), outlet(std::move(outlet)) {}

  const std::function<void()> on_ready;
  const WatchOutlet outlet;
  std::map<WatchId, std::unique_ptr<Watcher>> watchers;
  WatchId next_id{0};
  std::deque<WatchResponse> controls;
  ReadyList ready;
  size_t pending_events = 0;  // of all its watchers
  size_t behind = 0;          // watchers
  size_t fed = 0;             // watchers with events from the store pending
  // Next() has said that there is nothing, so on_ready has to be called.
  bool idle = true;
  bool closed = false;
  // The revision to report once all watchers have it.
  std::optional<Revision> progress_wanted;
  std::deque<WatchId> progress_due;  // watchers to notify
  std::optional<Loop::TimerId> progress_timer;
};

}  // namespace strata::engine
