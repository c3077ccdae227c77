#include "rpc/api/encode.h"

#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/wire.h"
#include "node/proto/rpc.pb.h"

namespace strata::rpc {
namespace {

// Every field of these messages is below 16, so that a tag is one byte.

// Writes into memory that the sizes below have measured.
class Writer {
 public:
  explicit Writer(char* out) : out_(out) {}

  void Int(uint32_t field, uint64_t value) {
    out_ = wire::StoreNonZero(out_, field, value);
  }
  // The start of a message of `size` bytes, which the caller writes next.
  void Message(uint32_t field, size_t size) {
    out_ = wire::StoreLength(out_, field, size);
  }
  void Bytes(uint32_t field, std::string_view value) {
    out_ = wire::StoreBytes(out_, field, value);
  }
  const char* end() const { return out_; }

 private:
  char* out_;
};

// A response inside a transaction has only the revision.
ResponseHeader InnerHeader(Revision revision) {
  return {.cluster_id = {}, .member_id = {}, .revision = revision, .term = {}};
}

size_t SizeOf(const ResponseHeader& header) {
  return wire::NonZeroSize(header.cluster_id.value()) +
         wire::NonZeroSize(header.member_id.value()) +
         wire::NonZeroSize(static_cast<uint64_t>(header.revision.value())) +
         wire::NonZeroSize(header.term.value());
}

void Write(const ResponseHeader& header, Writer* out) {
  using Proto = etcdserverpb::ResponseHeader;
  out->Message(1, SizeOf(header));
  out->Int(Proto::kClusterIdFieldNumber, header.cluster_id.value());
  out->Int(Proto::kMemberIdFieldNumber, header.member_id.value());
  out->Int(Proto::kRevisionFieldNumber,
           static_cast<uint64_t>(header.revision.value()));
  out->Int(Proto::kRaftTermFieldNumber, header.term.value());
}

// Each message below: SizeOf(header, result) and Write(header, result, out).

size_t KeyValuesSize(const RangeResult& result) {
  size_t size = 0;
  for (std::string_view kv : result.kvs) size += wire::BytesSize(kv.size());
  return size;
}

void WriteKeyValues(const RangeResult& result, Writer* out) {
  for (std::string_view kv : result.kvs) {
    out->Bytes(etcdserverpb::RangeResponse::kKvsFieldNumber, kv);
  }
}

size_t SizeOf(const ResponseHeader& header, const RangeResult& result) {
  return wire::BytesSize(SizeOf(header)) + KeyValuesSize(result) +
         wire::NonZeroSize(result.more) +
         wire::NonZeroSize(static_cast<uint64_t>(result.count));
}

void Write(const ResponseHeader& header, const RangeResult& result,
           Writer* out) {
  using Proto = etcdserverpb::RangeResponse;
  Write(header, out);
  WriteKeyValues(result, out);
  out->Int(Proto::kMoreFieldNumber, result.more);
  out->Int(Proto::kCountFieldNumber, static_cast<uint64_t>(result.count));
}

size_t SizeOf(const ResponseHeader& header, const PutResult& result) {
  return wire::BytesSize(SizeOf(header)) + KeyValuesSize(result.prev);
}

void Write(const ResponseHeader& header, const PutResult& result, Writer* out) {
  using Proto = etcdserverpb::PutResponse;
  Write(header, out);
  for (std::string_view kv : result.prev.kvs) {
    out->Bytes(Proto::kPrevKvFieldNumber, kv);
  }
}

size_t SizeOf(const ResponseHeader& header, const DeleteRangeResult& result) {
  return wire::BytesSize(SizeOf(header)) +
         wire::NonZeroSize(static_cast<uint64_t>(result.deleted)) +
         KeyValuesSize(result.prev);
}

void Write(const ResponseHeader& header, const DeleteRangeResult& result,
           Writer* out) {
  using Proto = etcdserverpb::DeleteRangeResponse;
  Write(header, out);
  out->Int(Proto::kDeletedFieldNumber, static_cast<uint64_t>(result.deleted));
  for (std::string_view kv : result.prev.kvs) {
    out->Bytes(Proto::kPrevKvsFieldNumber, kv);
  }
}

size_t SizeOf(const ResponseHeader& header, const TxnResult& result);
void Write(const ResponseHeader& header, const TxnResult& result, Writer* out);

// Calls `visit(field of ResponseOp, header, result)` with the result of one
// operation of a transaction.
template <typename Visit>
auto VisitOp(const OpResult& op, Visit visit) {
  using Proto = etcdserverpb::ResponseOp;
  if (const auto* range = std::get_if<RangeResult>(&op)) {
    return visit(Proto::kResponseRangeFieldNumber, InnerHeader(range->revision),
                 *range);
  }
  if (const auto* put = std::get_if<PutResult>(&op)) {
    return visit(Proto::kResponsePutFieldNumber, InnerHeader(put->revision),
                 *put);
  }
  if (const auto* deleted = std::get_if<DeleteRangeResult>(&op)) {
    return visit(Proto::kResponseDeleteRangeFieldNumber,
                 InnerHeader(deleted->revision), *deleted);
  }
  return visit(Proto::kResponseTxnFieldNumber, ResponseHeader(),
               *std::get<std::unique_ptr<TxnResult>>(op));
}

size_t SizeOf(const OpResult& op) {
  return VisitOp(op, [](int, const ResponseHeader& header, const auto& result) {
    return wire::BytesSize(SizeOf(header, result));
  });
}

size_t SizeOf(const ResponseHeader& header, const TxnResult& result) {
  size_t size =
      wire::BytesSize(SizeOf(header)) + wire::NonZeroSize(result.succeeded);
  for (const OpResult& op : result.responses)
    size += wire::BytesSize(SizeOf(op));
  return size;
}

void Write(const ResponseHeader& header, const TxnResult& result, Writer* out) {
  using Proto = etcdserverpb::TxnResponse;
  Write(header, out);
  out->Int(Proto::kSucceededFieldNumber, result.succeeded);
  for (const OpResult& op : result.responses) {
    out->Message(Proto::kResponsesFieldNumber, SizeOf(op));
    VisitOp(op, [out](int field, const ResponseHeader& inner,
                      const auto& inner_result) {
      out->Message(field, SizeOf(inner, inner_result));
      Write(inner, inner_result, out);
    });
  }
}

template <typename Result>
std::string Encode(ResponseHeader header, const Result& result) {
  header.revision = result.revision;
  std::string message(SizeOf(header, result), '\0');
  Writer out(message.data());
  Write(header, result, &out);
  CHECK(out.end() == message.data() + message.size());
  return message;
}

}  // namespace

std::string EncodeRangeResponse(ResponseHeader header,
                                const RangeResult& result) {
  return Encode(header, result);
}

std::string EncodeRangePiece(const RangeResult& piece,
                             const ResponseHeader* header) {
  using Proto = etcdserverpb::RangeStreamResponse;
  const size_t size =
      header == nullptr ? KeyValuesSize(piece) : SizeOf(*header, piece);
  std::string message(wire::BytesSize(size), '\0');
  Writer out(message.data());
  out.Message(Proto::kRangeResponseFieldNumber, size);
  if (header == nullptr) {
    WriteKeyValues(piece, &out);
  } else {
    Write(*header, piece, &out);
  }
  CHECK(out.end() == message.data() + message.size());
  return message;
}

std::string EncodePutResponse(ResponseHeader header, const PutResult& result) {
  return Encode(header, result);
}

std::string EncodeDeleteRangeResponse(ResponseHeader header,
                                      const DeleteRangeResult& result) {
  return Encode(header, result);
}

std::string EncodeTxnResponse(ResponseHeader header, const TxnResult& result) {
  return Encode(header, result);
}

void AppendHeader(const ResponseHeader& header, std::string* message) {
  const size_t begin = message->size();
  message->resize(begin + wire::BytesSize(SizeOf(header)));
  Writer out(message->data() + begin);
  Write(header, &out);
  CHECK(out.end() == message->data() + message->size());
}

std::string EncodeHeaderResponse(const ResponseHeader& header) {
  std::string message;
  AppendHeader(header, &message);
  return message;
}

}  // namespace strata::rpc
