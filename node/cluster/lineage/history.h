#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

// The values that distinguish one history of a store from another; see
// README.md. In all of them 0 means "unknown", which proves nothing.
namespace strata::node {

// How a history began. The numbers are stored.
enum class Origin : uint64_t {
  kAdopted = 0,  // from data that a program without identities has written
  kFounded = 1,
  kRestored = 2,
  kForced = 3,
  kCloned = 4,
};
std::string_view OriginName(Origin origin);

// Converts a time of Loop::WallNow() to the unit that is stored and sent.
inline uint64_t ToWallMillis(int64_t nanoseconds) {
  return nanoseconds <= 0 ? 0 : static_cast<uint64_t>(nanoseconds) / 1'000'000;
}

struct Lineage {
  uint64_t id = 0;      // random
  uint64_t parent = 0;  // the id that the data had before
  Origin origin = Origin::kAdopted;
  LogIndex since = {};  // the first entry with this id
  // A hash of the data from which the log starts. Founders and restored members
  // have it before they have an id.
  uint64_t base = 0;
  // Forcing keeps the family, and counts. Any other origin begins a family.
  uint64_t family = 0;
  uint64_t forcings = 0;
  uint64_t forced_millis = 0;  // the forced member's wall clock at that time

  friend bool operator==(const Lineage&, const Lineage&) = default;
};

// Whether `later` came from `earlier` by forcing a new cluster, once or more.
bool Supersedes(const Lineage& later, const Lineage& earlier);

// Consecutive entries of one term.
struct Epoch {
  Term term = {};
  LogIndex first = {};
  uint64_t nonce = 0;            // drawn by the leader of that term
  uint64_t checksum_before = 0;  // after the entry before `first`

  friend bool operator==(const Epoch&, const Epoch&) = default;
};

// How many applied epochs a member remembers.
inline constexpr size_t kMaxEpochs = 32;

struct History {
  // The nonce of an applied entry's term. If two stores have the same at one
  // index, their logs are equal up to there.
  uint64_t EpochAt(LogIndex index) const;
  Term TermAt(LogIndex index) const;  // of an applied entry

  Lineage lineage = {};
  // The oldest first, and without gaps up to `applied`. Those that begin later
  // are only in the log, and may still be replaced.
  std::vector<Epoch> epochs = {};
  // The last applied entry, and the state after it.
  LogIndex applied = {};
  Term term = {};
  Revision revision = {};
  uint64_t checksum = 0;

  friend bool operator==(const History&, const History&) = default;
};

std::string EncodeHistory(const History& history);
std::optional<History> DecodeHistory(std::string_view bytes);
// "lineage 5be1f0 (restored from 77ac03) at entry 12 of term 2, revision 9"
std::string DescribeHistory(const History& history);

// The log entry that begins an epoch. To etcd it is a request to list alarms.
struct HistoryMark {
  Lineage lineage = {};
  uint64_t nonce = 0;
};
std::string EncodeMark(const HistoryMark& mark);
bool IsMark(std::string_view entry_data);
std::optional<HistoryMark> DecodeMark(std::string_view entry_data);

}  // namespace strata::node
