#ifndef STRATA_INCLUDE_STRATA_ERASE_H_
#define STRATA_INCLUDE_STRATA_ERASE_H_

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "strata/types.h"

// The progress and the result of Db::EraseCompacted and Db::Purge.
namespace strata {

// In this order, for each member.
enum class EraseStep {
  kCompaction,  // waits until the compaction has finished
  kIndex,       // rewrites the index files
  kDatabase,    // as Db::Shrink
  kLog,         // replaces the log, and removes temporary files
};

struct EraseProgress {
  std::string member = {};  // its name; set only by a Client
  EraseStep step = EraseStep::kCompaction;
  uint64_t written_bytes = 0;  // to the database file so far
  bool blocked = false;        // it waits for a reader
};

// Returning false cancels the call.
using EraseWatch = std::function<bool(const EraseProgress&)>;

// A place that may still hold compacted keys or values.
struct Remnant {
  enum class Kind {
    kMember,       // a member that was not erased
    kReader,       // data that a long read or a read-only Db still uses
    kFiles,        // files that were set aside, or that Strata did not create
    kLog,          // a log that the backend "mem" or the archive still needs
    kArchive,      // the continuous backup
    kReplication,  // the storage of a plug-in, such as PostgreSQL's tables
    kKept,         // kept history, which only Db::Purge removes
  };

  Kind kind = Kind::kMember;
  std::string member = {};       // the name of the member, if it concerns one
  std::string description = {};  // where the data is, and what removes it
  // About when the data expires, in seconds since 1970; 0: not by itself.
  int64_t until = 0;
};

// As in C, Python and the commands' JSON.
inline const char* RemnantKindName(Remnant::Kind kind) {
  constexpr std::array kNames = {"member",  "reader",      "files", "log",
                                 "archive", "replication", "kept"};
  const auto at = static_cast<size_t>(kind);
  return at < kNames.size() ? kNames[at] : "unknown";
}

// What could be read before a purge, and no longer can.
struct PurgeCounts {
  uint64_t keys = 0;
  uint64_t versions = 0;  // replaced or deleted values
  // The request's keys and prefixes that had none, apart from those within
  // another. Unless the purge is a repetition, they may be mistyped.
  std::vector<std::string> unmatched = {};
  // Otherwise there may be more of each: counting stops after two seconds, and
  // a server of Strata 1.2 does not count.
  bool exact = false;
};

struct EraseResult {
  // The compacted revision; 0 if nothing has been compacted.
  Revision revision = {};
  // That revision itself deleted keys. Those deletes are still part of the
  // history, so the keys remain, without their values. To erase them too,
  // write to any key, and compact or purge again. A purge makes that write
  // itself, unless the store refuses puts for lack of space.
  bool keeps_deleted_keys = false;
  // Empty if the compacted data is gone from every place that Strata knows.
  std::vector<Remnant> remnants = {};
  PurgeCounts purged = {};  // only Db::Purge sets it
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_ERASE_H_
