#include "extras/console/key_level.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "engine/key_value.h"
#include "engine/store/pinned_reader.h"

namespace strata::console {
namespace {

// Keys per read: few after a folder, as another may follow; more in a run of
// plain keys.
constexpr int64_t kFewKeys = 2;
constexpr int64_t kManyKeys = 128;

// Reads the keys of a level, one after another.
class Walk {
 public:
  Walk(const engine::Store& store, const KeyLevelRequest& request)
      : reader_(store.Pin()),
        prefix_(request.prefix),
        end_(PrefixEnd(prefix_)) {
    level_.revision =
        request.revision > Revision(0) ? request.revision : reader_->revision();
    from_ = std::max(request.from, request.prefix);
    // No key is empty.
    if (from_.empty()) from_.push_back('\0');
  }

  StatusOr<KeyLevel> Take(size_t max_entries, size_t max_bytes) {
    size_t taken_bytes = 0;
    for (bool more = true; more;) {
      ASSIGN_OR_RETURN(const RangeResult keys,
                       reader_->Range({.range = {from_, end_},
                                       .limit = batch_,
                                       .revision = level_.revision,
                                       .keys_only = true,
                                       .uncounted = true}));
      batch_ = std::min(batch_ * 2, kManyKeys);
      more = keys.more;
      for (const std::string_view bytes : keys.kvs) {
        std::string_view key;
        if (!engine::DecodeKey(bytes, &key))
          return DataLossError("cannot decode a stored KeyValue");
        if (key < from_) continue;  // in the folder before
        if (level_.entries.size() == max_entries || taken_bytes >= max_bytes) {
          level_.next = key;
          return std::move(level_);
        }
        RETURN_IF_ERROR(Add(key));
        taken_bytes += level_.entries.back().key.size();
      }
    }
    return std::move(level_);
  }

 private:
  Status Add(std::string_view key) {
    const size_t slash = key.find('/', prefix_.size() + 1);
    if (slash == std::string_view::npos) {
      level_.entries.push_back({.key = std::string(key)});
      from_ = std::string(key) + '\0';
      return Status::Ok();
    }
    std::string folder(key.substr(0, slash + 1));
    from_ = PathPrefixEnd(folder);
    ASSIGN_OR_RETURN(
        const RangeResult below,
        reader_->Range({.range = {folder, from_}, .count_only = true}));
    level_.entries.push_back(
        {.key = std::move(folder), .is_folder = true, .keys_now = below.count});
    batch_ = kFewKeys;
    return Status::Ok();
  }

  const std::shared_ptr<const engine::PinnedReader> reader_;
  const std::string prefix_;
  const std::string end_;
  std::string from_;
  int64_t batch_ = kFewKeys;
  KeyLevel level_;
};

}  // namespace

StatusOr<KeyLevel> ReadKeyLevel(const engine::Store& store,
                                const KeyLevelRequest& request) {
  return Walk(store, request).Take(request.max_entries, request.max_bytes);
}

}  // namespace strata::console
