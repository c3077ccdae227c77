#include "rpc/api/erase_call.h"

#include <algorithm>

#include "base/wire.h"

namespace strata::rpc {
namespace {

std::string EncodeEraseResult(const EraseResult& result) {
  std::string bytes;
  wire::AppendInt(&bytes, 1, result.revision.value());
  wire::AppendUint(&bytes, 2, result.keeps_deleted_keys ? 1 : 0);
  for (const Remnant& remnant : result.remnants) {
    std::string fields;
    wire::AppendUint(&fields, 1, static_cast<uint64_t>(remnant.kind));
    wire::AppendBytes(&fields, 2, remnant.description);
    wire::AppendInt(&fields, 3, remnant.until);
    wire::AppendBytes(&bytes, 3, fields);
  }
  return bytes;
}

// A kind of a later release becomes kFiles.
bool DecodeRemnant(std::string_view bytes, Remnant* remnant) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) {
      remnant->kind =
          field.varint <= static_cast<uint64_t>(Remnant::Kind::kKept)
              ? static_cast<Remnant::Kind>(field.varint)
              : Remnant::Kind::kFiles;
    }
    if (field.number == 2) remnant->description = field.bytes;
    if (field.number == 3) remnant->until = static_cast<int64_t>(field.varint);
  }
  return reader.ok();
}

bool DecodeEraseResult(std::string_view bytes, EraseResult* result) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == 1) {
      result->revision = Revision(static_cast<int64_t>(field.varint));
    }
    if (field.number == 2) result->keeps_deleted_keys = field.varint != 0;
    if (field.number == 3 &&
        !DecodeRemnant(field.bytes, &result->remnants.emplace_back())) {
      return false;
    }
  }
  return reader.ok();
}

}  // namespace

std::string EraseCall::Encode() const {
  std::string bytes;
  wire::AppendUint(&bytes, 1, member.value());
  wire::AppendUint(&bytes, 2, ticket);
  wire::AppendUint(&bytes, 3, static_cast<uint64_t>(progress.step));
  wire::AppendUint(&bytes, 4, progress.written_bytes);
  wire::AppendUint(&bytes, 5, progress.blocked ? 1 : 0);
  if (result) wire::AppendBytes(&bytes, 6, EncodeEraseResult(*result));
  return bytes;
}

StatusOr<EraseCall> EraseCall::Decode(std::string_view bytes) {
  EraseCall call;
  bool valid = true;
  wire::Reader reader(bytes);
  for (wire::Field field; valid && reader.Next(&field);) {
    if (field.number == 1) call.member = MemberId(field.varint);
    if (field.number == 2) call.ticket = field.varint;
    if (field.number == 3) {
      call.progress.step = static_cast<EraseStep>(
          std::min(field.varint, static_cast<uint64_t>(EraseStep::kLog)));
    }
    if (field.number == 4) call.progress.written_bytes = field.varint;
    if (field.number == 5) call.progress.blocked = field.varint != 0;
    if (field.number == 6) {
      valid = DecodeEraseResult(field.bytes, &call.result.emplace());
    }
  }
  if (valid && reader.ok()) return call;
  return InvalidArgumentError("cannot decode the message of Erase");
}

}  // namespace strata::rpc
