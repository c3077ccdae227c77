#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/status.h"
#include "node/limits/callers/caller.h"

namespace strata::node {

// What the keys with one prefix may hold; 0 is no limit.
struct PrefixLimit {
  uint64_t bytes = 0;  // of PrefixUsage::used_bytes
  uint64_t keys = 0;
  // Writes over the limit are counted and logged, but served.
  bool report_only = false;

  bool operator==(const PrefixLimit&) const = default;
};

using LimitsByPrefix = std::map<std::string, PrefixLimit, std::less<>>;

// All limits of a cluster. The encodings are in format.md.
struct Limits {
  static constexpr size_t kMaxCount = 4096;
  static constexpr size_t kMaxNameBytes = 512;
  // So that all of them fit into one request.
  static constexpr size_t kMaxEncodedBytes = 512 << 10;

  std::string Encode() const;
  // InvalidArgument if `bytes` are malformed.
  static StatusOr<Limits> Decode(std::string_view bytes);
  bool operator==(const Limits&) const = default;

  LimitsByPrefix prefixes = {};
  LimitsByCaller callers = {};
};

struct LimitChange {
  std::string Encode() const;  // never empty
  static StatusOr<LimitChange> Decode(std::string_view bytes);

  // InvalidArgument if a name in `set` is not a valid prefix or caller.
  Status Check() const;
  // Fails if the result would exceed the bounds of Limits.
  StatusOr<Limits> ApplyTo(Limits limits) const;

  // The removals come first. One of a limit that does not exist has no effect.
  bool remove_all = false;
  Limits remove = {};  // only the names count
  Limits set = {};
};

}  // namespace strata::node
