#pragma once

#include <cstdint>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "library/db/undo/change.h"

namespace strata::kubernetes {

// Prints a plan for kubectl, in place of writing it: the edits as manifests,
// and the deletions as commands. Used by one thread.
class ManifestPrinter {
 public:
  // Only manifests go to `out`, so that a pipe can take them.
  ManifestPrinter(std::string root, std::ostream* out, std::ostream* err)
      : root_(std::move(root)), out_(*out), err_(*err) {}

  // REQUIRES: the plan was made with ObjectPlannerOptions::for_kubectl
  void Add(const undo::Change& change);
  // `command` writes the rest of the plan into the store. That of an undo also
  // gives the edited fields back to their managers.
  void Finish(const std::string& command, bool is_undo);

 private:
  void AddEdit(const undo::Change& change);

  const std::string root_;
  std::ostream& out_;
  std::ostream& err_;
  uint64_t edits_ = 0;
  uint64_t others_ = 0;  // the writes that kubectl cannot make
  bool has_applier_ =
      false;  // a tool manages one of the edits by server-side apply
  std::vector<std::string> deletions_;
};

}  // namespace strata::kubernetes
