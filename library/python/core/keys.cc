// The types Db, View and Batch, with their gets and puts.
#include <cstdint>
#include <utility>

#include "library/python/core/arguments.h"
#include "library/python/core/calls.h"
#include "library/python/core/handle.h"
#include "library/python/core/iterator.h"
#include "library/python/core/operations.h"

namespace strata::python {
namespace {

// Calls strata_read or strata_view_read without the GIL. The visitor takes the
// GIL back, so that the bytes are copied straight into the Record.
template <typename CHandle, typename Function, typename... Args>
PyObject* ReadRecord(Handle& handle, Function function, Args... args) {
  struct Reading {
    Handle* handle;
    PyThreadState* thread;  // null once the visitor has run
    PyObject* record;
  };
  const auto visit = [](void* context, const strata_record* record) {
    auto* const reading = static_cast<Reading*>(context);
    PyEval_RestoreThread(std::exchange(reading->thread, nullptr));
    reading->record =
        reading->handle->records.Get(*reading->handle->module, *record);
  };
  auto* const source = static_cast<CHandle*>(handle.c_handle);
  Reading reading = {&handle, PyEval_SaveThread(), nullptr};
  const strata_error* const error = function(source, args..., visit, &reading);
  if (reading.thread == nullptr) return reading.record;
  PyEval_RestoreThread(reading.thread);
  return Check(*handle.module, error) ? Py_NewRef(Py_None) : nullptr;
}

// In these templates, kDispatched is the second half of a call that is not
// Handle::direct. All its arguments are positional.
template <bool kDispatched>
PyObject* DbGet(PyObject* self, PyObject* const* args, Py_ssize_t count,
                PyObject* keywords) {
  static constexpr const char* kNames[] = {"key", "revision", "at"};
  static constexpr Signature kSignature = {"Db.get", kNames,
                                           kDispatched ? 2 : 1};
  PyObject* values[3] = {};
  if (!Parse(kSignature, args, count, keywords, values) || !CheckOpen(self)) {
    return nullptr;
  }
  Handle& db = HandleOf(self);
  const Ref key = ToBytes(*db.module, values[0], "key");
  if (key && values[1] != nullptr && !PyIndex_Check(values[1]) &&
      values[2] == nullptr) {
    return PyObject_CallMethod(self, "_get_at", "OO", key.get(), values[1]);
  }
  int64_t revision = 0;
  if (!key || !ToRevision(*db.module, values[1], &revision)) return nullptr;
  if (values[2] != nullptr && values[2] != Py_None) {
    return PyObject_CallMethod(self, "_get_at", "OLO", key.get(), revision,
                               values[2]);
  }
  if (!kDispatched && !db.direct) {
    return PyObject_CallMethod(self, "_dispatch", "sOL", "_get", key.get(),
                               revision);
  }
  return RunDirectly(db, [&] {
    return ReadRecord<strata_db>(db, db.module->read, Borrow(key.get()),
                                 revision);
  });
}

template <bool kDispatched>
PyObject* ViewGet(PyObject* self, PyObject* const* args, Py_ssize_t count,
                  PyObject* keywords) {
  static constexpr const char* kNames[] = {"key"};
  static constexpr Signature kSignature = {"View.get", kNames, 1};
  PyObject* value = nullptr;
  if (!Parse(kSignature, args, count, keywords, &value) || !CheckOpen(self)) {
    return nullptr;
  }
  Handle& view = HandleOf(self);
  const Ref key = ToBytes(*view.module, value, "key");
  if (!key) return nullptr;
  if (!kDispatched && !view.direct) {
    return PyObject_CallMethod(self, "_dispatch", "sO", "_get", key.get());
  }
  return ReadRecord<strata_view>(view, view.module->view_read,
                                 Borrow(key.get()));
}

PyObject* PutKey(Handle& db, const PutArguments& put, PyObject* sync) {
  const int flags = SyncFlags(sync);
  if (flags < 0) return nullptr;
  int64_t revision = 0;
  const Module& module = *db.module;
  auto* const store = static_cast<strata_db*>(db.c_handle);
  const strata_bytes key = Borrow(put.key.get());
  const strata_bytes value = Borrow(put.value.get());
  const bool written =
      put.ttl_ms == 0 ? Call(module, module.write_key, store, key, value,
                             put.lease, flags, &revision)
                      : Call(module, module.write_key_ttl, store, key, value,
                             put.ttl_ms, put.lease, flags, &revision);
  return written ? db.records.GetPutResult(module, revision) : nullptr;
}

template <bool kDispatched>
PyObject* DbPut(PyObject* self, PyObject* const* args, Py_ssize_t count,
                PyObject* keywords) {
  static constexpr const char* kNames[] = {"key", "value", "lease",
                                           "ttl", "sync",  "previous"};
  static constexpr Signature kSignature = {"Db.put", kNames,
                                           kDispatched ? 5 : 2};
  PyObject* values[6] = {};
  Handle& db = HandleOf(self);
  PutArguments put;
  if (!Parse(kSignature, args, count, keywords, values) || !CheckOpen(self) ||
      !put.Convert(*db.module, values)) {
    return nullptr;
  }
  PyObject* const ttl = values[3] == nullptr ? Py_None : values[3];
  PyObject* const sync = values[4] == nullptr ? Py_None : values[4];
  const int previous = values[5] == nullptr ? 0 : PyObject_IsTrue(values[5]);
  if (previous < 0) return nullptr;
  if (previous != 0 && sync != Py_None) {
    return PyErr_Format(PyExc_TypeError,
                        "put() accepts either sync or previous, not both");
  }
  if (previous != 0) {
    return PyObject_CallMethod(self, "_put_with_previous", "OOLO",
                               put.key.get(), put.value.get(), put.lease, ttl);
  }
  if (!kDispatched && !RunsHere(db)) {
    return PyObject_CallMethod(self, "_dispatch", "sOOLOO", "_put",
                               put.key.get(), put.value.get(), put.lease, ttl,
                               sync);
  }
  SignalScope scope(*db.module);  // it may wait for an exclusive transaction
  return scope.Finish(PutKey(db, put, sync));
}

bool AddPut(const Handle& batch, const PutArguments& put) {
  const Module& module = *batch.module;
  auto* const operations = static_cast<strata_batch*>(batch.c_handle);
  const strata_bytes key = Borrow(put.key.get());
  const strata_bytes value = Borrow(put.value.get());
  return put.ttl_ms == 0
             ? Call(module, module.batch_put, operations, key, value, put.lease)
             : Call(module, module.batch_put_ttl, operations, key, value,
                    put.ttl_ms, put.lease);
}

PyObject* BatchPut(PyObject* self, PyObject* const* args, Py_ssize_t count,
                   PyObject* keywords) {
  static constexpr const char* kNames[] = {"key", "value", "lease", "ttl"};
  static constexpr Signature kSignature = {"Batch.put", kNames, 2};
  PyObject* values[4] = {};
  const Handle& batch = HandleOf(self);
  PutArguments put;
  if (!Parse(kSignature, args, count, keywords, values) || !CheckOpen(self) ||
      !put.Convert(*batch.module, values) || !AddPut(batch, put)) {
    return nullptr;
  }
  ++reinterpret_cast<BatchObject*>(self)->size;
  return Py_NewRef(self);
}

PyMethodDef db_methods[] = {
    {"get", AsMethod(DbGet<false>), kFastCall,
     "get($self, key, *, revision=0, at=None)\n--\n\n"
     "Returns the key's Record at `revision` or `at` a time, or None if it did "
     "not exist."},
    {"put", AsMethod(DbPut<false>), kFastCall,
     "put($self, key, value, *, lease=None, previous=False, sync=None, "
     "ttl=None)\n--\n\n"
     "Sets a key, and returns a PutResult. With `ttl` (seconds or a "
     "timedelta), the key is deleted after that time. "
     "`sync` is as in write(), and excludes `previous`."},
    {"iterator", AsMethod(NewIterator<strata_db, false>), kFastCall,
     kNewIteratorHelp},
    {"_iterator", AsMethod(NewIterator<strata_db, true>), kFastCall, nullptr},
    {"_get", AsMethod(DbGet<true>), kFastCall, nullptr},
    {"_put", AsMethod(DbPut<true>), kFastCall, nullptr},
    {"_range", DbRange, METH_VARARGS, nullptr},
    {"_delete", DbDelete, METH_VARARGS, nullptr},
    {"_execute", DbExecute, METH_VARARGS, nullptr},
    {"_write", DbWrite, METH_VARARGS, nullptr},
    {"_increment", DbIncrement, METH_VARARGS, nullptr},
    {}};
PyType_Slot db_slots[] = {{Py_tp_methods, db_methods}, {}};

PyMethodDef view_methods[] = {
    {"get", AsMethod(ViewGet<false>), kFastCall,
     "get($self, key)\n--\n\n"
     "Returns the key's Record, or None if it does not exist."},
    {"iterator", AsMethod(NewIterator<strata_view, false>), kFastCall,
     kNewIteratorHelp},
    {"_iterator", AsMethod(NewIterator<strata_view, true>), kFastCall, nullptr},
    {"_get", AsMethod(ViewGet<true>), kFastCall, nullptr},
    {"_open", OpenView, METH_VARARGS, nullptr},
    {"_range", ViewRange, METH_VARARGS, nullptr},
    {}};
PyMemberDef view_members[] = {
    {"revision", T_LONGLONG, offsetof(ViewObject, revision), READONLY,
     "The revision that the view shows."},
    {}};
PyType_Slot view_slots[] = {
    {Py_tp_methods, view_methods}, {Py_tp_members, view_members}, {}};

PyMethodDef batch_methods[] = {
    {"put", AsMethod(BatchPut), kFastCall,
     "put($self, key, value, *, lease=None, ttl=None)\n--\n\n"
     "Adds a put, and returns the batch."},
    {"clear", AsMethod(ClearBatch), METH_METHOD | kFastCall,
     "clear($self)\n--\n\nRemoves all operations."},
    {"_share", ShareBatch, METH_O, nullptr},
    {"_delete", BatchDelete, METH_VARARGS, nullptr},
    {}};
PyMemberDef batch_members[] = {
    {"_size", T_PYSSIZET, offsetof(BatchObject, size), READONLY, nullptr}, {}};
PyType_Slot batch_slots[] = {
    {Py_tp_methods, batch_methods}, {Py_tp_members, batch_members}, {}};

}  // namespace

PyType_Spec db_spec = {"strata._core.Db", sizeof(Handle), 0, kTypeFlags,
                       db_slots};
PyType_Spec view_spec = {"strata._core.View", sizeof(ViewObject), 0, kTypeFlags,
                         view_slots};
PyType_Spec batch_spec = {"strata._core.Batch", sizeof(BatchObject), 0,
                          kTypeFlags, batch_slots};

}  // namespace strata::python
