#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/store/read_set.h"
#include "library/embedded/node_db.h"
#include "library/shared/mailbox.h"
#include "library/shared/messages.h"
#include "node/state/apply_result.h"
#include "node/state/plain_write.h"

// The calls whose writes travel, and are logged, as the bytes of
// engine/store/plain_ops.h.
namespace strata::embed::shared {

// Request::terms
struct PlainTerms {
  std::string_view by = {};
  int64_t delta = 0;  // for kAdd
  // The rest is for kCommit, as in LocalStore::Commit.
  Revision revision = {};
  std::vector<engine::ReadSet::Key> keys = {};
  std::vector<KeyRange> ranges = {};
  std::vector<Compare> compares = {};
  std::vector<Compare> required = {};
  uint64_t previewed_by = 0;
  bool wants_preview = false;
};

struct PlainReply {
  enum class Outcome {
    kWritten,
    kConflict,  // `revision` is that of the writer's last compaction
    kPreview,   // a conflict, with a LocalStore::Preview by the writer `number`
    kDeclined,  // without an effect; the caller needs another kind of call
  };

  Outcome outcome = Outcome::kDeclined;
  Revision revision = {};
  int64_t number = 0;        // PlainWrite::Result::deleted; for kAdd, the sum
  std::string records = {};  // of a preview: an encoded std::vector<KeyValue>
};

void Fields(auto& io, KeyRange& m) { io(m.key, m.end); }
void Fields(auto& io, engine::ReadSet::Key& m) { io(m.key, m.mod_revision); }
void Fields(auto& io, Compare& m) {
  io(m.range, m.result, m.target, m.number, m.value);
}
void Fields(auto& io, PlainTerms& m) {
  io(m.by, m.delta, m.revision, m.keys, m.ranges, m.compares, m.required,
     m.previewed_by, m.wants_preview);
}
void Fields(auto& io, PlainReply& m) {
  io(m.outcome, m.revision, m.number, m.records);
}
void Fields(auto& io, KeyValue& m) {
  io(m.key, m.create_revision, m.mod_revision, m.version, m.value, m.lease);
}

// The Mailbox::Trait bits of a request.
uint8_t TraitsOf(const Request& request);

// A plain call that the writer has taken.
struct PlainCall {
  // The result borrows from this object, which must not move afterwards.
  StatusOr<NodeDb::GroupedCommit> Decode(CallId call);

  std::string message = {};
  PlainTerms terms = {};
};

// The reply to a plain call that is in the log. It depends only on the entry
// and its result, so a replay gives the same one. `adds`: it is a kAdd.
StatusOr<PlainReply> PlainReplyTo(
    std::string_view entry, const StatusOr<node::PlainWrite::Result>& result,
    bool adds);
StatusOr<PlainReply> PlainReplyTo(
    const etcdserverpb::InternalRaftRequest& request,
    const StatusOr<node::ApplyResult>& result, bool adds);
// The reply to one that is not.
StatusOr<PlainReply> PlainReplyTo(const NodeDb::GroupedCommit& unlogged,
                                  Revision compacted);

// Nullopt if the records are too large, or cannot be read.
// REQUIRES: called inside NodeDb::CommitGroup
std::optional<PlainReply> PreviewReplyTo(const NodeDb::GroupedCommit& conflict,
                                         const NodeDb& db, uint64_t writer);
// REQUIRES: `reply` is a kPreview
StatusOr<api::LocalStore::Preview> PreviewOf(const PlainReply& reply);

}  // namespace strata::embed::shared
