#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/admission.h"
#include "extras/kubernetes/facts.h"

namespace strata::kubernetes {

inline constexpr char kDeniedReason[] =
    "you may not read the other objects that it depends on";

struct Verdict {
  enum class Kind {
    kWrite,
    kSame,        // only controllers have changed it
    kControlled,  // it follows other objects
    // The others leave it to the user, and differ in their advice.
    kUnknown,  // it may be harmless
    kUpdate,   // the API server should judge the edit
    kRisky,    // the API server would accept the edit, but it may do harm
    kCreate,   // as a new object, through the API server
    kReplace,  // it can come back only after a deletion
    kDelete,   // through the API server
    kName,     // an undo that names it may write it
    kLeave,
  };

  Kind kind = Kind::kWrite;
  std::string reason = {};
  std::optional<std::string> value = std::nullopt;  // in place of the past one
  // Whether it was gone or terminating, and the keys that must come back too.
  bool revives = false;
  std::vector<std::string> needs = {};
  std::string command = {};   // in place of the usual one for its kind
  bool only_records = false;  // the write changes no intent
};

// What Judge knows besides the object. Borrows all.
struct Circumstances {
  Facts* facts = nullptr;
  Admission* admission = nullptr;
  bool insists = false;  // the user has asked for this very object
};

// Decides about one object, whatever else the plan has. One of the two may be
// null.
StatusOr<Verdict> Judge(const Object* past, const Object* now,
                        const Circumstances& around);
// Whether a StatefulSet deletes claims if it goes back.
bool DropsClaims(const Tree& past, const Tree& now);
// Such as `ReplicaSet web-7c6`.
std::string OwnerText(const Tree& reference);

}  // namespace strata::kubernetes
