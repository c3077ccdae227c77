#ifndef STRATA_PLUGINS_POSTGRES_STATEMENTS_H_
#define STRATA_PLUGINS_POSTGRES_STATEMENTS_H_

#include <cstdint>
#include <string>

#include "strata/postgres.h"

namespace strata::postgres {

// The version of the tables, which plugins/postgres/format.md describes.
inline constexpr uint64_t kFormat = 1;

// All SQL of one log. "A, B -> C" lists the parameters and the result columns.
struct Statements {
  // REQUIRES: the options are valid.
  explicit Statements(const PostgresOptions& options);

  std::string configure_session;  // a script
  std::string create_tables;      // a script
  std::string listen;             // a script
  std::string format;             // -> format
  std::string end_stalled_sessions;

  std::string append;  // entries
  // index -> the last index, appended_at of that index
  std::string last_index;
  // index, after, max_bytes -> the same two, index, appended_at, entry. If
  // there is no entry, one row whose last three columns are NULL.
  std::string read;
  std::string trim_some;  // index

  std::string new_instance_id;   // -> id
  std::string claim_leadership;  // id

  std::string newest_snapshot;  // -> index, upload; no row if there is none
  std::string insert_chunk;     // index, chunk, is_last, bytes
  std::string select_chunk;     // index, upload, chunk -> is_last, bytes
  std::string delete_some_old_chunks;
};

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_STATEMENTS_H_
