#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/keys.h"
#include "library/db/key_intervals.h"

namespace strata::kubernetes {

// What belongs to the selected objects, though it is stored elsewhere. Used by
// one thread.
class Related {
 public:
  Related(std::string root, State past, State now)
      : root_(std::move(root)), past_(past), now_(now) {}

  // The objects of the namespaces' Helm releases, of any kind and in any
  // namespace. If one of them was itself part of a release that is gone, also
  // that release and its records.
  Status AddReleases(std::span<const std::string> spaces);
  // If it was deleted: what Kubernetes has deleted with it.
  Status AddObject(const std::string& key);

  // Call it once, after those two.
  StatusOr<std::vector<KeyBounds>> Ranges();
  // One of the two versions may be null.
  bool Contains(const KeyValue* past, const KeyValue* now) const;
  // Whether it is included only because it is encrypted, and so may have
  // belonged to a deleted object that the user has named.
  bool IsDoubtful(std::string_view key) const {
    return doubtful_.contains(key);
  }
  // Of objects that may belong to a release, or empty.
  const std::string& warning() const { return warning_; }

 private:
  using Visit = std::function<void(const KeyValue* past, const KeyValue* now)>;

  Status ForEachDifference(std::span<const KeyBounds> ranges,
                           const Visit& visit) const;
  Status AddIfGone(const std::string& key);
  Status AddContents(const readable::ObjectKey& place,
                     std::vector<std::string>* uids);
  void AddDoubtful(std::string_view key);
  Status AddDependents(std::string_view space, std::vector<std::string> uids);

  const std::string root_;
  const State past_;
  const State now_;
  api::KeyIntervals ranges_;
  // Of the other keys in ranges_, only deleted or replaced objects count.
  std::set<std::string, std::less<>> released_;
  // By namespace, the UIDs of deleted objects.
  std::map<std::string, std::vector<std::string>> owners_;
  // The namespaces in which a named object may have owned encrypted ones; the
  // empty name stands for all.
  std::set<std::string, std::less<>> doubtful_spaces_;
  std::set<std::string, std::less<>> doubtful_;
  std::string warning_;
};

// `helm uninstall` deletes a chart's objects first, and its namespace last.
struct Uninstall {
  Revision before = {};
  std::string warning = {};  // of other objects that went just before
};
// `last` is the state before the namespace began to terminate.
StatusOr<Uninstall> FindUninstall(const std::string& root,
                                  const std::string& space, State last);

}  // namespace strata::kubernetes
