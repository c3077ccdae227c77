#ifndef STRATA_INCLUDE_STRATA_RECORD_H_
#define STRATA_INCLUDE_STRATA_RECORD_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "strata/requests.h"
#include "strata/status.h"
#include "strata/types.h"

namespace strata {

// A KeyValue that owns its bytes. Cheap to copy.
class Record {
 public:
  // `kv` points into `bytes`.
  Record(KeyValue kv, std::shared_ptr<const void> bytes)
      : kv_(kv), bytes_(std::move(bytes)) {}
  // Copies the key and the value.
  static Record Copy(const KeyValue& kv);

  // The key and the value are valid while this Record, or a copy of it, exists.
  const KeyValue& operator*() const { return kv_; }
  const KeyValue* operator->() const { return &kv_; }

 private:
  KeyValue kv_;
  std::shared_ptr<const void> bytes_;
};

// The result of GetMany: for each key, in the same order, its record or
// nullopt. A record may keep the memory of up to 255 others; Record::Copy does
// not.
using FoundRecords = std::vector<std::optional<Record>>;

// A record, and when its key expires (PutRequest::ttl).
struct RecordWithDeadline {
  Record record;
  std::optional<Timestamp> deadline;  // unset: the put had no TTL
};

// Copies the KeyValues of a result, so that each can be kept by itself. Returns
// DataLoss if one is invalid.
StatusOr<std::vector<Record>> Decode(const RangeResult& result);

// One put or delete, from a watch, Db::Changes or Db::History. Owns its bytes.
struct WatchedChange {
  bool is_delete = false;
  Record kv;  // a delete has only the key, and its revision as mod_revision
  // The previous KeyValue, if prev_kv was requested. Unset for a put that
  // creates the key, and in a watch if the previous value has been compacted.
  std::optional<Record> prev;
  // When the revision was requested, in whole microseconds, by the clock of the
  // member that received the request. Unset if etcd or Strata 1.0 wrote or sent
  // it, or if a release before 1.2 has compacted its revision.
  std::optional<Timestamp> time = std::nullopt;
  // Who was logged in, or else the name in a verified client certificate. Empty
  // without a `time`, and for an expiry.
  std::string user = {};
  // The deadline of a put, or of the record that a delete has removed. Set by
  // History and Changes, not by a watch or a server before Strata 1.2.
  std::optional<Timestamp> deadline = std::nullopt;
  // The author that the writer has claimed with Db::By. Nothing verifies it.
  std::string by = {};
  // Its place among all changes of its revision, from 1. Only Changes sets it,
  // and not from etcd or a server before Strata 1.3.
  uint32_t sequence = 0;
  // No change of its revision came after it. With `sequence`, this shows that
  // no rule or purge has left out a part. Only Changes with `prev_kv` sets it,
  // for a revision that Strata 1.3 or later has compacted.
  bool ends_revision = false;

  // Whether it is a delete of a key whose deadline had passed.
  bool expired() const {
    return is_delete && user.empty() && by.empty() && deadline && time &&
           *deadline <= *time;
  }
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_RECORD_H_
