#ifndef STRATA_CMD_HISTORY_OBJECT_FLAGS_H_
#define STRATA_CMD_HISTORY_OBJECT_FLAGS_H_

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cmd/line/flags.h"
#include "readable/object_selector.h"

namespace strata {
class Db;
}  // namespace strata

namespace strata::history {

// The flags that make an argument KIND or KIND/NAME, in place of a key.
struct ObjectFlags {
  // This object outlives the flags.
  void AddTo(line::Flags* flags);

  bool given() const { return space.has_value() || kubernetes; }
  StatusOr<readable::ObjectSelector> Select(std::string_view word) const {
    return readable::ObjectSelector::Parse(etcd_prefix, space, word);
  }
  // The one key that an argument names, with or without these flags.
  StatusOr<std::string> KeyOf(Db* db, const std::string& word) const;

  std::optional<std::string> space = std::nullopt;
  bool kubernetes = false;
  std::string etcd_prefix = readable::kDefaultEtcdPrefix;
};

}  // namespace strata::history

#endif  // STRATA_CMD_HISTORY_OBJECT_FLAGS_H_
