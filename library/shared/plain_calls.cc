#include "library/shared/plain_calls.h"

#include <variant>

#include "base/wire.h"
#include "engine/store/plain_ops.h"
#include "engine/store/txn_writes.h"
#include "library/db/txn/counter.h"

namespace strata::embed::shared {
namespace {

// A larger write takes longer than a sleep.
constexpr size_t kSmallBytesMax = 4 << 10;
// A larger reply would need a file.
constexpr size_t kPreviewBytesMax = sizeof(Mailbox::Memory::replies[0]) - 64;

std::string_view BytesOfField(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) return field.bytes;
  }
  return {};
}

PlainReply WrittenReply(Revision revision, int64_t number) {
  return {PlainReply::Outcome::kWritten, revision, number};
}

StatusOr<PlainReply> SumReply(Revision revision, std::string_view value) {
  ASSIGN_OR_RETURN(const int64_t sum, api::AddToCounter({}, value, 0));
  return WrittenReply(revision, sum);
}

}  // namespace

uint8_t TraitsOf(const Request& request) {
  if (!IsPlain(request.method)) return 0;
  uint8_t traits = Mailbox::kPlain;
  if (request.method == Method::kAdd) traits |= Mailbox::kAdds;
  if (request.write.size() + request.terms.size() > kSmallBytesMax)
    return traits;
  traits |= Mailbox::kSmall;
  if (request.argument == 0) traits |= Mailbox::kQuick;
  return traits;
}

StatusOr<NodeDb::GroupedCommit> PlainCall::Decode(CallId call) {
  Request request;
  RETURN_IF_ERROR(DecodeViews(message, &request));
  RETURN_IF_ERROR(DecodeViews(request.terms, &terms));
  NodeDb::GroupedCommit one = {
      .call = call,
      .by = terms.by,
      .sync = request.argument != 0,
      .etcd_quota = request.etcd_quota,
      .may_propose = request.method == Method::kCommit,
      .wants_preview = terms.wants_preview && request.argument != 0,
      .commit = {
          .reads = {terms.revision, terms.keys, terms.ranges, terms.compares},
          .required = terms.required,
          .ops = request.write,
          .previewed_by = terms.previewed_by}};
  engine::PlainOp op;
  if (request.method == Method::kBatch || request.method == Method::kCommit) {
    one.write = node::PlainWrite::Batch(request.write, terms.by);
  } else if (!engine::ConsumeOp(&request.write, &op)) {
    return InternalError("the write is empty");
  } else if (request.method == Method::kAdd) {
    one.addition = {op.key, op.value, terms.delta, op.ttl};
  } else if (op.deletes) {
    one.write.emplace(DeleteRangeRequest{.range = op.range()}, terms.by);
  } else {
    one.write.emplace(op.put(), terms.by);
  }
  return one;
}

StatusOr<PlainReply> PlainReplyTo(
    std::string_view entry, const StatusOr<node::PlainWrite::Result>& result,
    bool adds) {
  if (!result.ok()) return result.status();
  if (!adds) return WrittenReply(result->revision, result->deleted);
  const std::string_view put =
      BytesOfField(entry, etcdserverpb::InternalRaftRequest::kPutFieldNumber);
  return SumReply(result->revision,
                  BytesOfField(put, engine::plain::kValueField));
}

StatusOr<PlainReply> PlainReplyTo(
    const etcdserverpb::InternalRaftRequest& request,
    const StatusOr<node::ApplyResult>& result, bool adds) {
  if (!result.ok()) return result.status();
  if (const auto* const put = std::get_if<PutResult>(&*result)) {
    if (adds) return SumReply(put->revision, request.put().value());
    return WrittenReply(put->revision, 0);
  }
  if (const auto* const erased = std::get_if<DeleteRangeResult>(&*result))
    return WrittenReply(erased->revision, erased->deleted);
  if (const auto* const txn = std::get_if<TxnResult>(&*result))
    return WrittenReply(txn->revision, engine::HasChanged(*txn) ? 1 : 0);
  return InternalError("the result has the wrong type");
}

StatusOr<PlainReply> PlainReplyTo(const NodeDb::GroupedCommit& unlogged,
                                  Revision compacted) {
  if (!unlogged.outcome.has_value()) return PlainReply();
  ASSIGN_OR_RETURN(const std::optional<WriteResult> written, *unlogged.outcome);
  if (!written.has_value())
    return PlainReply{PlainReply::Outcome::kConflict, compacted};
  return WrittenReply(written->revision, written->unchanged ? 0 : 1);
}

std::optional<PlainReply> PreviewReplyTo(const NodeDb::GroupedCommit& conflict,
                                         const NodeDb& db, uint64_t writer) {
  const auto keys = conflict.commit.reads.keys;
  std::string records = Encode(keys.size());
  for (const engine::ReadSet::Key& read : keys) {
    StatusOr<engine::KeyCopy> now = db.ReadWritten(read.key);
    if (!now.ok() || now->kv.value.size() > kPreviewBytesMax)
      return std::nullopt;
    now->kv.key = read.key;
    records += Encode(now->kv);
    if (records.size() > kPreviewBytesMax) return std::nullopt;
  }
  return PlainReply{PlainReply::Outcome::kPreview, db.written_revision(),
                    static_cast<int64_t>(writer), std::move(records)};
}

StatusOr<api::LocalStore::Preview> PreviewOf(const PlainReply& reply) {
  std::vector<KeyValue> records;
  RETURN_IF_ERROR(DecodeViews(reply.records, &records));
  api::LocalStore::Preview preview = {static_cast<uint64_t>(reply.number),
                                      reply.revision};
  for (const KeyValue& kv : records)
    preview.records.push_back(Record::Copy(kv));
  return preview;
}

}  // namespace strata::embed::shared
