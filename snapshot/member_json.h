#pragma once

#include "base/status.h"
#include "snapshot/go_json.h"
#include "snapshot/snap_file.h"

namespace strata::snapshot {

// The two parts of a member in the v2 store: its raft attributes (peer URLs,
// learner), and the attributes that it publishes (name, client URLs).
void AddRaftAttributes(const MemberRecord& member, OrderedJson* json);
void AddAttributes(const MemberRecord& member, OrderedJson* json);

// Reads the ID and any attributes of either kind from `json`. Ignores unknown
// fields, as Go does.
Status ReadMemberFields(const OrderedJson& json, MemberRecord* member);

}  // namespace strata::snapshot
