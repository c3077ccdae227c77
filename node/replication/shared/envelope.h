#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "strata/replication.h"

namespace strata::node {

// The header of an entry in a shared log. format.md has the bytes.
struct Envelope {
  enum class Kind : uint8_t {
    kBegin = 1,           // starts an empty store; the payload is its version
    kSeed = 2,            // starts with the snapshot at index 1
    kRequest = 3,         // from here to kExpire the payload is a request
    kGrant = 4,           // a request that grants `lease`
    kRevoke = 5,          // a request that revokes `lease`
    kExpire = 6,          // the same, unless it was renewed after `basis`
    kRenew = 7,           // gives `lease` its full time
    kRestartLeases = 8,   // gives every lease its full time
    kProbe = 9,           // no effect; shows that the log takes entries
    kSnapshotStored = 10  // the snapshot at `basis` is stored
  };

  bool has_request() const {
    return kind >= Kind::kRequest && kind <= Kind::kExpire;
  }
  // Whether the entry leaves everything that a client can read as it is.
  bool is_quiet() const { return kind >= Kind::kRenew; }

  Kind kind = Kind::kRequest;
  // Whether the writer's previous entry was in the same call of Append.
  bool continues = false;
  uint64_t writer = 0;    // random; an instance takes a new one at each start
  uint64_t sequence = 0;  // 1, 2, 3... for each writer
  LeaseId lease = {};
  LogIndex basis = {};
  std::string announcement = {};  // the payload of a kProbe
};

std::string EncodeEnvelope(const Envelope& header, std::string_view payload);

// Returns the header of `entry`, and points `payload` into it. The error names
// the index: DataLoss if the entry is damaged or is not the one at `expected`,
// and Unimplemented if a later version wrote it.
StatusOr<Envelope> DecodeEnvelope(const Replication::Entry& entry,
                                  LogIndex expected, std::string_view* payload);

// "entry 7 of the replication log"
std::string SharedEntryName(LogIndex index);

}  // namespace strata::node
