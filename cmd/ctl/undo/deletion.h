#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "cmd/ctl/undo/cluster.h"
#include "cmd/ctl/undo/selection.h"

// Kubernetes deletes an object over many revisions: it marks the object as
// terminating, deletes what belongs to it, and then the object itself. An undo
// must go back to before the mark.
namespace strata::ctl::undo {

// The revision before the most recent deletion of the selection's namespace
// began, searching backwards from `latest`. Without a namespace, the earliest
// such revision of the named keys and objects, if it has the last version of
// each. `latest` is of the cluster, or of an archive. REQUIRES: at most one
// namespace
StatusOr<Revision> RevisionBeforeDeletion(Cluster* cluster,
                                          const Selection& selection,
                                          State latest);

// Whether the selection's namespace is active, with the UID that it had.
StatusOr<bool> IsBackAlready(const Selection& selection, State past, State now);

// Collects the reasons why Kubernetes may delete again what an undo restores.
class DeletionWarnings {
 public:
  // Both outlive this object.
  DeletionWarnings(Cluster* cluster, const Selection& selection)
      : cluster_(cluster), selection_(selection) {}

  void Inspect(const Change& change);
  StatusOr<std::vector<std::string>> List(State past, State now,
                                          bool raw) const;

 private:
  Cluster* const cluster_;
  const Selection& selection_;
  // The objects that would be restored with a mark, and the first few keys.
  size_t marked_ = 0;
  std::vector<std::string> marked_keys_;
  // The namespaces that have the Helm records of written objects, and those in
  // which records are written.
  std::set<std::string> release_homes_, written_homes_;
};

}  // namespace strata::ctl::undo
