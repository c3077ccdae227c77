#pragma once

#include <lmdb.h>

#include <string>
#include <string_view>

#include "base/status.h"
#include "bench/engines/peer_options.h"
#include "bench/engines/store.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

inline Status FromLmdb(int result) {
  return result == 0
             ? Status::Ok()
             : InternalError(std::string("LMDB: ") + mdb_strerror(result));
}

inline MDB_val ToVal(std::string_view bytes) {
  return {bytes.size(), const_cast<char*>(bytes.data())};
}

inline std::string_view FromVal(const MDB_val& value) {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

// The caller closes `*env`, also after an error.
inline Status OpenLmdbEnv(const StoreOptions& options, unsigned named_tables,
                          MDB_env** env) {
  constexpr size_t kMapBytes = size_t{256} << 30;
  RETURN_IF_ERROR(FromLmdb(mdb_env_create(env)));
  RETURN_IF_ERROR(FromLmdb(mdb_env_set_mapsize(*env, kMapBytes)));
  RETURN_IF_ERROR(FromLmdb(mdb_env_set_maxreaders(*env, kMaxConcurrency + 2)));
  RETURN_IF_ERROR(FromLmdb(mdb_env_set_maxdbs(*env, named_tables)));
  const PeerOptions peer = PeerOptionsOf("lmdb", options);
  const unsigned flags = MDB_NOTLS | (options.sync ? 0 : MDB_NOSYNC) |
                         (peer.write_map ? MDB_WRITEMAP : 0) |
                         (peer.read_ahead ? 0 : MDB_NORDAHEAD);
  return FromLmdb(mdb_env_open(*env, options.directory.c_str(), flags, 0600));
}

}  // namespace strata::bench
