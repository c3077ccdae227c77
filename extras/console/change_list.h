#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "engine/store/store.h"
#include "extras/console/answer.h"
#include "extras/console/decoder.h"
#include "extras/readable/object_selector.h"
#include "extras/readable/value.h"

namespace strata::console {

struct ChangeListRequest {
  std::string prefix = {};  // of all keys in the range
  std::string key = {};     // with `end`, a KeyRange
  std::string end = {};
  std::optional<readable::ObjectSelector> objects = std::nullopt;
  std::optional<std::string> by = std::nullopt;  // only this author's changes
  // Adds ChangedValues::Classify to each change, and folds all that Kubernetes'
  // controllers did. Otherwise only the status and Events of `objects` fold.
  bool classify = false;
  bool show_status = false;  // nothing is folded
  bool skip_churn = false;   // where it folds them, also readable::kChurnKinds
  readable::Reveal reveal = {};

  // The revisions in (since, until]. A token is a place within the last.
  Revision since = {};
  Revision until = {};
  std::string page_token = {};
};

// One step through the changes of a range, the newest first, each with its
// patch. Its work is bounded, or that of one revision, so it may find nothing.
// Unless it is the last, "next" has the position of the following step.
StatusOr<Json> ListChanges(const engine::Store& store,
                           const ChangeListRequest& request, Decoder* decoder);

}  // namespace strata::console
