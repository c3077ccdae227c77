#ifndef STRATA_INCLUDE_STRATA_WRITE_BATCH_H_
#define STRATA_INCLUDE_STRATA_WRITE_BATCH_H_

#include <concepts>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "strata/types.h"

namespace strata {

struct IteratorOptions;  // strata/iterator.h
namespace api {
struct BatchOps;
}

struct WriteOptions {
  // Overrides DbOptions::durability for this write. True: the write is on disk
  // when the call returns. False: the call does not wait for the disk. A Client
  // ignores it, because the servers decide.
  std::optional<bool> sync = std::nullopt;
};

struct WriteResult {
  Revision revision{};  // of the store after the write
  // It has changed nothing, such as by deleting a missing key. `revision` is
  // then an earlier writer's.
  bool unchanged = false;
};

// Puts and deletes that Db::Write applies atomically, in one revision:
//
//   strata::WriteBatch batch;
//   batch.Delete("queue/17").Put("done/17", "ok");
//   auto written = db->Write(batch);
//
// If several operations affect a key, only the last one takes effect. A batch
// copies its arguments into one buffer, with a few bytes of overhead for each
// operation. A value type; const methods are thread-safe.
class WriteBatch {
 public:
  enum class Kind { kPut = 1, kDelete = 2, kDeleteRange = 3 };
  struct Operation {
    Kind kind = Kind::kPut;
    std::string_view key = {};
    std::string_view value = {};  // of a kPut
    std::string_view end = {};    // of a kDeleteRange, as in KeyRange
    LeaseId lease{};              // of a kPut
    std::optional<Duration> ttl = std::nullopt;  // of a kPut
  };

  WriteBatch() = default;
  WriteBatch(const WriteBatch&) = default;
  WriteBatch& operator=(const WriteBatch&) = default;
  // These leave `other` empty.
  WriteBatch(WriteBatch&& other) noexcept;
  WriteBatch& operator=(WriteBatch&& other) noexcept;

  WriteBatch& Put(std::string_view key, std::string_view value,
                  LeaseId lease = {});
  // See PutRequest::ttl. A template, so that `{}` still means no lease.
  template <std::convertible_to<Duration> Ttl>
  WriteBatch& Put(std::string_view key, std::string_view value, Ttl ttl,
                  LeaseId lease = {}) {
    Add({.key = key, .value = value, .lease = lease, .ttl = Duration(ttl)});
    return *this;
  }
  WriteBatch& Delete(std::string_view key);
  // Deletes [begin, end). As in KeyRange, an empty `end` selects only `begin`,
  // and "\0" selects all keys from `begin` on.
  WriteBatch& DeleteRange(std::string_view begin, std::string_view end);
  // Deletes the keys that start with `prefix`; all keys if it is empty.
  WriteBatch& DeletePrefix(std::string_view prefix);
  // See Db::DeleteWithin.
  WriteBatch& DeleteWithin(const IteratorOptions& bounds);
  // Removes all operations, and keeps the buffer for reuse.
  void Clear();

  size_t size() const { return size_; }  // the number of operations
  bool empty() const { return size_ == 0; }
  size_t bytes() const { return buffer_.size(); }

  // Visits the operations in order. Their bytes are valid until the batch is
  // modified, which `visit` must not do.
  void ForEach(const std::function<void(const Operation&)>& visit) const;

  // Returns a batch with the same effect in which no two operations affect the
  // same key: overwritten operations are dropped, and a deleted range is split
  // around the keys that later operations write.
  WriteBatch WithoutOverlaps() const;

 private:
  friend struct api::BatchOps;
  void Add(const Operation& operation);

  std::string buffer_;
  size_t size_ = 0;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_WRITE_BATCH_H_
