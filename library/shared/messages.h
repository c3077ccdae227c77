#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "strata/db.h"

// The requests and replies in the mailbox. A message is its fields in order:
// varints, and strings and vectors after their size. A change of them needs a
// new kStateVersion. A new method does not: an older writer refuses it.
namespace strata::embed::shared {

// The comments give the argument and the reply.
enum class Method {
  kWrite,          // whether to sync; WriteReply
  kRenewLease,     // the lease; int64_t
  kGetLease,       // the lease; LeaseStatus
  kListLeases,     // std::vector<LeaseId>
  kGetStats,       // DbStats
  kArchiveStatus,  // ArchiveStatus
  kIsArchived,     // the revision; ArchiveStatus, with WaitArchived's error
  kShrink,         // ShrinkProgress
  kErase,          // EraseResult
  kAwaitExpiry,    // of the keys that `write` reads; std::monostate
  // In these, `write` has the encoded argument, and the reply is
  // std::monostate.
  kKeep,            // a KeepRule
  kRemoveKeepRule,  // a KeepRule
  kPurge,           // a PurgeRequest, but the reply is a PurgeReply
  kAwaitSync,       // of the writes that are withheld; std::monostate
  // The plain calls (plain_calls.h): whether to sync; PlainReply. `write` has
  // plain operations.
  kOne,     // a put or a delete
  kBatch,   // several
  kCommit,  // a transaction's
  kAdd,     // a put of the counter, whose value is the key's name in errors
};

inline bool IsPlain(Method method) { return method >= Method::kOne; }
inline bool IsWrite(Method method) {
  return method == Method::kWrite || IsPlain(method);
}

struct Request {
  Method method = Method::kWrite;
  int64_t argument = 0;
  std::string_view write = {};  // an InternalRaftRequest
  bool etcd_quota = false;      // see NodeDb::GroupedWrite
  std::string_view terms = {};  // of a plain call
};

using WriteReply = std::variant<std::monostate, PutResult, DeleteRangeResult,
                                TxnResult, LeaseId>;

struct PurgeReply {
  EraseResult result;
};

// Each lists the fields of a message, for both encoding and decoding.
void Fields(auto& io, Request& m) {
  // `write` may be large, so nothing is appended after it.
  io(m.method, m.argument, m.etcd_quota, m.terms, m.write);
}
void Fields(auto& /*io*/, std::monostate& /*m*/) {}
void Fields(auto& io, RangeResult& m) {
  io(m.kvs, m.more, m.count, m.revision, m.pin);
}
void Fields(auto& io, PutResult& m) { io(m.revision, m.prev); }
void Fields(auto& io, DeleteRangeResult& m) {
  io(m.revision, m.deleted, m.prev);
}
void Fields(auto& io, TxnResult& m) {
  io(m.revision, m.succeeded, m.responses);
}
void Fields(auto& io, LeaseStatus& m) {
  io(m.id, m.ttl_seconds, m.left, m.keys);
}
void Fields(auto& io, DbStats& m) {
  io(m.revision, m.oldest_revision, m.keys, m.leases, m.file_bytes,
     m.live_bytes, m.unflushed_bytes);
}
void Fields(auto& io, ArchiveStatus& m) {
  io(m.revision, m.lag, m.backlog_bytes, m.gaps, m.error);
}
void Fields(auto& io, ShrinkProgress& m) {
  io(m.done, m.file_bytes, m.live_bytes, m.written_bytes);
}
void Fields(auto& io, KeepRule& m) { io(m.prefix, m.age, m.max_bytes); }
void Fields(auto& io, PurgeRequest& m) {
  io(m.key, m.prefix, m.keys, m.prefixes);
}
void Fields(auto& io, Remnant& m) {
  io(m.kind, m.member, m.description, m.until);
}
void Fields(auto& io, EraseResult& m) {
  io(m.revision, m.keeps_deleted_keys, m.remnants);
}
void Fields(auto& io, PurgeReply& m) {
  PurgeCounts& counts = m.result.purged;
  io(m.result, counts.keys, counts.versions, counts.unmatched, counts.exact);
}

class Encoder {
 public:
  void operator()(const auto&... fields) { (Put(fields), ...); }
  std::string Take() { return std::move(out_); }

 private:
  template <typename T>
  void Put(const T& field) {
    if constexpr (std::is_scalar_v<T>) {
      AppendVarint64(&out_, static_cast<uint64_t>(field));
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      Put(field.size());
      out_.append(field);
    } else {
      Fields(*this, const_cast<T&>(field));
    }
  }
  template <typename Tag>
  void Put(const TaggedInt<Tag, int64_t>& number) {
    Put(number.value());
  }
  template <typename T>
  void Put(const std::vector<T>& items) {
    Put(items.size());
    for (const T& item : items) Put(item);
  }
  template <typename... T>
  void Put(const std::variant<T...>& choice) {
    Put(choice.index());
    std::visit(*this, choice);
  }
  void Put(const Duration& duration) { Put(duration.count()); }
  void Put(const Status& status) {
    (*this)(status.code(), status.reason(), status.message(), status.hint());
  }
  void Put(const std::unique_ptr<TxnResult>& nested) { Put(*nested); }
  void Put(const std::shared_ptr<const void>& /*pin*/) {}

