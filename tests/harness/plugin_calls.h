#pragma once

#include <gmock/gmock.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "strata/replication.h"
#include "tests/harness/eventually.h"

// Short forms of a plug-in's calls, for tests.
namespace strata {

using Plugin = std::shared_ptr<Replication>;

MATCHER_P2(IsError, code, text, "") {
  return arg.code() == code && arg.message().find(text) != std::string::npos;
}

inline Status Append(const Plugin& log,
                     const std::vector<std::string_view>& entries) {
  return log->Append(entries);
}

// The result of one Read; an error is its only element.
inline std::vector<std::string> ReadAll(const Plugin& log, uint64_t after = 0) {
  const auto entries = log->Read(after, 1 << 20, Duration::zero());
  if (!entries.ok()) return {entries.status().ToString()};
  std::vector<std::string> all;
  for (const Replication::Entry& entry : *entries) all.push_back(entry.bytes);
  return all;
}

inline Status Store(const Plugin& log, uint64_t index, std::string_view bytes) {
  return log->StoreSnapshot(
      index, [&](const Replication::Sink& sink) { return sink(bytes); });
}

inline Status Discard(std::string_view) { return Status::Ok(); }

}  // namespace strata
