#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/format/records.h"
#include "snapshot/db_snapshot.h"
#include "strata/storage_options.h"

// Bases: ordinary etcd snapshots, stored in parts (format.md). These functions
// block, and hold at most two parts in memory.
namespace strata::archive {

inline constexpr uint64_t kPartBytes = 64 << 20;

struct BaseDescription {
  // The index must be the database's own (StoreImage::applied), and the
  // revision the one at that index, or 0 if that is unknown. A restore checks
  // both.
  Position position = {};
  Term term = {};
  Fingerprint fingerprint = {};
  ApplySettings settings = {};
  uint64_t part_bytes = kPartBytes;  // at most kPartBytes
  int64_t interval = 0;              // as Manifest's
};

// Uploads what `database` writes (StoreImage::Write), then the manifest, and
// advances the head record. Also rewrites the timeline's record, so that no
// object needs a retired key forever. After an error the base may not exist;
// ExpireBefore deletes its parts later.
StatusOr<Manifest> PutBase(const Archive& archive, const Timeline& timeline,
                           const BaseDescription& description,
                           const snapshot::DatabaseWriter& database);

// NotFound or DataLoss unless the manifest is intact, and the parts are listed
// with the size that it states. Reads no part.
Status CheckBaseComplete(const Archive& archive, const BaseName& base);

// Streams the database, without the SHA-256 that follows it. What `sink` got is
// valid only if this returns OK.
Status ReadBase(const Archive& archive, const Manifest& manifest,
                const snapshot::ByteSink& sink);

// The same into a new file, which is not synced, and is removed after an error.
// `progress`, if set, gets the bytes so far, and can end the call with an
// error. With `compression`, the database is compressed as it arrives.
Status DownloadBase(const Archive& archive, const Manifest& manifest, Env* env,
                    const std::string& path,
                    const std::function<Status(uint64_t)>& progress = nullptr,
                    Compression compression = Compression::kNone);

}  // namespace strata::archive
