#include "extras/console/key_search.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "base/limits.h"
#include "base/strings.h"
#include "engine/key_value.h"
#include "engine/store/pinned_reader.h"

namespace strata::console {

StatusOr<KeySearch> SearchKeys(const engine::Store& store,
                               const KeySearchRequest& request) {
  const std::shared_ptr<const engine::PinnedReader> reader = store.Pin();
  KeySearch search;
  search.revision =
      request.revision > Revision(0) ? request.revision : reader->revision();
  const std::string end = PrefixEnd(request.prefix);
  std::string from = std::max(request.from, request.prefix);
  if (from.empty()) from.push_back('\0');  // no key is empty
  size_t found_bytes = 0;
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(
        const RangeResult keys,
        reader->Range({.range = {from, end},
                       .limit = static_cast<int64_t>(limits::kRangeChunkKeys),
                       .revision = search.revision,
                       .keys_only = true,
                       .uncounted = true}));
    more = keys.more;
    for (const std::string_view bytes : keys.kvs) {
      std::string_view key;
      if (!engine::DecodeKey(bytes, &key))
        return DataLossError("cannot decode a stored KeyValue");
      if (search.looked_at == request.max_looked_at ||
          search.found.size() == request.max_found ||
          found_bytes >= request.max_bytes) {
        search.next = key;
        return search;
      }
      ++search.looked_at;
      if (key.find(request.text, request.prefix.size()) != key.npos) {
        search.found.emplace_back(key);
        found_bytes += key.size();
      }
      from = std::string(key) + '\0';
    }
  }
  return search;
}

}  // namespace strata::console
