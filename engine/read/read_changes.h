#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/read/changes.h"
#include "engine/read/keyspace.h"

// Reading the store by revision, for watchers. Any thread. The contracts are
// those of Store's ReadChanges, ReadBefore and KeyChanges
// (engine/store/store.h).
namespace strata::engine {

StatusOr<ChangeList> ReadChanges(const Keyspace& keyspace,
                                 const ChangeRequest& request);

StatusOr<std::optional<std::string>> ReadBefore(const Keyspace& keyspace,
                                                std::string_view key,
                                                Revision revision, bool held);

StatusOr<std::vector<KeyChange>> ReadKeyChanges(const Keyspace& keyspace,
                                                std::string_view key,
                                                Revision at, size_t max);

}  // namespace strata::engine
