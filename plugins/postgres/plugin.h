#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "strata/postgres.h"
#include "strata/replication.h"

// The plug-in as Strata's own programs use it.
namespace strata::postgres {

// The threading rules are those of Replication.
class Plugin : public Replication {
 public:
  struct Announcement {
    std::string bytes;
    Duration age;  // at some moment of the call
  };
  struct Usage {
    uint64_t log_bytes = 0;  // of the tables, with their indexes and dead rows
    uint64_t snapshot_bytes = 0;
    Duration snapshot_age = {};  // of the last entry that it covers
  };

  // Replaces this instance's announcement, and returns those that the others
  // have made in the last five seconds. Fails if Append would. Unimplemented if
  // the tables' owner has not upgraded them.
  virtual StatusOr<std::vector<Announcement>> Announce(
      std::string_view bytes) = 0;
  // Also drops the replaced snapshots that were in use, if this instance leads.
  virtual StatusOr<Usage> Measure() = 0;
};

// As NewPostgresReplication.
std::shared_ptr<Plugin> NewPlugin(const std::string& connection,
                                  const PostgresOptions& options);

}  // namespace strata::postgres
