#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "engine/requests.h"

namespace strata::node {

// A put, a delete, or a batch of them, that has no condition and returns no
// key-value. It is logged and applied from the caller's bytes, without a
// protobuf message. Borrows the request and its author, `by`.
class PlainWrite {
 public:
  struct Result {
    Revision revision = {};
    int64_t deleted = 0;  // of a batch, 1 if it has changed anything
  };

  struct Header {
    uint64_t id = 0;
    int64_t time_micros = 0;  // not 0
    Revision before = {};     // of the store; not 0
  };

  explicit PlainWrite(const PutRequest& put, std::string_view by = {});
  explicit PlainWrite(const DeleteRangeRequest& erase,
                      std::string_view by = {});
  PlainWrite(const TxnRequest& batch, uint64_t max_ops,
             std::string_view by = {});

  // True only for a request that validate.h accepts. Otherwise the request must
  // be validated and proposed as a message, and no other method may be called.
  bool is_plain() const { return is_plain_; }

  // Exactly one is not null.
  const PutRequest* put() const { return put_; }
  const DeleteRangeRequest* erase() const { return erase_; }
  const TxnRequest* batch() const { return batch_; }

  std::span<const std::string_view> batch_keys() const { return batch_keys_; }
  std::string_view by() const { return by_; }
  int64_t puts() const { return puts_; }
  uint64_t quota_cost() const { return quota_cost_; }  // as QuotaCost

  // The InternalRaftRequest, byte for byte as protobuf encodes it. Encode
  // overwrites `out`.
  uint64_t EncodedBytes(const Header& header) const;
  void Encode(const Header& header, std::string* out) const;

 private:
  void Count(const PutRequest& put);
  bool AddToBatch(const Op& op);

  const PutRequest* put_ = nullptr;
  const DeleteRangeRequest* erase_ = nullptr;
  const TxnRequest* batch_ = nullptr;
  std::string_view by_;
  bool is_plain_ = false;
  uint64_t body_bytes_ = 0;  // of the encoded put, delete or transaction
  int64_t puts_ = 0;
  uint64_t quota_cost_ = 0;
  std::vector<std::string_view> batch_keys_;
};

}  // namespace strata::node
