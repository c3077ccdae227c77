#include "cmd/ctl/undo/fingerprint.h"

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "base/wire.h"
#include "library/db/undo/key_rules.h"
#include "node/proto/rpc.pb.h"

namespace strata::ctl::undo {
namespace {

constexpr int64_t kHistorySampleKeys = 256;
constexpr int64_t kFingerprintKeys = 128;

enum FingerprintField : uint32_t {
  kPrefixField = 1,
  kFirstKeysField = 2,  // a RangeResponse
};

// A purge changes kept history, which would then seem to be another cluster's.
// Db::Range does not read that.
StatusOr<etcdserverpb::RangeResponse> FirstKeys(const Db& cluster,
                                                int64_t revision,
                                                const std::string& prefix) {
  ASSIGN_OR_RETURN(const RangeResult read,
                   cluster.Range({.range = KeyBounds::OfPrefix(prefix).range(),
                                  .limit = kFingerprintKeys,
                                  .revision = Revision(revision),
                                  .keys_only = true}));
  etcdserverpb::RangeResponse keys;
  keys.set_more(read.more);
  for (const KeyValue& kv : read) {
    mvccpb::KeyValue* const key = keys.add_kvs();
    key->set_key(std::string(kv.key));
    key->set_create_revision(kv.create_revision.value());
    key->set_mod_revision(kv.mod_revision.value());
  }
  return keys;
}

// The user may not read the keys, or they are too long for one response.
bool IsUnreadable(const Status& status) {
  return status.code() == Code::kPermissionDenied ||
         status.code() == Code::kResourceExhausted;
}

Status HistoriesDiffer(const mvccpb::KeyValue& kv, int64_t revision) {
  return FailedPreconditionError(Format("at revision {} they differ in key {}",
                                        revision, QuotedShort(kv.key(), 256)));
}

// A key in `live` that was created by `revision` must be in `saved`, if that
// reaches so far. Returns whether there is such a key.
StatusOr<bool> MatchOldKeys(const etcdserverpb::RangeResponse& saved,
                            const etcdserverpb::RangeResponse& live,
                            int64_t revision) {
  bool matched = false;
  for (const mvccpb::KeyValue& kv : live.kvs()) {
    if (kv.create_revision() > revision) continue;
    const auto old = std::ranges::find_if(
        saved.kvs(), [&](const auto& one) { return one.key() >= kv.key(); });
    if (old == saved.kvs().end() && saved.more()) break;
    if (old == saved.kvs().end() || old->key() != kv.key() ||
        old->create_revision() != kv.create_revision() ||
        (kv.mod_revision() <= revision &&
         old->mod_revision() != kv.mod_revision())) {
      return HistoriesDiffer(kv, revision);
    }
    matched = true;
  }
  return matched;
}

}  // namespace

StatusOr<std::string> TakeFingerprint(const Db& cluster, int64_t revision,
                                      const std::string& any_key) {
  std::string bytes;
  for (const std::string& prefix : {std::string(), any_key}) {
    StatusOr<etcdserverpb::RangeResponse> keys =
        FirstKeys(cluster, revision, prefix);
    if (IsUnreadable(keys.status())) continue;
    RETURN_IF_ERROR(keys.status());
    wire::AppendBytes(&bytes, kPrefixField, prefix);
    wire::AppendBytes(&bytes, kFirstKeysField, keys->SerializeAsString());
    break;
  }
  return bytes;
}

StatusOr<bool> MatchFingerprint(const std::string& fingerprint,
                                const Db& cluster, int64_t revision) {
  if (fingerprint.empty()) return false;
  std::string prefix;
  etcdserverpb::RangeResponse saved;
  wire::Reader reader(fingerprint);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kPrefixField) prefix = field.bytes;
    if (field.number == kFirstKeysField &&
        !saved.ParseFromString(std::string(field.bytes))) {
      return false;
    }
  }
  StatusOr<etcdserverpb::RangeResponse> live =
      FirstKeys(cluster, revision, prefix);
  const bool compacted = live.status().reason() == Reason::kCompacted;
  if (compacted) live = FirstKeys(cluster, /*revision=*/0, prefix);
  if (IsUnreadable(live.status())) return false;
  RETURN_IF_ERROR(live.status());
  ASSIGN_OR_RETURN(const bool matched, MatchOldKeys(saved, *live, revision));
  if (!compacted)
    RETURN_IF_ERROR(MatchOldKeys(*live, saved, revision).status());
  return matched;
}

Status CheckSameHistory(const KeyValue* archived, const KeyValue* live,
                        Revision revision) {
  if (live == nullptr || live->create_revision > revision) return Status::Ok();
  if (IsSameLife(archived, live) &&
      (live->mod_revision > revision ||
       (archived->mod_revision == live->mod_revision &&
        archived->value == live->value))) {
    return Status::Ok();
  }
  return FailedPreconditionError(
             Format("the archive is not of this cluster's lineage: at revision "
                    "{} they differ in key {}",
                    revision, QuotedShort(live->key, 256)))
      .WithReason(Reason::kForeignHistory);
}

StatusOr<bool> CheckSampleOfHistory(State archived, State live) {
  Iterator keys = live.db->NewIterator({.revision = live.revision});
  int64_t left = kHistorySampleKeys;
  bool matched = false;
  for (const KeyValue& kv : keys) {
    if (left-- == 0) break;
    const auto past = archived.db->Get(kv.key, archived.revision);
    if (past.status().reason() == Reason::kCompacted) continue;
    RETURN_IF_ERROR(past.status());
    RETURN_IF_ERROR(
        CheckSameHistory(strata::undo::OrNull(*past), &kv, archived.revision));
    matched |= IsSameLife(strata::undo::OrNull(*past), &kv);
  }
  if (keys.status().code() != Code::kPermissionDenied)
    RETURN_IF_ERROR(keys.status());
  return matched;
}

}  // namespace strata::ctl::undo
