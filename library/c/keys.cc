// The exported functions for single keys, operations and batches.
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/mutex.h"
#include "library/c/requests.h"
#include "library/c/results.h"
#include "library/c/store.h"
#include "library/c/times.h"
#include "strata/c_many.h"
#include "strata/c_undo.h"

namespace strata::c {
namespace {

struct Batch : Object {
  using Handle = strata_batch;
  static constexpr std::string_view kType = "strata_batch";

  Mutex mutex;
  WriteBatch operations GUARDED_BY(mutex);
  // Memory ran out while an operation was added, so part of it may be there.
  bool incomplete GUARDED_BY(mutex) = false;
};

// Runs `body` on the operations of a complete batch.
template <typename Body>
Status WithBatch(const strata_batch* handle, const Body& body) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Batch> batch, Find<Batch>(handle));
  const MutexLock lock(&batch->mutex);
  if (batch->incomplete) {
    return FailedPreconditionError(
        "an earlier call on the batch ran out of memory; clear the batch");
  }
  batch->incomplete = true;  // remains set if `body` throws
  Status status = body(batch->operations);
  batch->incomplete = false;
  return status;
}

// Runs an operation, and publishes its result unless `result` is null.
struct Executor {
  Status operator()(const RangeRequest& range) const {
    return Return(db->Range(range));
  }
  Status operator()(const PutRequest& put) const {
    return Return(db->Put(put));
  }
  Status operator()(const DeleteRangeRequest& range) const {
    return Return(db->DeleteRange(range));
  }
  Status operator()(const std::unique_ptr<TxnRequest>& txn) const {
    return Return(db->Txn(*txn));
  }

  template <typename Response>
  Status Return(const StatusOr<Response>& response) const {
    if (result == nullptr) return response.status();
    ASSIGN_OR_RETURN(*result, PublishResponse(response));
    return Status::Ok();
  }

  Db* db;
  const strata_result** result;
};

Status UpdateKey(Db* db, std::string_view key, strata_edit edit,
                 void* context) {
  Status invalid_value;
  const auto call_edit = [&](std::optional<std::string_view> now) {
    strata_bytes current = {"", 0};
    if (now.has_value() && !now->empty()) current = {now->data(), now->size()};
    strata_bytes value = {};
    std::optional<std::string> edited;
    if (edit(context, now.has_value() ? &current : nullptr, &value) != 0) {
      const StatusOr<std::string_view> view = ToView(value, "value");
      invalid_value = view.status();
      if (view.ok()) edited.emplace(*view);
    }
    return edited;
  };
  RETURN_IF_ERROR(db->Update(key, call_edit).status());
  return invalid_value;
}

StatusOr<WriteOptions> ToWriteOptions(unsigned flags) {
  RETURN_IF_ERROR(CheckFlags(flags, STRATA_SYNC | STRATA_NO_SYNC));
  if (flags == (STRATA_SYNC | STRATA_NO_SYNC)) {
    return InvalidArgumentError(
        "STRATA_SYNC and STRATA_NO_SYNC exclude each other");
  }
  WriteOptions options;
  if (flags != 0) options.sync = flags == STRATA_SYNC;
  return options;
}

template <typename Response>
Status ReportRevision(const StatusOr<Response>& response, int64_t* revision) {
  if (response.ok() && revision != nullptr) {
    *revision = response->revision.value();
  }
  return response.status();
}

// Without `ttl_ms` the key does not expire.
StatusOr<PutRequest> ToPutRequest(strata_bytes key, strata_bytes value,
                                  std::optional<int64_t> ttl_ms,
                                  int64_t lease) {
  PutRequest put{.lease = LeaseId(lease)};
  ASSIGN_OR_RETURN(put.key, ToView(key, "key"));
  ASSIGN_OR_RETURN(put.value, ToView(value, "value"));
  if (ttl_ms.has_value()) {
    ASSIGN_OR_RETURN(put.ttl, ToTtl(*ttl_ms));
  }
  return put;
}

