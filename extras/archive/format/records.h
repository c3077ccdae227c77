#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/limits.h"
#include "base/status.h"
#include "base/types.h"
#include "extras/archive/format/names.h"

// The small objects of an archive (format.md). Plain values.
namespace strata::archive {

// The point of another timeline that a store was made from.
struct Origin {
  TimelineId timeline = {};  // 0: unknown, or none
  Position position = {};
  // The revision that a restore moved the store to; 0 if it did not.
  Revision new_revision = {};
  // The cluster that a restore made; 0 if it was no restore.
  ClusterId cluster = {};
  // The timeline's last entry that a restore or a recovery knew of; 0: unknown.
  LogIndex end = {};

  friend bool operator==(const Origin&, const Origin&) = default;
};

// One history, in which each index has one entry. A timeline has its own bases,
// and never needs its parent's objects.
struct Timeline {
  TimelineId id = {};
  // Above that of all timelines that existed before. It orders them, because
  // clocks cannot.
  uint64_t number = 0;
  int64_t created = 0;
  ClusterId cluster = {};
  Origin parent = {};
  std::string reason = {};  // for people, such as "restore"
  uint64_t history = 0;     // the identity of the cluster's history; 0: unknown
  bool forced = false;      // a member was forced to be a new cluster

  // Only a restore or a promotion records its parent's time.
  bool restored() const { return parent.position.time != 0; }
  // An operator has given up the parent's entries up to its `end`.
  bool recovered() const { return forced && parent.end != LogIndex(); }
};

// Identifies a log up to one entry (node/cluster/lineage). 0 is unknown.
struct Fingerprint {
  uint64_t checksum = 0;  // the running checksum after the entry
  uint64_t epoch = 0;     // the nonce of its term
};

// The settings of a member that affect how it applies entries.
struct ApplySettings {
  std::string level = {};  // Level::ToString(); empty: the cluster's version
  int64_t min_lease_ttl_seconds = limits::kMinLeaseTtlSeconds;
  bool persist_lease_checkpoints = false;

  friend bool operator==(const ApplySettings&, const ApplySettings&) = default;
};

// The manifest of a base.
struct Manifest {
  BaseName name = {};
  Term term = {};
  Fingerprint fingerprint = {};
  ApplySettings settings = {};
  uint64_t bytes = 0;  // of the snapshot, with its SHA-256
  uint64_t parts = 0;
  uint64_t stored_bytes = 0;  // of the parts
  std::string sha256 = {};
  // The newest base before it, so that a deletion is noticed.
  std::optional<BaseName> previous = std::nullopt;
  int64_t interval = 0;  // between the member's uploads; 0: unknown
};

// The newest objects of a timeline a short while ago, so that their deletion is
// noticed.
struct Head {
  std::optional<SegmentName> segment = std::nullopt;
  std::optional<BaseName> base = std::nullopt;
};

struct Gap {
  int64_t time = 0;
  std::string reason = {};
};

// The last `stratautl archive verify` that found nothing wrong.
struct Verified {
  int64_t time = 0;
  TimelineId timeline = {};
  Position position = {};  // how far it restored
  uint32_t hash = 0;       // HashKV there
};

// The last `stratautl archive verify` that found a problem.
struct VerifyFailure {
  int64_t time = 0;
  std::string problem = {};  // one of them
  // The name of the newest base of each timeline that failed, one per line.
  std::string bases = {};
};

std::string EncodeRecord(const Origin& record);
std::string EncodeRecord(const Timeline& record);
std::string EncodeRecord(const Manifest& record);
std::string EncodeRecord(const Head& record);
std::string EncodeRecord(const Gap& record);
std::string EncodeRecord(const Verified& record);
std::string EncodeRecord(const VerifyFailure& record);
// DataLoss if `bytes` are not such a record.
Status DecodeRecord(std::string_view bytes, Origin* record);
Status DecodeRecord(std::string_view bytes, Timeline* record);
Status DecodeRecord(std::string_view bytes, Manifest* record);
Status DecodeRecord(std::string_view bytes, Head* record);
Status DecodeRecord(std::string_view bytes, Gap* record);
Status DecodeRecord(std::string_view bytes, Verified* record);
Status DecodeRecord(std::string_view bytes, VerifyFailure* record);

// A restore or a promotion leaves its origin in the new data directory, for the
// record of the next timeline. Nothing if the directory has no such file.
StatusOr<std::optional<Origin>> ReadOrigin(Env* env,
                                           const std::string& data_dir);
// Durable. REQUIRES: `data_dir`/member exists
Status WriteOrigin(Env* env, const std::string& data_dir, const Origin& origin);

}  // namespace strata::archive
