#ifndef STRATA_SERVER_TESTING_RANDOM_ENTRIES_H_
#define STRATA_SERVER_TESTING_RANDOM_ENTRIES_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "proto/raft_internal.pb.h"
#include "raft/types.h"

// For tests: entries of every kind that a log can hold, whoever has written
// them.
namespace strata::testing {

// A number below `n`, from a seed or a fuzzer.
using Chance = std::function<uint64_t(uint64_t n)>;

// Makes each field absent, zero, negative, huge or a value that other requests
// also use. Uses reflection, so new fields and kinds of request are covered.
void FillRandomly(const Chance& chance, google::protobuf::Message* message);

// A request, perhaps of several kinds at once or of none, a bare v2 request, or
// a change of members in one of the two forms. It has no index and no term.
raft::Entry RandomEntry(const Chance& chance);

// The kinds of request: all fields of InternalRaftRequest but ID and header.
std::vector<const google::protobuf::FieldDescriptor*> RequestKinds();

}  // namespace strata::testing

#endif  // STRATA_SERVER_TESTING_RANDOM_ENTRIES_H_