void AddToBatch(const PutRequest& put, WriteBatch* batch) {
  if (put.ttl.has_value()) {
    batch->Put(put.key, put.value, *put.ttl, put.lease);
  } else {
    batch->Put(put.key, put.value, put.lease);
  }
}

Status WriteKey(Db* db, const PutRequest& put, unsigned flags,
                int64_t* revision) {
  if (flags == 0) return ReportRevision(db->Put(put), revision);
  ASSIGN_OR_RETURN(const WriteOptions options, ToWriteOptions(flags));
  if (put.lease == LeaseId() && !put.ttl.has_value()) {
    return ReportRevision(db->Put(put.key, put.value, options), revision);
  }
  WriteBatch batch;
  AddToBatch(put, &batch);
  return ReportRevision(db->Write(batch, options), revision);
}

const strata_error* PutToStore(strata_db* db, strata_bytes key,
                               strata_bytes value,
                               std::optional<int64_t> ttl_ms, int64_t lease,
                               unsigned flags, int64_t* revision) {
  if (revision != nullptr) *revision = 0;
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    ASSIGN_OR_RETURN(const PutRequest put,
                     ToPutRequest(key, value, ttl_ms, lease));
    return WriteKey(store->db(), put, flags, revision);
  });
}

const strata_error* PutToBatch(strata_batch* batch, strata_bytes key,
                               strata_bytes value,
                               std::optional<int64_t> ttl_ms, int64_t lease) {
  const auto add = [&](WriteBatch& operations) -> Status {
    ASSIGN_OR_RETURN(const PutRequest put,
                     ToPutRequest(key, value, ttl_ms, lease));
    AddToBatch(put, &operations);
    return Status::Ok();
  };
  return Guard([&] { return WithBatch(batch, add); });
}

}  // namespace

extern "C" {

const strata_error* strata_get(strata_db* db, strata_bytes key,
                               int64_t revision, const strata_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> ResultOr {
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    return PublishRecord(store->db()->Get(name, Revision(revision)));
  });
}

const strata_error* strata_get_many(strata_db* db, const strata_bytes* keys,
                                    size_t count, int64_t revision,
                                    const strata_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) -> ResultOr {
    ASSIGN_OR_RETURN(const auto names, ToKeyViews(keys, count));
    return PublishRecords(store->db()->GetMany(names, Revision(revision)));
  });
}

const strata_error* strata_read(strata_db* db, strata_bytes key,
                                int64_t revision, strata_visit visit,
                                void* context) {
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    if (visit == nullptr) return NullError("visit");
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    return VisitRecord(store->db()->Get(name, Revision(revision)), visit,
                       context);
  });
}

const strata_error* strata_put(strata_db* db, strata_bytes key,
                               strata_bytes value) {
  return strata_write_key(db, key, value, 0, 0, nullptr);
}

const strata_error* strata_write_key(strata_db* db, strata_bytes key,
                                     strata_bytes value, int64_t lease,
                                     unsigned flags, int64_t* revision) {
  return PutToStore(db, key, value, std::nullopt, lease, flags, revision);
}

const strata_error* strata_put_ttl(strata_db* db, strata_bytes key,
                                   strata_bytes value, int64_t ttl_ms) {
  return PutToStore(db, key, value, ttl_ms, 0, 0, nullptr);
}

const strata_error* strata_write_key_ttl(strata_db* db, strata_bytes key,
                                         strata_bytes value, int64_t ttl_ms,
                                         int64_t lease, unsigned flags,
                                         int64_t* revision) {
  return PutToStore(db, key, value, ttl_ms, lease, flags, revision);
}

