#pragma once

#include <optional>
#include <string>

#include "base/env.h"
#include "base/status.h"

namespace strata::archive {

// What a data directory knows of its archive without reaching it. README.md has
// the format.
struct Destination {
  // The last archive that has responded. Empty: the operator has given it up.
  std::string url = {};
  // The error for clients, if that archive records a replacement of the store.
  std::string refusal = {};

  friend bool operator==(const Destination&, const Destination&) = default;
};

// Nothing if the file is missing or unreadable. The archiver writes it again.
std::optional<Destination> ReadDestination(Env* env,
                                           const std::string& data_dir);
// Atomic and durable. REQUIRES: `data_dir`/member exists
Status WriteDestination(Env* env, const std::string& data_dir,
                        const Destination& destination);

}  // namespace strata::archive
