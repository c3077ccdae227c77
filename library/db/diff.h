#pragma once

#include <algorithm>
#include <memory>
#include <string_view>

#include "base/status.h"
#include "strata/diff.h"
#include "strata/read_view.h"
#include "strata/sources.h"

// Building blocks of the implementations of Db::Diff.
namespace strata::api {

inline Revision FromRevision(const DiffOptions& options) {
  return std::max(options.from, Revision(1));
}

// Compares the keys that `options` select by reading all of them in both views.
std::unique_ptr<DiffSource> MergeViews(const ReadView& from, const ReadView& to,
                                       const DiffOptions& options);

// Copies two encoded KeyValues. An empty one is a key that did not exist.
StatusOr<KeyDiff> DecodeKeyDiff(std::string_view before,
                                std::string_view after);

}  // namespace strata::api
