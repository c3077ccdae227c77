#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/wire.h"

namespace strata::node {

// `space` is the result of Node::CheckDiskSpace, which also fails when other
// members' disks are full.
inline bool IsLocalDiskFull(const Status& space) {
  return space.reason() == Reason::kDiskFull;
}

// The fields that a Strata member adds to etcd's StatusResponse; etcd's clients
// skip them. False is not sent, so most responses are exactly etcd's.
struct StatusExtension {
  static constexpr uint32_t kAvoidsLeadershipField = 1001;
  static constexpr uint32_t kAwaitsVoteField = 1002;
  static constexpr uint32_t kDiskFullField = 1003;
  static constexpr uint32_t kWarningField = 1004;
  static constexpr uint32_t kStepField = 1005;
  // Sent only if the request has a field with this number.
  static constexpr uint32_t kVersionField = 9050;

  bool avoids_leadership = false;
  // It is listed as a voter, but gets its vote only when it has caught up.
  bool awaits_vote = false;
  bool disk_full = false;  // its own, whatever the state of the others
  // Not among etcd's errors, as tools take those for bad health.
  std::vector<std::string> warnings = {};
  std::vector<std::string> steps = {};  // LongStep::Report::Text
  std::string version = {};             // of Strata

  // `response` is an encoded StatusResponse.
  void AppendTo(std::string* response) const {
    if (avoids_leadership) {
      wire::AppendUint(response, kAvoidsLeadershipField, 1);
    }
    if (awaits_vote) wire::AppendUint(response, kAwaitsVoteField, 1);
    if (disk_full) wire::AppendUint(response, kDiskFullField, 1);
    for (const std::string& warning : warnings) {
      wire::AppendBytes(response, kWarningField, warning);
    }
    for (const std::string& step : steps) {
      wire::AppendBytes(response, kStepField, step);
    }
    wire::AppendNonEmpty(response, kVersionField, version);
  }

  static StatusExtension Of(std::string_view response) {
    StatusExtension found;
    wire::Reader reader(response);
    for (wire::Field field; reader.Next(&field);) {
      found.avoids_leadership |= field.number == kAvoidsLeadershipField;
      found.awaits_vote |= field.number == kAwaitsVoteField;
      found.disk_full |= field.number == kDiskFullField;
      if (field.number == kWarningField)
        found.warnings.emplace_back(field.bytes);
      if (field.number == kStepField) found.steps.emplace_back(field.bytes);
      if (field.number == kVersionField) found.version = field.bytes;
    }
    return found;
  }
};

}  // namespace strata::node
