#ifndef STRATA_INCLUDE_STRATA_KEEP_H_
#define STRATA_INCLUDE_STRATA_KEEP_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strata/types.h"

// The arguments and results of Db's calls for kept history. See docs/keep.md.
namespace strata {

inline constexpr uint64_t kKeepBytesDefault = uint64_t{1} << 30;
// A KeepRule whose `max_bytes` is this number, or any larger one, has no limit
// on its disk space. Older releases read it as a size that no disk reaches.
inline constexpr uint64_t kKeepBytesUnlimited = uint64_t{1} << 62;
inline constexpr size_t kKeepRulesMax = 1024;
inline constexpr size_t kKeepPrefixBytesMax = 1024;
inline constexpr size_t kPurgeNamesMax = 1000;

// What the keys of a prefix remember past a compaction. A key follows the rule
// with the longest prefix.
struct KeepRule {
  friend bool operator==(const KeepRule&, const KeepRule&) = default;

  std::string prefix = {};  // empty: all keys
  // How long a version is kept after it was replaced or deleted. Zero keeps
  // nothing. With Duration::max() no version is discarded for its age, but
  // `max_bytes` and a full disk still discard the oldest versions.
  Duration age = {};
  // The rule's budget: the most disk space that its compressed versions may
  // take. Beyond it the oldest versions are discarded, first those of a key or
  // prefix that takes most of the space. kKeepBytesUnlimited means no limit.
  // With 0 a rule keeps its budget; a new one has kKeepBytesDefault, or no
  // limit if its age is Duration::max(). A rule that sets this needs an `age`.
  uint64_t max_bytes = 0;
};

// A rule, and what it holds.
struct KeptPrefix {
  // If the rule has an age, its `max_bytes` is the size limit that is in force.
  // A default limit is reported as its number of bytes, and never as 0.
  KeepRule rule = {};
  // The history is complete from here on. The time is unset if it is unknown,
  // or if the store has had no write.
  Revision oldest_revision = {};
  std::optional<Timestamp> oldest_time = std::nullopt;
  // What compactions have handed to the rule. On a Client, of one member.
  uint64_t bytes = 0;
  uint64_t versions = 0;
  // `max_bytes` or a full disk, and not the age, has set the oldest revision.
  bool cut_short = false;
  // A loss has set it: see HistoryGap::Cause::kLost.
  bool lost = false;
  // False while the sizes lag behind a new rule or a discard. Unset if the
  // server is Strata 1.2.
  std::optional<bool> counted = std::nullopt;
};

// Keys are selected as in IteratorOptions.
struct GapOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  Revision revision = {};  // 0: revision 1, so that every gap is listed
  // Also lists the keys that are unknown at a later revision, up to this one.
  Revision until = {};
};
inline constexpr size_t kGapsMax = 4096;

// Keys whose state before some revision is unknown.
struct HistoryGap {
  enum class Cause {
    kNoRule,  // they were compacted, and no rule keeps them
    kTooOld,  // their rule does not reach back so far
    kPurged,  // it is one key, which existed when it was purged
    // etcd or an older Strata has compacted, a compaction found the disk full,
    // or a repair has lost data. Get and History still find what was kept.
    // After a full disk, the revisions before the lost versions can be read.
    kLost,
  };
  // Names the keys, the cause and the oldest time.
  std::string ToString() const;

  std::string begin = {};
  std::string end = {};  // exclusive; empty: no bound
  Cause cause = Cause::kNoRule;
  std::string prefix = {};        // of the rule that these keys follow, if any
  Revision oldest_revision = {};  // at which they can be read
  std::optional<Timestamp> oldest_time = std::nullopt;
};

struct PurgeRequest {
  // It may be an empty prefix only on a Db from Prefixed.
  std::string_view key = {};
  bool prefix = false;  // all keys that begin with `key`
  // In addition, or instead; none may be empty. Up to kPurgeNamesMax in all
  // share one erasure, which is most of the cost.
  std::vector<std::string> keys = {};
  std::vector<std::string> prefixes = {};
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_KEEP_H_
