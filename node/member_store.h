#pragma once

#include <memory>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/cluster/members/member_context.h"
#include "node/directory/data_dir.h"
#include "node/replaceable_store.h"

namespace strata::node {

// The options with which a member opens a store, at startup and after receiving
// a snapshot. `member` outlives the store.
engine::StoreOptions MakeStoreOptions(MemberContext* member);

// The store of a member.
struct MemberStore {
  std::unique_ptr<engine::Store> store;
  // The same store, if the member is one of several or may become one; else
  // null.
  ReplaceableStore* replaceable = nullptr;
};

// Opens the store on the backend of `dir`, which it takes.
StatusOr<MemberStore> OpenMemberStore(MemberContext* member, DataDir* dir);

}  // namespace strata::node
