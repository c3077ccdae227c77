#pragma once

#include <functional>
#include <optional>
#include <span>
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

// The same for many keys, in less time. Calls `found` with the number and the
// copy of each key that exists, in any order and perhaps twice. Copies may
// share their memory, and no zero byte follows a value. REQUIRES: `revision` is
// held against compaction
Status ReadKeyCopies(const Keyspace& keyspace,
                     std::span<const std::string_view> keys, Revision revision,
                     const std::function<void(size_t, KeyCopy)>& found);

}  // namespace strata::engine
