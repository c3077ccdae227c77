#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

// Linearizable reads that bypass the log (paper 8, thesis 6.4). A member
// requests the leader's commit index. The leader responds once a quorum has
// acknowledged a round of heartbeats that began after the request. The member
// serves the read when it has applied that index. Not thread-safe.
namespace strata::raft {

// Chosen by the caller.
using ReadId = TaggedInt<struct ReadIdTag, uint64_t>;

struct SafeRead {
  ReadId id = {};
  LogIndex index = {};  // the read index

  friend bool operator==(const SafeRead&, const SafeRead&) = default;
};

// Convert between a number and its eight-byte context. A context of another
// size decodes to 0.
std::string EncodeRound(uint64_t round);
uint64_t DecodeRound(std::string_view context);

// The leader's side. All requests that are waiting when a heartbeat round
// begins share it. Round numbers increase within a term, so a response to an
// old round never confirms a newer one.
class ReadRounds {
 public:
  struct Request {
    MemberId from;
    std::string context;  // the reader's
    LogIndex index = {};  // set when its round began
  };

  // Returns false if too many are pending.
  bool Add(MemberId from, std::string context);
  // Whether requests are waiting, and the limit allows another round.
  bool CanStart() const;
  // Returns the new round's number. `index` is the current commit index.
  uint64_t Start(LogIndex index);
  // The newest round that is not confirmed; 0 if all are.
  uint64_t Newest() const;
  // The number of the last round that began.
  uint64_t last() const { return last_; }
  // Call when a quorum has acknowledged `round`. Returns the requests of all
  // rounds up to it. Does not allocate if there are none.
  std::vector<Request> Confirm(uint64_t round);

 private:
  struct Round {
    uint64_t number = 0;
    std::vector<Request> requests;
  };
  uint64_t last_ = 0;
  size_t pending_ = 0;
  std::vector<Request> waiting_;
  std::deque<Round> rounds_;
};

// The reader's side, in any role. Reads that arrive between two outputs share
// one request, which is retried after a timeout or a leader change.
//
// Each attempt has a new context. An etcd leader identifies its heartbeat round
// by that context, so it would count a late acknowledgement of one attempt for
// the next, and confirm reads that arrived in between. A response to any
// attempt completes the request, since all attempts began after its reads.
class LocalReads {
 public:
  // Contexts are numbered from `first`. They must differ from those before a
  // restart, or an old response could make a new read stale.
  explicit LocalReads(uint64_t first) : next_(first) {}

  // Returns false if too many are pending.
  bool Add(ReadId id);
  // Ends the current batch, and appends the contexts to send now.
  void TakeUnsent(std::vector<std::string>* contexts);
  bool HasUnsent() const { return unsent_ > 0 || !gathering_.empty(); }
  // Marks all requests for a retry.
  void RetryAll();
  // Completes the request that was sent with `context`, if it is pending.
  void Answer(std::string_view context, LogIndex index,
              std::vector<SafeRead>* reads);
  // Retries a request every `again` ticks, and abandons it after `limit`.
  void Tick(uint32_t again, uint32_t limit, std::vector<ReadId>* lost);

 private:
  struct Request {
    std::optional<uint64_t> number = {};  // of the first attempt
    std::vector<uint64_t> retries = {};
    uint32_t age = 0;
    bool sent = false;
    std::vector<ReadId> ids;
  };
  uint64_t next_;
  size_t count_ = 0;   // of reads
  size_t unsent_ = 0;  // of requests
  uint32_t gathering_age_ = 0;
  std::vector<ReadId> gathering_;
  std::deque<Request> requests_;
};

}  // namespace strata::raft
