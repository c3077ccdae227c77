#pragma once

#include <string>

#include "base/format.h"
#include "base/status.h"

namespace strata::node {

// What all members of a cluster must have before any of them may use it.
enum class Feature { kDeadlines, kKeptHistory };

// `why` names the member. A Client recognizes the first words.
inline Status Unsupported(Feature feature, const std::string& why) {
  if (feature == Feature::kKeptHistory) {
    return FailedPreconditionError(
               Format("cannot change kept history: {}, which ignores rules and "
                      "purges; upgrade or replace it",
                      why))
        .WithReason(Reason::kKeepUnsupported);
  }
  return FailedPreconditionError(
             Format("cannot store a TTL: {}, which drops deadlines; upgrade or "
                    "replace it, or use a lease",
                    why))
      .WithReason(Reason::kDeadlinesUnsupported);
}

}  // namespace strata::node
