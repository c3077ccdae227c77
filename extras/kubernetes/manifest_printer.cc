#include "extras/kubernetes/manifest_printer.h"

#include <algorithm>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"
#include "extras/kubernetes/object.h"
#include "extras/readable/manifest.h"

namespace strata::kubernetes {
namespace {

using text::Counted;

bool HasApplier(const Tree& object) {
  const Tree& entries = MemberOf(object, "metadata", "managedFields");
  return std::any_of(entries.begin(), entries.end(), [](const Tree& entry) {
    return TextOf(entry, "operation") == "Apply";
  });
}

}  // namespace

void ManifestPrinter::AddEdit(const undo::Change& change) {
  const auto update = readable::UpdateOf(change.value, change.guard);
  // An update without a field would erase it.
  if (!update.ok() || !update->omitted.empty()) {
    ++others_;
    err_ << "There is no manifest for " << Quoted(change.key) << ", because "
         << (update.ok() ? Format("its field {} is newer than this build",
                                  update->omitted.front())
                         : update.status().message())
         << ".\n";
    return;
  }
  ++edits_;
  has_applier_ =
      has_applier_ || HasApplier(readable::DecodeStored(change.value));
  out_ << "---\n" << update->yaml;
}

void ManifestPrinter::Add(const undo::Change& change) {
  if (!undo::IsWrite(change.action) || undo::IsSecondWrite(change)) return;
  const auto place = readable::ParseObjectKey(root_, change.key);
  if (!change.alone || change.revives || !place) {
    ++others_;
  } else if (change.action == undo::Action::kDelete) {
    deletions_.push_back(DeleteCommand(*place));
  } else {
    AddEdit(change);
  }
}

void ManifestPrinter::Finish(const std::string& command, bool is_undo) {
  out_.flush();
  err_ << "Nothing was written. Printed " << Counted(edits_, "manifest")
       << " for `kubectl replace -f -`.\n";
  if (!deletions_.empty()) err_ << "Then delete what is new:\n";
  for (const std::string& deletion : deletions_)
    err_ << "  " << deletion << "\n";
  if (others_ > 0) {
    err_ << "Then write the " << Counted(others_, "key")
         << " that kubectl cannot restore:\n  " << command << "\n";
  } else if (is_undo && edits_ > 0) {
    err_ << "Then check the result, and give the fields back to Helm or "
            "`kubectl apply`:\n  "
         << command << "\n";
  }
  if (!is_undo && others_ > 0 && edits_ + deletions_.size() > 0)
    err_ << "It will skip the revisions that kubectl has taken back, and so "
            "exit with 7.\n";
  if (!is_undo && has_applier_) {
    err_ << "kubectl becomes the manager of the fields that it changes, so the "
            "next `helm upgrade` or server-side apply may need "
            "--force-conflicts.\n";
  }
}

}  // namespace strata::kubernetes
