#ifndef STRATA_INCLUDE_STRATA_ELECTION_H_
#define STRATA_INCLUDE_STRATA_ELECTION_H_

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "strata/session.h"

namespace strata {

class QueuePlace;

// Leader election among programs. The leader publishes a value, such as its
// address. `etcdctl elect` and a server's Election service use the same keys.
//
//   Election election(**session, "scheduler");
//   if (Status won = election.Campaign("10.0.0.7:80"); !won.ok()) ...
//   ...                   // leads while the session lives
//   election.Resign();    // or the destructor
//
// A former leader may not know yet that it was replaced, so make the leader's
// writes conditional on StillLeads(). See <strata/lock.h> for an example.
//
// Not thread-safe, except for Stop. Calls also return the store's errors, and
// FailedPrecondition if the session is lost.
class Election {
 public:
  Election(const Session& session, std::string_view name);
  // Starts to resign, without waiting for the result.
  ~Election();

  // Waits until all earlier candidates have resigned or expired. After
  // DeadlineExceeded (`timeout`) or Canceled (Stop) this is no longer a
  // candidate. Called by the leader, it is the same as Proclaim.
  Status Campaign(std::string_view value, Duration timeout = kForever);
  // Returns false, without waiting, if there is a leader or another candidate.
  StatusOr<bool> TryCampaign(std::string_view value,
                             Duration timeout = kForever);
  // Like NamedLock::BeginLock; Resign leaves the queue.
  Status BeginCampaign(std::string_view value,
                       std::function<void(const Status&)> done);
  // Publishes a new value. FailedPrecondition if this is not the leader.
  Status Proclaim(std::string_view value, Duration timeout = kForever);
  // Gives up leadership; does nothing if this is not the leader. After
  // DeadlineExceeded the resignation continues in the background.
  Status Resign(Duration timeout = kForever);
  // Cancels a waiting Campaign and all later ones. Thread-safe.
  void Stop();

  // Whether this candidate has won, and still has its key and its session.
  bool leads() const;
  // A condition that is true while it leads. Borrows from this object.
  Compare StillLeads() const;
  // The candidate's key, and the revision that created it. Each leader has a
  // greater revision than all earlier leaders.
  const std::string& key() const;
  Revision revision() const;

 private:
  const std::string name_;
  const std::unique_ptr<QueuePlace> place_;
};

struct Leader {
  std::string key = {};
  std::string value = {};  // the latest published value
  Revision created{};      // of the key; identifies this leadership
  Revision revision{};     // at which `value` was published
};

// Returns the current leader, or nullopt if there is none. Needs no session.
StatusOr<std::optional<Leader>> GetLeader(const Db* db, std::string_view name);

// Observes an election. Not thread-safe, except for Stop. Borrows the Db, and
// must be destroyed before the Db is closed.
//
//   auto leaders = LeaderReader::Open(db, "scheduler");
//   while (true) {
//     auto leader = (*leaders)->Next(std::chrono::seconds(10));
//     if (!leader.ok()) return Fail(leader.status());
//     if (leader->has_value()) Connect((*leader)->value);
//   }
class LeaderReader {
 public:
  static StatusOr<std::unique_ptr<LeaderReader>> Open(Db* db,
                                                      std::string_view name);

  // Returns the current leader first, then each new leader or value, in order.
  // A slow reader may miss some, but never the latest. Returns nullopt if there
  // is nothing new, after at most `timeout`, or if Stop has been called.
  StatusOr<std::optional<Leader>> Next(Duration timeout);
  // Ends a waiting Next and all later ones. Thread-safe.
  void Stop();

 private:
  LeaderReader(Db* db, std::string_view name) : db_(db), name_(name) {}

  // Reads the current leader, and watches for later changes.
  Status Look();
  void Take(const WatchedChange& change);
  bool stopped();

  Db* const db_;
  const std::string name_;
  std::optional<Leader> leader_ = std::nullopt;
  bool is_new_ = false;  // leader_ has not been returned yet
  bool look_ = true;     // leader_ is not known
  WatchedChanges changes_ = {};
  size_t next_ = 0;  // of changes_

  std::mutex mutex_;  // guards stopped_, and changes to reader_
  std::unique_ptr<WatchReader> reader_;
  bool stopped_ = false;

  Revision seen_ = {};  // by the last Look
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_ELECTION_H_
