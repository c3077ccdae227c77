#pragma once

#include <string>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "extras/archive/format/names.h"

namespace strata::archive {

// What a data directory remembers about its archive, for when its log no longer
// overlaps with it. README.md has the format.
struct Bookmark {
  ClusterId cluster = {};
  MemberId member = {};
  TimelineId timeline = {};  // 0: none yet
  // Up to this entry, the timeline is the directory's own history. The entry is
  // durable in the directory.
  LogIndex proven = {};
  // A later compaction that is found at a start may have been made offline.
  Revision compacted = {};
  // A new cluster was forced, and has not begun its timeline yet.
  bool forced = false;
  bool recovered = false;  // with `forced`: by a recovery

  friend bool operator==(const Bookmark&, const Bookmark&) = default;
};

// An empty bookmark if the file is missing; DataLoss if it is damaged.
StatusOr<Bookmark> ReadBookmark(Env* env, const std::string& path);
// Atomic and durable.
Status WriteBookmark(Env* env, const std::string& path,
                     const Bookmark& bookmark);

}  // namespace strata::archive