  std::string out_;
};

// A decoded RangeResult shares the message. Other views borrow it from the
// Decoder.
class Decoder {
 public:
  explicit Decoder(std::string message)
      : message_(std::make_shared<std::string>(std::move(message))),
        rest_(*message_) {}
  // All views borrow from `message`.
  static Decoder Borrowing(std::string_view message) { return {message, {}}; }

  void operator()(auto&... fields) { (Get(fields), ...); }
  bool HasMore() const { return !rest_.empty(); }
  Status Finish() const {
    if (ok_ && rest_.empty()) return Status::Ok();
    return InternalError("another process has sent an invalid message");
  }

 private:
  // The deepest nesting of transactions that the decoder accepts. No request is
  // nested more deeply (library/db/txn_shape.h), so no valid reply is. Without
  // a limit, a reply could overflow the stack.
  static constexpr int kDepthMax = 256;

  Decoder(std::string_view message, std::monostate /*borrows*/)
      : rest_(message) {}

  uint64_t Number() {
    uint64_t number = 0;
    ok_ = ok_ && ConsumeVarint64(&rest_, &number);
    return number;
  }
  size_t Size() {
    const uint64_t size = Number();
    ok_ = ok_ && size <= rest_.size();
    return ok_ ? size : 0;
  }

  template <typename T>
  void Get(T& field) {
    if constexpr (std::is_scalar_v<T>) {
      field = static_cast<T>(Number());
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      const size_t size = Size();
      field = rest_.substr(0, size);
      rest_.remove_prefix(size);
    } else {
      Fields(*this, field);
    }
  }
  template <typename Tag>
  void Get(TaggedInt<Tag, int64_t>& number) {
    number = TaggedInt<Tag, int64_t>(static_cast<int64_t>(Number()));
  }
  template <typename T>
  void Get(std::vector<T>& items) {
    // The vector is not sized in advance, so that a corrupt count in the
    // message cannot cause a huge allocation.
    items.clear();
    for (size_t left = Size(); left > 0 && ok_; --left)
      Get(items.emplace_back());
  }
  template <typename... T>
  void Get(std::variant<T...>& choice) {
    uint64_t index = Number();
    ok_ = ok_ && index < sizeof...(T);
    ((index-- == 0 ? Get(choice.template emplace<T>()) : void()), ...);
  }
  void Get(Duration& duration) { duration = Duration(Number()); }
  void Get(Status& status) {
    Code code = Code::kOk;
    Reason reason = Reason::kNone;
    std::string message;
    std::string hint;
    (*this)(code, reason, message, hint);
    if (code == Code::kOk) return;
    status = Status(code, std::move(message), reason).WithHint(std::move(hint));
  }
  void Get(std::unique_ptr<TxnResult>& nested) {
    nested = std::make_unique<TxnResult>();
    ok_ = ok_ && depth_ < kDepthMax;
    ++depth_;
    if (ok_) Get(*nested);
    --depth_;
  }
  void Get(std::shared_ptr<const void>& pin) { pin = message_; }

  const std::shared_ptr<const std::string> message_;
  std::string_view rest_;
  bool ok_ = true;
  int depth_ = 0;  // of nested transactions
};

std::string Encode(const auto&... fields) {
  Encoder encoder;
  encoder(fields...);
  return encoder.Take();
}

// The views in `fields` borrow from `message`.
Status DecodeViews(std::string_view message, auto* fields) {
  Decoder decoder = Decoder::Borrowing(message);
  decoder(*fields);
  return decoder.Finish();
}

// A reply is a status, followed by the result if that is OK.
template <typename Result>
std::string EncodeReply(const StatusOr<Result>& reply) {
  return reply.ok() ? Encode(Status::Ok(), *reply) : Encode(reply.status());
}
template <typename Result>
StatusOr<Result> DecodeReply(std::string reply) {
  // Only a WriteReply has views.
  Decoder decoder = !std::is_same_v<Result, WriteReply>
                        ? Decoder::Borrowing(reply)
                        : Decoder(std::move(reply));
  Status status;
  decoder(status);
  RETURN_IF_ERROR(status);
  Result result = {};
  decoder(result);
  RETURN_IF_ERROR(decoder.Finish());
  return result;
}

}  // namespace strata::embed::shared
