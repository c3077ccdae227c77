#ifndef STRATA_PLUGINS_POSTGRES_LOG_H_
#define STRATA_PLUGINS_POSTGRES_LOG_H_

#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "plugins/postgres/session.h"
#include "strata/replication.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata::postgres {

// The entries of a log. The methods have the contract of strata::Replication.
class Log {
 public:
  using Entries = std::vector<Replication::Entry>;

  explicit Log(Database* database);

  Status Append(std::span<const std::string_view> entries);
  StatusOr<Entries> Read(uint64_t after, uint64_t max_bytes, Duration wait);
  StatusOr<uint64_t> LastIndex();

 private:
  // The newest entry that Read has returned. Every query checks that the
  // database still has it, which it may not after an asynchronous failover.
  struct Delivered {
    uint64_t index = 0;
    uint64_t appended_at = 0;
  };

  // Returns DataLoss, permanently, once Verify has failed.
  StatusOr<Delivered> delivered();
  // `rows` begins with the columns of Statements::last_index.
  Status Verify(const Delivered& expected, const Rows& rows);
  StatusOr<Entries> ReadOnce(uint64_t after, uint64_t max_bytes);
  Status MissingEntryError(uint64_t index);

  const Statements& sql_;
  Session appender_;
  Session barrier_;

  // Used only by Read.
  Session reader_;
  std::optional<uint64_t> end_;  // the last index at the previous query

  std::mutex mutex_;
  Delivered delivered_;  // guarded by mutex_
  Status loss_;          // guarded by mutex_
};

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_LOG_H_
