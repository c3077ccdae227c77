#pragma once

#include <cstdint>
#include <string_view>

#include "base/wire.h"
#include "raft/types.h"

namespace strata::archive {

// Whether an entry logs a user in, adds one, or changes a password. The archive
// may have such an entry in another form than the log (format.md).
inline bool MayHavePassword(raft::EntryType type, std::string_view data) {
  // The fields of InternalRaftRequest.
  constexpr uint32_t kAuthenticate = 1012;
  constexpr uint32_t kUserAdd = 1100;
  constexpr uint32_t kUserChangePassword = 1103;
  if (type != raft::EntryType::kNormal) return false;
  wire::Reader reader(data);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kAuthenticate || field.number == kUserAdd ||
        field.number == kUserChangePassword) {
      return true;
    }
  }
  return false;
}

}  // namespace strata::archive
