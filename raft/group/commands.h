#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/loop.h"
#include "strata/raft.h"

namespace strata::raft {

// A batch of commands that share one log entry, because Raft's cost is mostly
// per entry and not per byte. A member adds newly proposed commands to the
// batch until the entry is handed to Raft. In the payload, each command is
// preceded by its size as a varint.
struct Commands {
  void Add(std::string_view command, RaftGroup::Applied done) {
    AppendVarint64(&payload, command.size());
    payload += command;
    callbacks.push_back(std::move(done));
  }

  std::string payload = {};
  std::vector<RaftGroup::Applied> callbacks = {};
  Time begun = {};
  // The number and size of the commands that count against the limit on waiting
  // requests. Those are the commands whose proposer passed a callback instead
  // of blocking.
  uint64_t counted = 0;
  uint64_t counted_bytes = 0;
};

// Removes the first command from `payload` and returns it. Returns nullopt if
// the payload does not begin with a complete command.
inline std::optional<std::string_view> TakeCommand(std::string_view* payload) {
  uint64_t size = 0;
  if (!ConsumeVarint64(payload, &size) || size > payload->size())
    return std::nullopt;
  const std::string_view command = payload->substr(0, size);
  payload->remove_prefix(size);
  return command;
}

inline uint64_t CountCommands(std::string_view payload) {
  uint64_t count = 0;
  while (TakeCommand(&payload)) ++count;
  return count;
}

}  // namespace strata::raft
