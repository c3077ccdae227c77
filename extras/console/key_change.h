#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "engine/history/read/past_changes.h"
#include "extras/console/answer.h"
#include "extras/console/decoder.h"
#include "extras/readable/object_change.h"
#include "extras/readable/object_selector.h"
#include "extras/readable/value.h"

namespace strata::console {

// Kubernetes' API server writes it, outside its root, before each compaction.
inline constexpr std::string_view kApiServerCompactKey = "compact_rev_key";

// Selects all objects of the API server with this --etcd-prefix.
readable::ObjectSelector WholeCluster(const std::string& etcd_prefix);

// The time, the user and the deadline are left out where there is none.
Json DescribeChange(const engine::PastChange& change);
// Also says how to keep more.
std::string DescribeGap(const HistoryGap& gap);

// The value at a recent or kept revision (0: now), if the key existed.
StatusOr<std::optional<std::string>> ValueAt(const engine::Store& store,
                                             const std::string& key,
                                             Revision at);

// A key's values around one of its changes.
struct ChangedValues {
  // REQUIRES: it was read with its previous value
  static ChangedValues Of(const engine::PastChange& change);
  static StatusOr<ChangedValues> Read(const engine::Store& store,
                                      const std::string& key,
                                      Revision revision);
  // The beginning of the patch, and the manager of a Kubernetes object.
  Json Describe(readable::Reveal reveal, Decoder* decoder) const;
  // "undo" is "revert" or "before_deletion", after the command that takes the
  // change back; it is empty for a controller's change, and if the values
  // cannot be decoded. The key of an object also has "object", which is
  // kubectl's KIND/NAME, "namespace" and "root".
  Json Classify(const std::string& etcd_prefix, std::string_view key,
                Decoder* decoder) const;
  // Returns an empty ObjectChange if the previous value is unknown, or if the
  // decoder cannot reserve the memory.
  readable::ObjectChange Compare(Decoder* decoder) const;

  std::optional<std::string> before = std::nullopt;
  std::optional<std::string> after = std::nullopt;
  bool before_unknown = false;
};

}  // namespace strata::console
