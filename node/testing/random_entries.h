#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "node/proto/raft_internal.pb.h"
#include "raft/types.h"

// For tests: random log entries of every kind, from any writer.
namespace strata::testing {

// A number below `n`, from a seed or a fuzzer.
using Chance = std::function<uint64_t(uint64_t n)>;

// Makes each field absent, zero, negative, huge or a value that other requests
// also use. Uses reflection, so new fields and kinds of request are covered.
void FillRandomly(const Chance& chance, google::protobuf::Message* message);

// Returns a request (possibly of several kinds or of none), a bare v2 request,
// or a membership change in either format. It has no index and no term.
raft::Entry RandomEntry(const Chance& chance);

// The kinds of request: all fields of InternalRaftRequest but ID and header.
std::vector<const google::protobuf::FieldDescriptor*> RequestKinds();

}  // namespace strata::testing