const strata_error* strata_get_with_deadline(strata_db* db, strata_bytes key,
                                             int64_t revision, int64_t* time_us,
                                             const strata_result** result) {
  if (time_us != nullptr) *time_us = 0;
  return With<Store>(db, result, [&](const StorePtr& store) -> ResultOr {
    if (time_us == nullptr) return NullError("time_us");
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    ASSIGN_OR_RETURN(const std::optional<RecordWithDeadline> found,
                     store->db()->GetWithDeadline(name, Revision(revision)));
    const auto record = std::make_shared<Result>();
    if (found.has_value()) record->Add(found->record);
    const strata_result* const published = Publish(record);
    if (found.has_value()) *time_us = ToMicroseconds(found->deadline);
    return published;
  });
}

const strata_error* strata_delete(strata_db* db, strata_bytes key) {
  strata_op op = {};
  op.type = STRATA_DELETE;
  op.key = key;
  return strata_execute(db, &op, nullptr);
}

const strata_error* strata_update(strata_db* db, strata_bytes key,
                                  strata_edit edit, void* context) {
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    if (edit == nullptr) return NullError("edit");
    ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
    return UpdateKey(store->db(), name, edit, context);
  });
}

const strata_error* strata_execute(strata_db* db, const strata_op* op,
                                   const strata_result** result) {
  if (result != nullptr) *result = nullptr;
  return With<Store>(db, [&](const StorePtr& store) -> Status {
    if (op == nullptr) return NullError("op");
    RequestBuilder builder;
    ASSIGN_OR_RETURN(const Op request, builder.ToOp(*op));
    return std::visit(Executor{store->db(), result}, request);
  });
}

const strata_error* strata_batch_new(strata_batch** batch) {
  return Create(batch,
                []() -> StatusOr<strata_batch*> { return NewHandle<Batch>(); });
}

const strata_error* strata_batch_put(strata_batch* batch, strata_bytes key,
                                     strata_bytes value, int64_t lease) {
  return PutToBatch(batch, key, value, std::nullopt, lease);
}

const strata_error* strata_batch_put_ttl(strata_batch* batch, strata_bytes key,
                                         strata_bytes value, int64_t ttl_ms,
                                         int64_t lease) {
  return PutToBatch(batch, key, value, ttl_ms, lease);
}

const strata_error* strata_batch_delete(strata_batch* batch, strata_bytes key,
                                        strata_bytes end, unsigned flags) {
  const auto remove = [&](WriteBatch& operations) -> Status {
    RETURN_IF_ERROR(CheckFlags(flags, STRATA_PREFIX | STRATA_WITHIN));
    RequestBuilder builder;
    ASSIGN_OR_RETURN(const KeyRange keys, builder.ToKeys(key, end, flags));
    if (keys.single()) {
      operations.Delete(keys.key);
    } else {
      operations.DeleteRange(keys.key, keys.end);
    }
    return Status::Ok();
  };
  return Guard([&] { return WithBatch(batch, remove); });
}

const strata_error* strata_batch_clear(strata_batch* batch) {
  return Guard([&]() -> Status {
    ASSIGN_OR_RETURN(const std::shared_ptr<Batch> found, Find<Batch>(batch));
    const MutexLock lock(&found->mutex);
    found->operations.Clear();
    found->incomplete = false;
    return Status::Ok();
  });
}

const strata_error* strata_write(strata_db* db, strata_batch* batch,
                                 unsigned flags, int64_t* revision) {
  if (revision != nullptr) *revision = 0;
  return With<Store>(db, [&](const StorePtr& store) {
    return WithBatch(batch, [&](const WriteBatch& operations) -> Status {
      ASSIGN_OR_RETURN(const WriteOptions options,
                       ToWriteOptions(flags & ~STRATA_OWN_REVISION));
      StatusOr<WriteResult> written = store->db()->Write(operations, options);
      if (written.ok() && written->unchanged &&
          (flags & STRATA_OWN_REVISION) != 0)
        written->revision = Revision();
      return ReportRevision(written, revision);
    });
  });
}

}  // extern "C"
}  // namespace strata::c
