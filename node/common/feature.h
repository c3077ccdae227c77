#pragma once

#include <string>

#include "base/status.h"

namespace strata::node {

// What all members of a cluster must have before any of them may use it.
enum class Feature { kDeadlines, kKeptHistory };

// `why` names the member. A Client recognizes the first words.
inline Status Unsupported(Feature feature, const std::string& why) {
  if (feature == Feature::kKeptHistory) {
    return FailedPreconditionError(
               "cannot change kept history: " + why +
               ", which ignores rules and purges; upgrade or replace it")
        .WithReason(Reason::kKeepUnsupported);
  }
  return FailedPreconditionError(
             "cannot store a TTL: " + why +
             ", which drops deadlines; upgrade or replace it, or use a lease")
      .WithReason(Reason::kDeadlinesUnsupported);
}

}  // namespace strata::node
