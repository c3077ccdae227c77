#pragma once

#include <optional>
#include <string>

#include "base/logger.h"
#include "engine/read/keyspace.h"

namespace strata::engine {

// Makes the hash of a compaction (CompactionHash) in steps beside it, each of
// them short:
//
//   BeforeAll    until it returns true, before the compaction's first stage
//   BeforeErase  likewise in each stage, before the stage erases anything
//   AfterAll     likewise after the last stage; then hash() is whole
//
// If no hash is wanted or damage is found, there is no hash and all three
// return true. Runs as background work; a crash loses its state.
class CompactionHasher {
 public:
  CompactionHasher() = default;
  // `known` must outlive this object.
  CompactionHasher(const std::optional<CompactionHash>& hash,
                   HashedRanges* known)
      : hash_(hash), known_(known) {}

  bool BeforeAll(const Keyspace& keyspace, Logger* logger);
  // `end` is the last revision of the stage.
  bool BeforeErase(const Keyspace& keyspace, Revision end, Logger* logger);
  bool AfterAll(const Keyspace& keyspace, Logger* logger);

  const std::optional<CompactionHash>& hash() const { return hash_; }

 private:
  StatusOr<bool> FindLeft(const Keyspace& keyspace);
  bool Added(const StatusOr<bool>& added, Logger* logger);

  std::optional<CompactionHash> hash_;
  HashedRanges* known_ = nullptr;
  // Whether the compaction leaves anything; set by FindLeft.
  std::optional<bool> leaves_any_;
  std::string resume_;  // where FindLeft goes on
};

}  // namespace strata::engine
