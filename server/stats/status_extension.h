#ifndef STRATA_SERVER_STATS_STATUS_EXTENSION_H_
#define STRATA_SERVER_STATS_STATUS_EXTENSION_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/wire.h"

namespace strata::server {

// What a Strata member adds to etcd's StatusResponse, in fields that etcd's
// clients skip. False is not sent, so most responses are exactly etcd's.
struct StatusExtension {
  static constexpr uint32_t kAvoidsLeadershipField = 1001;
  static constexpr uint32_t kAwaitsVoteField = 1002;

  bool avoids_leadership = false;
  // It is listed as a voter, but gets its vote only when it has caught up.
  bool awaits_vote = false;

  // `response` is an encoded StatusResponse.
  void AppendTo(std::string* response) const {
    if (avoids_leadership) {
      wire::AppendUint(response, kAvoidsLeadershipField, 1);
    }
    if (awaits_vote) wire::AppendUint(response, kAwaitsVoteField, 1);
  }

  static StatusExtension Of(std::string_view response) {
    StatusExtension found;
    wire::Reader reader(response);
    for (wire::Field field; reader.Next(&field);) {
      found.avoids_leadership |= field.number == kAvoidsLeadershipField;
      found.awaits_vote |= field.number == kAwaitsVoteField;
    }
    return found;
  }
};

}  // namespace strata::server

#endif  // STRATA_SERVER_STATS_STATUS_EXTENSION_H_
