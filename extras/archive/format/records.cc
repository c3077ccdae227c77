#include "extras/archive/format/records.h"

#include <cstddef>
#include <type_traits>

#include "base/format.h"
#include "base/wire.h"
#include "extras/archive/format/envelope.h"
#include "node/common/layout.h"

namespace strata::archive {
namespace {

constexpr uint64_t kMaxOriginBytes = 4096;

// Relative to the data directory. It is also the name in the envelope.
std::string OriginFile() {
  return JoinPath(node::layout::kMember, node::layout::kArchiveOrigin);
}

// The fields of each record, numbered from 1 in this order. The order is a
// stored format: only append.
auto FieldsOf(Position* r, auto visit) {
  return visit(&r->index, &r->revision, &r->time);
}
auto FieldsOf(Origin* r, auto visit) {
  return visit(&r->timeline, &r->position, &r->new_revision, &r->cluster,
               &r->end);
}
auto FieldsOf(Timeline* r, auto visit) {
  return visit(&r->id, &r->number, &r->created, &r->cluster, &r->parent,
               &r->reason, &r->history, &r->forced);
}
auto FieldsOf(ApplySettings* r, auto visit) {
  return visit(&r->level, &r->min_lease_ttl_seconds,
               &r->persist_lease_checkpoints);
}
// The name is the envelope's.
auto FieldsOf(Manifest* r, auto visit) {
  return visit(&r->term, &r->fingerprint.checksum, &r->settings, &r->bytes,
               &r->parts, &r->stored_bytes, &r->sha256, &r->previous,
               &r->fingerprint.epoch, &r->interval);
}
auto FieldsOf(Head* r, auto visit) { return visit(&r->segment, &r->base); }
auto FieldsOf(Gap* r, auto visit) { return visit(&r->time, &r->reason); }
auto FieldsOf(Verified* r, auto visit) {
  return visit(&r->time, &r->timeline, &r->position, &r->hash);
}
auto FieldsOf(VerifyFailure* r, auto visit) {
  return visit(&r->time, &r->problem, &r->bases);
}

template <typename Record>
std::string EncodeFields(Record record);
template <typename Record>
bool DecodeFields(std::string_view bytes, Record* record);

template <typename Value>
void AppendField(std::string* out, uint32_t number, const Value& value) {
  if constexpr (std::is_integral_v<Value>) {
    wire::AppendUint(out, number, static_cast<uint64_t>(value));
  } else if constexpr (std::is_same_v<Value, std::string>) {
    wire::AppendBytes(out, number, value);
  } else if constexpr (requires { typename Value::rep; }) {
    AppendField(out, number, value.value());
  } else if constexpr (requires { value.has_value(); }) {
    if (value) wire::AppendBytes(out, number, value->ToString());
  } else {
    wire::AppendBytes(out, number, EncodeFields(value));
  }
}

template <typename Value>
bool ReadField(const wire::Field& field, Value* value) {
  if constexpr (std::is_integral_v<Value>) {
    *value = static_cast<Value>(field.varint);
  } else if constexpr (std::is_same_v<Value, std::string>) {
    *value = field.bytes;
  } else if constexpr (requires { typename Value::rep; }) {
    *value = Value(static_cast<typename Value::rep>(field.varint));
  } else if constexpr (requires { value->has_value(); }) {
    *value = Value::value_type::Parse(field.bytes);
    return value->has_value();
  } else {
    return DecodeFields(field.bytes, value);
  }
  return true;
}

template <typename Record>
std::string EncodeFields(Record record) {
  return FieldsOf(&record, [](const auto*... values) {
    std::string out;
    uint32_t number = 0;
    (AppendField(&out, ++number, *values), ...);
    return out;
  });
}

// Skips the fields of later releases.
template <typename Record>
bool DecodeFields(std::string_view bytes, Record* record) {
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    const bool read = FieldsOf(record, [&field](auto*... values) {
      uint32_t number = 0;
      return ((++number != field.number || ReadField(field, values)) && ...);
    });
    if (!read) return false;
  }
  return reader.ok();
}

template <typename Record>
Status DecodeOrExplain(std::string_view bytes, Record* record) {
  if (DecodeFields(bytes, record)) return Status::Ok();
  return DataLossError("is damaged: it is not a valid record");
}

}  // namespace

std::string EncodeRecord(const Origin& record) { return EncodeFields(record); }
std::string EncodeRecord(const Timeline& record) {
  return EncodeFields(record);
}
std::string EncodeRecord(const Manifest& record) {
  return EncodeFields(record);
}
std::string EncodeRecord(const Head& record) { return EncodeFields(record); }
std::string EncodeRecord(const Gap& record) { return EncodeFields(record); }
std::string EncodeRecord(const VerifyFailure& record) {
  return EncodeFields(record);
}
std::string EncodeRecord(const Verified& record) {
  return EncodeFields(record);
}

Status DecodeRecord(std::string_view bytes, Origin* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, Timeline* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, Manifest* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, Head* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, Gap* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, VerifyFailure* record) {
  return DecodeOrExplain(bytes, record);
}
Status DecodeRecord(std::string_view bytes, Verified* record) {
  return DecodeOrExplain(bytes, record);
}

StatusOr<std::optional<Origin>> ReadOrigin(Env* env,
                                           const std::string& data_dir) {
  const std::string path = JoinPath(data_dir, OriginFile());
  if (!env->Exists(path)) return std::optional<Origin>();
  ASSIGN_OR_RETURN(const std::string file,
                   ReadFile(env, path, kMaxOriginBytes));
  const StatusOr<std::string> content = Unseal(OriginFile(), file, Keys());
  Origin origin;
  const Status read =
      content.ok() ? DecodeRecord(*content, &origin) : content.status();
  if (!read.ok())
    return read.WithMessage(Format("{} {}", path, read.message()));
  return std::optional<Origin>(origin);
}

Status WriteOrigin(Env* env, const std::string& data_dir,
                   const Origin& origin) {
  return WriteFileAtomically(
      env, JoinPath(data_dir, OriginFile()),
      Seal(OriginFile(), EncodeRecord(origin), /*key=*/nullptr, Nonce()));
}

}  // namespace strata::archive
