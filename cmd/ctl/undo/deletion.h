#ifndef STRATA_CMD_CTL_UNDO_DELETION_H_
#define STRATA_CMD_CTL_UNDO_DELETION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/ctl/undo/key_source.h"
#include "cmd/ctl/undo/selection.h"

// Kubernetes deletes a namespace over many revisions: it marks the namespace as
// terminating, deletes its objects, and then the namespace itself. An undo must
// go back to before the mark. REQUIRES: the selection has a namespace.
namespace strata::ctl::undo {

// The revision before the namespace's most recent deletion began, searching
// backwards from `latest`.
StatusOr<int64_t> RevisionBeforeDeletion(const Selection& selection,
                                         State latest);

// Whether the undo of one key brings back a deleted object in the namespace,
// which Kubernetes' garbage collector may delete again. Null: the key is
// absent.
bool RevivesObject(const Selection& selection, const KeyValue* past,
                   const KeyValue* now);

// Reasons why going back from `now` to `past` may not restore the namespace.
// `revives` is whether RevivesObject holds for any key.
StatusOr<std::vector<std::string>> NamespaceWarnings(const Selection& selection,
                                                     State past, State now,
                                                     bool revives);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_DELETION_H_
