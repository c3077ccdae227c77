#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cmd/utl/readers/db_reader.h"

namespace strata::engine {
class Store;
}  // namespace strata::engine

// Reads the bucket of kept history; see engine/history/format.md.
namespace strata::utl {

std::string DescribeKeptKey(std::string_view key);
std::string DescribeKeptValue(std::string_view key, std::string_view value);

// Both visit the changes of `key` in the bucket, oldest first, and return the
// ID of the last. During a compaction the key table has some of them too.
using VisitKeptChange = std::function<void(const ChangeRecord&)>;
// Reports a damaged block to the reader's faults, and skips it.
engine::ChangeId ForEachKeptChange(DbReader* file, std::string_view key,
                                   const VisitKeptChange& visit);
StatusOr<engine::ChangeId> ForEachKeptChange(const engine::Store& store,
                                             std::string_view key,
                                             const VisitKeptChange& visit);

}  // namespace strata::utl
