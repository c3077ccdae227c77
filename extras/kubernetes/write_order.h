#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "library/db/undo/change.h"

namespace strata::kubernetes {

// If `change` writes an object, sets its `alone` and `revives`.
// REQUIRES: it has its `current` value
void MarkObject(std::string_view root, undo::Change* change);

// Orders the writes of objects, so that each finds what it needs. README.md has
// the reasons and an example. It holds the keys, but no values. The methods are
// called in their order here. Used by one thread.
class WriteOrder {
 public:
  // Returns the change of the call of Add with that number, from 0.
  using Load = std::function<StatusOr<undo::Change>(size_t number)>;
  using Sink = std::function<Status(undo::Change)>;

  // `for_kubectl`: the changes are only printed, so none is written twice.
  explicit WriteOrder(std::string root, bool for_kubectl = false)
      : root_(std::move(root)), for_kubectl_(for_kubectl) {}

  // REQUIRES: it is a write, and MarkObject has marked it
  void Add(const undo::Change& change);
  // Returns a warning if the garbage collector may work against these writes,
  // and otherwise an empty string.
  std::string Settle();
  // Passes on each change, and the second writes that some need.
  Status Emit(const Load& load, const Sink& sink) const;

 private:
  struct Owner {
    std::string uid, kind, name;
  };
  struct Step {
    std::string key;
    int stage = 0;
    bool revives = false;
    // The owners of the object. Settle keeps only those that come back.
    std::vector<Owner> owners = {};
    std::vector<size_t> owner_steps = {};
    // Of a namespace: the steps that share its revision.
    std::vector<size_t> defaults = {};
    bool is_shared = false;
  };

  void FindOwners(Step* step) const;
  void DelayOwners();
  // Removes the references to `step.owners`. False if that is not possible.
  bool Detach(const Step& step, undo::Change* change) const;
  Status EmitPut(const Step& step, undo::Change change, const Sink& sink,
                 bool* waits) const;
  Status EmitSecondWrites(const Load& load, const Sink& sink) const;

  const std::string root_;
  const bool for_kubectl_;
  std::vector<Step> steps_;
  bool cancels_deletion_ = false;
  // The objects that come back, by UID; the encrypted ones by name.
  std::map<std::string, size_t> by_uid_;
  std::multimap<std::string, size_t> by_name_;
  // By the key of their namespace, the default objects that come back.
  std::multimap<std::string, size_t> defaults_;
};

}  // namespace strata::kubernetes
