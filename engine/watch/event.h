#pragma once

#include <mutex>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "engine/read/changes.h"

namespace strata::engine {

class Store;

// A change as watchers get it: an mvccpb.Event, encoded once for all of them.
// Shared; immutable but for the previous value, which is read when the first
// watcher wants it.
//
//   type     1, left out for a put; 1 for a delete
//   kv       2, the KeyValue as stored; of a delete, key and mod_revision
//   prev_kv  3, follows in the encoding: it is kept apart
class WatchEvent {
 public:
  // `live`: the change is fed as it happens, so the store still holds the
  // previous value despite any compaction.
  WatchEvent(const Change& change, bool live);

  Revision revision() const { return id_.main; }
  ChangeId id() const { return id_; }
  bool is_delete() const { return tombstone_; }

  // The Event without prev_kv.
  std::string_view encoded() const { return {encoded_.data(), user_at_}; }
  // The event's KeyValue, and its key.
  std::string_view kv() const { return encoded().substr(kv_at_); }
  std::string_view key() const {
    return {encoded_.data() + key_at_, key_size_};
  }
  // The time and the names of its revision.
  Stamp stamp() const {
    const std::string_view all = encoded_;
    return {micros_, all.substr(user_at_, by_at_ - user_at_),
            all.substr(by_at_)};
  }

  // Reads the previous value, unless that has been done. DataLoss if it is
  // damaged; the event must then not be sent with prev_kv. Any thread.
  Status ReadPrev(const Store& store) const;
  // An encoded KeyValue; empty if the key was created or, as in etcd, if its
  // previous value has been compacted.
  // REQUIRES: ReadPrev
  std::string_view prev_kv() const { return prev_; }

  // Approximate size in memory.
  size_t bytes() const { return sizeof(*this) + encoded_.size(); }

 private:
  Status FindPrev(const Store& store) const;

  const ChangeId id_;
  const bool tombstone_;
  const bool live_;
  uint32_t user_at_ = 0;
  const int64_t micros_;
  std::string encoded_;  // followed by the user and the author
  uint32_t by_at_ = 0;
  uint32_t kv_at_ = 0;
  uint32_t key_at_ = 0;
  uint32_t key_size_ = 0;

  mutable std::once_flag read_prev_;
  mutable std::string prev_;
  mutable Status prev_status_;
};

}  // namespace strata::engine
