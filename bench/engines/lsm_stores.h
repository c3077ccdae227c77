#pragma once

#include <rocksdb/options.h>

#include <memory>
#include <string_view>

#include "base/status.h"
#include "bench/engines/store.h"

namespace strata::bench {

Status FromLsm(const auto& status) {
  return status.ok() ? Status::Ok() : InternalError(status.ToString());
}

// Newer versions of RocksDB take only a unique_ptr.
template <typename Db>
Status OpenLsm(std::unique_ptr<Db>* db, const auto&... arguments) {
  constexpr bool kTakesOwner = requires { Db::Open(arguments..., db); };
  if constexpr (kTakesOwner) {
    return FromLsm(Db::Open(arguments..., db));
  } else {
    Db* opened = nullptr;
    Status status = FromLsm(Db::Open(arguments..., &opened));
    db->reset(opened);
    return status;
  }
}

std::string_view ViewOfSlice(const auto& slice) {
  return {slice.data(), slice.size()};
}

rocksdb::Options TunedRocksDbOptions(const StoreOptions& given);
// For user-defined timestamps of 8 bytes, in little-endian order.
const rocksdb::Comparator* RocksDbTimestampOrder();

}  // namespace strata::bench
