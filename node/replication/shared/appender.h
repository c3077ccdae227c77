#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "node/replication/replicator.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/shared_context.h"

namespace strata::node {

// Appends this instance's entries, and keeps their proposals until they are
// applied. One call of Append is in flight; entries that arrive during it form
// the next. No entry is ever sent twice. Bound to the loop, except where noted.
class Appender {
 public:
  Appender(SharedContext* context, uint64_t writer)
      : context_(context), writer_(writer), thread_(context, "strata-append") {}

  // Queues an entry with the proposal's request, if it has one. Any thread.
  void Add(const Envelope& header, std::unique_ptr<Proposal> proposal);
  // Queues an entry without a request. `done` is called like Proposal::reply.
  // Any thread.
  void Add(const Envelope& header, std::function<void(const Status&)> done);

  // Sends what is queued, if the log is ready for it.
  void Send();
  // The proposal of an entry that is to be applied; the caller replies. Null if
  // the entry is another's, or has been given up.
  std::unique_ptr<Proposal> Take(const Envelope& header);
  // Refuses the entries that are not sent yet; with `all`, gives up the others.
  void Fail(const Status& why, bool all);
  // Gives up the entries whose deadline has passed.
  void Expire();

  // Whether an entry has been sent and is not applied yet.
  bool has_sent() const { return !sent_.empty(); }
  uint64_t writer() const { return writer_; }    // any thread
  uint64_t pending() const { return pending_; }  // any thread
  void Join() { thread_.Join(); }

 private:
  struct Write {
    Envelope header = {};
    std::unique_ptr<Proposal> proposal = nullptr;
    Time deadline = {};
  };

  std::vector<std::string> TakeBatch();
  void Release(const Proposal& proposal);
  void RefuseFirst(const Status& why);
  void GiveUp(std::map<uint64_t, Write>::iterator write, const Status& why);

  SharedContext* const context_;
  const uint64_t writer_;
  std::atomic<uint64_t> pending_ = 0;
  std::atomic<uint64_t> pending_bytes_ = 0;

  uint64_t sequence_ = 0;  // of the last entry sent
  // Both are in the order of their deadlines.
  std::deque<Write> queue_;
  std::map<uint64_t, Write> sent_;  // by sequence
  CallThread thread_;
};

}  // namespace strata::node
