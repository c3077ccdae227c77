#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "plugins/postgres/pace.h"
#include "plugins/postgres/session.h"
#include "strata/replication.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::postgres {

// The entries of a log. The methods have the contract of strata::Replication.
// A visible row may be missing on the synchronous standbys, so no method
// reports an entry before it is proved: see format.md.
class Log {
 public:
  using Entries = std::vector<Replication::Entry>;

  explicit Log(Database* database);

  Status Append(std::span<const std::string_view> entries);
  StatusOr<Entries> Read(uint64_t after, uint64_t max_bytes, Duration wait);
  StatusOr<uint64_t> LastIndex() { return LastIndex(&barrier_); }
  // The same on the caller's session. Thread-safe.
  StatusOr<uint64_t> LastIndex(Session* session);
  // Runs `work` on the session of Append, which waits meanwhile, once that is
  // connected to a database with the delivered entries. Thread-safe.
  Status WithAppender(const std::function<Status(Session*)>& work);
  // Closes the connections. REQUIRES: no call is in progress.
  void Close();

 private:
  // Identifies an entry, even if a failover has given its index to another.
  struct Mark {
    bool operator==(const Mark&) const = default;
    uint64_t index = 0;
    uint64_t appended_at = 0;
  };
  // The mark that a statement is to find.
  struct Expected : Mark {
    uint64_t rewinds = 0;  // so far
  };
  // What an Append has committed. Read returns it without a query.
  struct OwnBatch {
    Mark previous;
    uint64_t appended_at = 0;
    uint64_t bytes = 0;
    Entries entries;
  };

  // Returns DataLoss from a failure of Verify until Rewind.
  StatusOr<Expected> delivered();
  Status Write(std::span<const std::string_view> entries,
               const std::string& array);
  // Runs Statements::head, and verifies its row.
  StatusOr<Rows> Head(Session* session, const Expected& expected);
  // `rows` begins with the columns of Statements::head.
  Status Verify(const Expected& expected, const Rows& rows);
  // Runs Statements::prove, and returns its row.
  StatusOr<Rows> Prove(Session* session, uint64_t marked_index);
  // Records a proof by a transaction that began at `start`.
  void Proved(uint64_t index, Deadline start);
  // Ends the pause of Read.
  void Announce(uint64_t last);

  // Used only by Read.
  // Ends a loss if the caller continues before the lost entry. It then has to
  // check by itself that the database has the entries up to `after`.
  void Rewind(uint64_t after);
  StatusOr<Entries> Poll(uint64_t after, uint64_t max_bytes, Duration wait);
  std::optional<Entries> Recall(uint64_t after, uint64_t max_bytes);
  std::optional<Entries> TakeOwn(uint64_t after, uint64_t max_bytes);
  bool IsQueryDue(uint64_t after);
  Deadline NextPoll() const;
  StatusOr<Entries> Query(uint64_t after, uint64_t max_bytes);
  void Deliver(const Entries& entries, uint64_t appended_at);
  Status MissingEntryError(uint64_t index);

  Database* const database_;
  const Statements& sql_;
  std::mutex appender_mutex_;
  Session appender_;  // guarded by appender_mutex_
  Session barrier_;
  Event grown_;

  // Used only by Read.
  Session reader_;
  Pace pace_;
  bool reported_loss_ = false;
  Deadline polled_at_;  // when the end of the log was last seen
  Deadline active_at_;  // when an entry was last delivered
  // The last entries of the two latest deliveries. The store reads them again
  // to check that the log is the same, which every query has checked already.
  std::array<Replication::Entry, 2> recent_;

  std::mutex mutex_;  // guards the rest
  // The newest entry that Read has returned. Every query checks that the
  // database still has it, which it may not after an asynchronous failover.
  Mark delivered_;
  Status loss_;
  uint64_t rewinds_ = 0;
  uint64_t announced_ = 0;  // the last index, as the latest statement saw it
  uint64_t proved_ = 0;
  Deadline proved_at_;
  std::deque<OwnBatch> own_;
};

}  // namespace strata::postgres
