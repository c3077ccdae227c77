#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "snapshot/snap_file.h"

namespace strata::utl {

// The state that one meta page of a db file points to.
struct StateFacts {
  std::string meta_fault = {};  // empty: the meta is sound
  uint64_t transaction = 0;
  uint64_t faults = 0;           // in its tree
  std::string first_fault = {};  // with file and offset
  uint64_t records = 0;          // on the pages that were reached
  Revision revision = {};
  LogIndex applied = {};  // the last log entry applied
  std::vector<snapshot::MemberRecord> members = {};  // of its members table

  bool whole() const { return meta_fault.empty() && faults == 0; }
};

struct DbFacts {
  std::string path = {};
  bool exists = false;
  bool is_leveldb = false;                    // then it is not examined
  std::vector<std::string> file_faults = {};  // of the metas and the length
  StateFacts states[2] = {};
  int newest = -1;  // the newer of the sound metas

  bool whole() const {
    return exists && file_faults.empty() && newest >= 0 &&
           states[newest].whole();
  }
};

struct LogFacts {
  std::string directory = {};
  bool exists = false;
  std::vector<std::string> faults = {};
  LogIndex first_index = {};
  LogIndex last_index = {};
  std::string torn = {};

  bool whole() const { return exists && faults.empty(); }
  // Whether the log has every entry after `applied`.
  bool GoesOnFrom(LogIndex applied) const {
    return whole() && first_index != LogIndex() && first_index <= applied + 1 &&
           last_index >= applied;
  }
};

// A file that a snapshot was saved to.
struct BackupFacts {
  std::string path = {};
  std::string fault = {};  // empty if intact
  uint64_t revision = 0;
};

struct Facts {
  DbFacts db = {};
  LogFacts log = {};  // empty without a data directory
  bool has_data_dir = false;
  std::string data_dir = {};
  std::string wal_dir = {};        // if one was named
  bool copies_shared_log = false;  // then it has no log or .snap files
  std::vector<std::string> snap_files = {};  // the intact ones
  std::vector<std::string> bad_snap_files = {};
  MemberId self = {};  // 0: unknown
  std::vector<snapshot::MemberRecord> others =
      {};  // includes this one if it is unknown
  std::vector<BackupFacts> backups = {};
  // The result of a trial start: success, or the damage that stops it. Neither
  // is set if there was no trial.
  bool starts = false;
  std::string start_fault = {};
  // The log deferred its syncs, and a start can rebuild it from the db file.
  bool rebuilds_log = false;

  bool whole() const {
    return db.whole() && (!has_data_dir || copies_shared_log || log.whole()) &&
           bad_snap_files.empty() && start_fault.empty();
  }
};

// One way to recover, which leaves the damaged files unmodified.
struct Advice {
  std::string action = {};  // what to do, in one line
  std::string why = {};     // why it works, with the evidence
  std::string loses = {};   // what is lost, or "nothing"
};

// Returns every way to recover, least data loss first; empty if nothing is
// damaged. A pure function of the facts.
std::vector<Advice> Advise(const Facts& facts);

}  // namespace strata::utl
