#pragma once

#include <optional>
#include <string_view>

#include "base/status.h"
#include "engine/key_value.h"
#include "engine/read/keyspace.h"

namespace strata::engine {

// The library's get; see Store::CopyKey. Uses and fills the keyspace's
// RowCache. Any thread, without the keyspace's lock. `compacted` and `current`:
// see ReadPoint.
StatusOr<KeyCopy> ReadKeyCopy(const Keyspace& keyspace, std::string_view key,
                              Revision revision,
                              std::optional<Revision> compacted = {},
                              std::optional<Revision> current = {});

}  // namespace strata::engine
