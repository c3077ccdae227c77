#pragma once

#include <string>

#include "base/status.h"
#include "snapshot/go_json.h"
#include "snapshot/snap_file.h"

namespace strata::snapshot {

// The v2 store has a member in two parts. This is the one with its peer URLs
// and its role; EncodeAttributesJson makes the other.
std::string EncodeRaftAttributesJson(const MemberRecord& member);

// Reads the ID and any attributes of either kind from `json`. Ignores unknown
// fields, as Go does.
Status ReadMemberFields(const OrderedJson& json, MemberRecord* member);

}  // namespace strata::snapshot
