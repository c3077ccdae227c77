#include "rpc/api/diff_call.h"

#include <cstddef>
#include <cstdint>

#include "base/wire.h"

namespace strata::rpc {
namespace {

Revision RevisionOfField(const wire::Field& field) {
  return Revision(static_cast<int64_t>(field.varint));
}

size_t DiffRowSize(const DiffReply::Row& row) {
  return wire::NonEmptySize(row.before) + wire::NonEmptySize(row.after);
}

bool DecodeDiffRow(std::string_view bytes, DiffReply::Row* row) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) row->before = field.bytes;
    if (field.number == 2) row->after = field.bytes;
  }
  return reader.ok() && DiffRowSize(*row) > 0;
}

}  // namespace

std::string DiffCall::Encode() const {
  std::string bytes;
  wire::AppendNonEmpty(&bytes, 1, key);
  wire::AppendNonEmpty(&bytes, 2, range_end);
  wire::AppendNonZero(&bytes, 3, from.value());
  wire::AppendNonZero(&bytes, 4, to.value());
  wire::AppendNonZero(&bytes, 5, rewritten ? 1 : 0);
  wire::AppendNonZero(&bytes, 6, serializable ? 1 : 0);
  return bytes;
}

StatusOr<DiffCall> DiffCall::Decode(std::string_view bytes) {
  DiffCall call;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) call.key = field.bytes;
    if (field.number == 2) call.range_end = field.bytes;
    if (field.number == 3) call.from = RevisionOfField(field);
    if (field.number == 4) call.to = RevisionOfField(field);
    if (field.number == 5) call.rewritten = field.varint != 0;
    if (field.number == 6) call.serializable = field.varint != 0;
  }
  if (reader.ok()) return call;
  return InvalidArgumentError("cannot decode the request of Diff");
}

std::string DiffReply::Encode() const {
  size_t size = 3 * wire::kMaxHeadBytes + resume.size();
  for (const Row& row : rows) size += wire::BytesSize(DiffRowSize(row));
  std::string bytes;
  bytes.reserve(size);
  wire::AppendNonZero(&bytes, 1, to.value());
  for (const Row& row : rows) {
    wire::AppendLength(&bytes, 2, DiffRowSize(row));
    wire::AppendNonEmpty(&bytes, 1, row.before);
    wire::AppendNonEmpty(&bytes, 2, row.after);
  }
  wire::AppendNonEmpty(&bytes, 3, resume);
  return bytes;
}

StatusOr<DiffReply> DiffReply::Decode(std::string_view bytes) {
  DiffReply reply;
  bool valid = true;
  wire::Reader reader(bytes);
  for (wire::Field field; valid && reader.Next(&field);) {
    if (field.number == 1) reply.to = RevisionOfField(field);
    if (field.number == 2) {
      valid = DecodeDiffRow(field.bytes, &reply.rows.emplace_back());
    }
    if (field.number == 3) reply.resume = field.bytes;
  }
  if (valid && reader.ok() && reply.to > Revision()) return reply;
  return InternalError("cannot decode the response of Diff");
}

}  // namespace strata::rpc
