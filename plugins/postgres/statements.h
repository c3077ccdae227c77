#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "strata/postgres.h"

namespace strata::postgres {

// The version of the tables, which plugins/postgres/format.md describes.
inline constexpr uint64_t kFormat = 1;

// All SQL of one log. "A, B -> C" lists the parameters and the result columns.
struct Statements {
  // REQUIRES: the options are valid.
  explicit Statements(const PostgresOptions& options);

  std::string describe;           // -> the server's pid, whether READ COMMITTED
  std::string timeline;           // -> timeline
  std::string configure_session;  // a script
  std::string begin;              // a script
  std::string end_stalled_sessions;

  std::string create_tables;  // a script
  std::string format;         // -> format
  // -> the schema of the tables, the first schema of the search_path, whether
  // the two must be equal
  std::string locate;
  // -> whether the log has its write function, whether it has its replica
  // identities, whether this role owns it, whether it may use NAME_alive (NULL
  // if that is missing), whether the snapshots have their trigger
  std::string upgrade_state;
  std::string create_write;                   // a script
  std::string create_alive;                   // a script
  std::string create_keep;                    // a script
  std::array<std::string, 2> set_identities;  // scripts

  // entries -> the index before them, its appended_at, their appended_at,
  // whether there are synchronous standbys
  std::string append;
  // index -> the last index, appended_at of the given index, whether there are
  // synchronous standbys, whether the server is read-only
  std::string head;
  // The same. If its wait is not cancelled, the standbys have the last
  // index.
  std::string prove;
  // index, after, max_bytes -> the same four, index, appended_at, entry. If
  // there is no entry, one row whose last three columns are NULL.
  std::string read;
  std::string trim_some;  // index

  std::string new_instance_id;  // -> id
  // -> the leader's id or NULL, the server's start, whether an instance leads
  // through NAME_leader
  std::string find_leader;
  std::string
      lead;  // id, the expiry of its previous row -> that of the new one
  // The same, and an announcement -> the same, whether there are synchronous
  // standbys, another's announcement or NULL, its age in microseconds
  std::string announce;
  std::string leave;  // id
  std::string delete_expired;

  std::string begin_upload;     // a script
  std::string begin_download;   // a script
  std::string newest_snapshot;  // -> index, upload; no row if there is none
  std::string create_upload;    // a script
  std::string upload_table;     // -> the table that it has created, or NULL
  std::string insert_chunk;     // ForTable; index, chunk, is_last, bytes
  std::string commit_upload;    // a script
  // index, upload, chunk, offset, length -> is_last, size, that part of it
  std::string select_chunk;
  std::string list_replaced;  // -> a table
  std::string drop_table;     // ForTable; a script
  std::string delete_some_old_chunks;
  std::string snapshot_table;  // its quoted name
  std::string vacuum;          // of that table; a script
  // -> the bytes of the log, those of the snapshots, the age in seconds
  std::string usage;
};

// Completes a statement with the quoted name of a table.
std::string ForTable(std::string sql, std::string_view table);

}  // namespace strata::postgres
