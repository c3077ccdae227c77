#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "extras/archive/format/records.h"
#include "extras/archive/format/segment.h"

namespace strata::archive {

// The identity of a member's history (node/cluster/lineage).
struct HistoryIdentity {
  uint64_t id = 0;  // 0: unknown
  bool forced = false;
  bool copied = false;  // by a restore, a promotion or cloning
};

// The record of the meta table in which a seed of a shared log has its Origin.
// Seeding another log erases it, as it does all records with this prefix.
inline constexpr char kSeedOriginKey[] = "strataLog/origin";

// What the archiver needs from a member, apart from its entries. Thread-safe.
// Callbacks may come on any thread, also before the call returns.
class Source {
 public:
  using Done = std::function<void(const Status&)>;

  virtual ~Source() = default;

  virtual ClusterId cluster() const = 0;
  virtual MemberId member() const = 0;
  virtual ApplySettings settings() const = 0;
  virtual HistoryIdentity identity() const = 0;
  // Fingerprint::epoch of an applied entry. May block.
  virtual uint64_t EpochAt(LogIndex index) const = 0;
  virtual bool IsLeader() const = 0;
  virtual bool IsOnlyMember() const = 0;
  // Whether it is one of an unknown number of instances on a plug-in's log.
  virtual bool SharesLog() const { return false; }
  // The restored point from which that log was seeded.
  virtual StatusOr<std::optional<Origin>> SeedOrigin() const {
    return std::optional<Origin>();
  }
  // An error if the store is known to be damaged, or to differ from the others.
  virtual Status CheckIntact() const = 0;
  // Calls `done` once all entries that are committed now have been applied.
  virtual void CatchUp(Done done) = 0;
  // CatchUp on a shared log may leave out the last entries if they change no
  // data. After this call it includes those up to `index`.
  virtual void Require(LogIndex /*index*/) {}

  // As engine::Store's.
  virtual LogIndex applied() const = 0;
  virtual LogIndex flushed() const = 0;
  virtual Revision compact_revision() const = 0;
  virtual uint64_t database_bytes() const = 0;  // in use
  virtual std::vector<HashCheckpoint> CompactionHashes() const = 0;
  virtual void Flush(Done done) = 0;
  virtual StatusOr<std::shared_ptr<const engine::StoreImage>> Image() const = 0;
};

}  // namespace strata::archive
