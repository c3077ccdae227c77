#pragma once

#include <cstdint>

#include "base/cli/flags.h"
#include "node/directory/restore.h"

// The flags of `snapshot restore`, which stratautl and stratactl both have.
namespace strata::utl {

// The member that etcdutl restores if it gets no flags.
inline node::RestoreOptions DefaultMember() {
  return {.initial_cluster = "default=http://localhost:2380",
          .initial_advertise_peer_urls = {"http://localhost:2380"}};
}

struct RestoreArguments {
  node::RestoreOptions restore = DefaultMember();
  uint64_t initial_mmap_bytes = 0;  // unused
};

void AddRestoreFlags(RestoreArguments* options, line::Flags* flags);
// Adds only the flags that decide the revision. By default it moves ahead.
void AddRevisionFlags(node::RestoreOptions* restore, line::Flags* flags);
// InvalidArgument if those flags contradict each other.
Status CheckRevisionFlags(const node::RestoreOptions& restore);
// Adds only the flags that describe the new member and its cluster.
void AddNewMemberFlags(node::RestoreOptions* restore, line::Flags* flags);

}  // namespace strata::utl
