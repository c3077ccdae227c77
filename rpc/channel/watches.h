#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/stamp.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/stream_opener.h"
#include "strata/record.h"

namespace strata::client {

// What to watch; a WatchRequest that owns its bytes.
struct WatchSpec {
  std::string key = {};
  std::string end = {};
  Revision start{};  // 0: from now on
  bool prev_kv = false;
  bool progress = false;  // deliver kProgress
  bool no_put = false;
  bool no_delete = false;
  bool stamps = false;  // ask for times and users, for the whole stream
  // The store has shown this revision to the watch. Unlike `start`, it is never
  // in the future.
  Revision seen{};
};

struct WatchUpdate {
  enum class Kind {
    kCreated,      // a member serves the watch; repeated after each resumption
    kEvents,       // whole revisions, in order
    kProgress,     // a periodic notification: no events up to `revision`
    kSynced,       // the reply to RequestProgress
    kInterrupted,  // the stream broke with `status`; the watch will resume
    kCanceled,     // the last update; `status` says why
  };
  struct Event {
    // Borrows an encoded mvccpb.Event.
    static Event Decode(std::string_view bytes);
    // `owner` keeps those bytes.
    StatusOr<WatchedChange> ToChange(
        const std::shared_ptr<const void>& owner) const;

    bool is_delete = false;
    std::string_view kv = {};    // encoded
    std::string_view prev = {};  // the same; empty: none
    engine::Stamp stamp = {};
    std::optional<Timestamp> deadline = std::nullopt;
    uint32_t sequence = 0;
    bool ends_revision = false;
  };

  Kind kind = Kind::kEvents;
  Revision revision{};  // of the response's header
  std::vector<Event> events = {};
  Status status = {};
  Revision compacted{};  // if a compaction canceled it: where it can start
  // The update as an encoded WatchResponse, which `events` point into. Null for
  // kInterrupted.
  std::shared_ptr<const std::string> bytes = nullptr;
};

// The watch client of the library, stratactl and the gRPC proxy. A watch that
// loses its stream resumes at any member, after the last revision that it
// delivered: no event is lost, repeated or reordered. It ends with OutOfRange
// if it finds that the store has gone back to an earlier revision. Bound to the
// channel's loop, and destroyed before the channel is shut down.
//
// Watches share a stream, but a stream keeps the token that it was opened with.
// Once that is refused, new watches go to a new stream and running ones stay:
// a quiet watch may be unable to resume, because of a compaction.
class Watches {
 public:
  using Id = uint64_t;
  // May call any method, or destroy this object. Returning false stops reading
  // the watch's stream until ReadMore.
  using Sink = std::function<bool(WatchUpdate)>;

  explicit Watches(Channel* channel);
  // Cancels the remaining watches with ClosedError().
  ~Watches();

  // See StreamOpener::SetToken.
  void SetToken(std::string token) { opener_.SetToken(std::move(token)); }

  // `sink` is not called before this returns. Ids are positive.
  Id Add(WatchSpec spec, Sink sink);
  // Ends a watch without an update, and returns the spec that would resume it.
  // Returns nothing if the watch has ended already.
  std::optional<WatchSpec> Remove(Id id);
  // Each running watch gets a kSynced, unless a member is behind.
  void RequestProgress();
  void ReadMore();

 private:
  // One stream and the watches on it.
  struct Link {
    std::unique_ptr<Stream> stream;
    std::set<Id> watches;
    std::deque<Id> creating;                  // members reply in this order
    std::unordered_map<int64_t, Id> running;  // by the member's watch ID
    std::optional<WatchUpdate> synced;        // while other links have none
  };
  struct Watch {
    WatchSpec spec;  // its start advances with each update
    Sink sink;
    Link* link = nullptr;  // null: in waiting_
    std::optional<int64_t> member_id = {};
    bool denied = false;  // since it was last created
    bool has_run = false;
  };

  // Sends the create requests of the waiting watches.
  void Place();
  // Takes a watch off its link, and closes a link that is left empty.
  void Unlink(Id id);
  bool OnMessage(Link* link, std::string_view message);
  // Ends the watch if the store has not reached `seen`.
  void CheckStoreHas(Id id, Revision seen);
  bool OnEvents(Id id, WatchUpdate update);
  bool OnSynced(Link* link, WatchUpdate update);
  bool OnCanceled(Link* link, Id id, WatchUpdate update);
  // Closes the link; its watches resume or are canceled.
  void Break(Link* link, const Status& why, bool resume);
  bool Deliver(Id id, WatchUpdate update);
  bool DeliverToAll(const std::set<Id>& ids, const WatchUpdate& update);

  Channel* const channel_;
  // Shared, so that a watch outlives a call of its sink that removes it.
  std::map<Id, std::shared_ptr<Watch>> watches_;
  std::set<Id> waiting_;
  Id last_id_ = 0;
  std::list<Link> links_;    // oldest first
  Link* current_ = nullptr;  // takes new watches
  StreamOpener opener_;
  Lifetime lifetime_;
};

}  // namespace strata::client
