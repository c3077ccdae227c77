#include "library/python/core/operations.h"

#include <utility>

#include "library/python/core/calls.h"
#include "library/python/core/requests.h"
#include "library/python/core/responses.h"

namespace strata::python {
namespace {

using OwnedResult =
    std::unique_ptr<const strata_result, decltype(&strata_free)>;

const strata_error* ExecuteInDb(const Module* module, void* handle,
                                const strata_op* op,
                                const strata_result** result) {
  return module->execute(static_cast<strata_db*>(handle), op, result);
}

// etcd's Range takes one request, but only a view reads kept history.
const strata_error* RangeOfDb(const Module* module, void* handle,
                              const strata_op* op,
                              const strata_result** result) {
  auto* const db = static_cast<strata_db*>(handle);
  const strata_error* error = module->execute(db, op, result);
  if (error == nullptr || error->code != STRATA_COMPACTED) return error;
  module->free(error);
  strata_view* view = nullptr;
  error = module->view_new[0](db, op->revision, &view);
  if (error == nullptr) error = module->view_range(view, op, result);
  module->free(view);
  return error;
}

const strata_error* RangeOfView(const Module* module, void* handle,
                                const strata_op* op,
                                const strata_result** result) {
  return module->view_range(static_cast<strata_view*>(handle), op, result);
}

PyObject* Execute(PyObject* self, PyObject* args, Request::Conversion convert,
                  decltype(&ExecuteInDb) execute) {
  Request request;
  if (!CheckOpen(self) || !(request.*convert)(*HandleOf(self).module, args))
    return nullptr;
  auto body = [execute, request = std::move(request),
               own = Share(self)]() -> PyObject* {
    const Handle& source = HandleOf(own.get());
    const Module& module = *source.module;
    const strata_result* found = nullptr;
    if (!Call(module, execute, &module, source.c_handle, &request.op, &found))
      return nullptr;
    const OwnedResult result(found, module.free);
    return NewResponse(module, request.op, *result);
  };
  return Run(self, std::move(body));
}

strata_db* StoreOf(const Ref& db) {
  return static_cast<strata_db*>(HandleOf(db.get()).c_handle);
}

}  // namespace

bool Addition::Convert(const Module& module, PyObject* args) {
  PyObject *name = nullptr, *by = nullptr, *ttl = nullptr;
  if (PyArg_ParseTuple(args, "OOO", &name, &by, &ttl) == 0) return false;
  if (!ToInteger(module, by, "by", &delta)) {
    if (PyErr_ExceptionMatches(PyExc_OverflowError) == 0) return false;
    PyErr_Clear();
    const Ref raised(
        PyObject_CallMethod(module.native, "refuse_large", "Os", by, "by"));
    return false;
  }
  key = ToBytes(module, name, "key");
  return key && ToTtl(module, ttl, &ttl_ms);
}

int SyncFlags(PyObject* sync) {
  if (sync == Py_None) return 0;
  const int waits = PyObject_IsTrue(sync);
  if (waits < 0) return waits;
  return waits != 0 ? STRATA_SYNC : STRATA_NO_SYNC;
}

// --- Db ---

PyObject* DbRange(PyObject* self, PyObject* args) {
  return Execute(self, args, &Request::Range, RangeOfDb);
}

PyObject* DbDelete(PyObject* self, PyObject* args) {
  return Execute(self, args, &Request::Delete, ExecuteInDb);
}

PyObject* DbExecute(PyObject* self, PyObject* args) {
  return Execute(self, args, &Request::Encoded, ExecuteInDb);
}

PyObject* DbWrite(PyObject* self, PyObject* args) {
  PyObject *batch = nullptr, *sync = nullptr;
  if (PyArg_ParseTuple(args, "OO", &batch, &sync) == 0 || !CheckOpen(batch) ||
      !CheckOpen(self)) {
    return nullptr;
  }
  const int flags = SyncFlags(sync);
  if (flags < 0) return nullptr;
  const Handle& now = HandleOf(batch);
  return Run(self,
             [flags, operations = static_cast<strata_batch*>(now.c_handle),
              owner = Share(now.owner), db = Share(self)]() -> PyObject* {
               const Module& module = *HandleOf(db.get()).module;
               int64_t revision = 0;
               return Call(module, module.write, StoreOf(db), operations,
                           static_cast<unsigned>(flags | STRATA_OWN_REVISION),
                           &revision)
                          ? RevisionOrNone(revision).release()
                          : nullptr;
             });
}

PyObject* DbIncrement(PyObject* self, PyObject* args) {
  Addition add;
  if (!CheckOpen(self) || !add.Convert(*HandleOf(self).module, args))
    return nullptr;
  return Run(self, [add = std::move(add), db = Share(self)]() -> PyObject* {
    const Module& module = *HandleOf(db.get()).module;
    int64_t sum = 0;
    return Call(module, module.increment, StoreOf(db), Borrow(add.key.get()),
                add.delta, add.ttl_ms, &sum)
               ? PyLong_FromLongLong(sum)
               : nullptr;
  });
}

// --- View ---

PyObject* OpenView(PyObject* self, PyObject* args) {
  PyObject *store = nullptr, *at = nullptr;
  unsigned char kind = 0;
  int64_t point = 0;
  if (PyArg_ParseTuple(args, "ObO", &store, &kind, &at) == 0 ||
      !CheckOpen(store) ||
      !ToInteger(*HandleOf(store).module, at, "revision", &point)) {
    return nullptr;
  }
  return Run(
      store,
      [kind, point, db = Share(store), own = Share(self)]() -> PyObject* {
        const Handle& source = HandleOf(db.get());
        const Module& module = *source.module;
        strata_view* view = nullptr;
        const bool opened =
            kind < module.view_new.size()
                ? Call(module, module.view_new[kind], StoreOf(db), point, &view)
                : Call(module, module.view_new_local, StoreOf(db), &view);
        int64_t* const revision =
            &reinterpret_cast<ViewObject*>(own.get())->revision;
        return opened && HandleOf(own.get()).Own(source, view) &&
                       Check(module, module.view_revision(view, revision))
                   ? Py_NewRef(Py_None)
                   : nullptr;
      });
}

PyObject* ViewRange(PyObject* self, PyObject* args) {
  return Execute(self, args, &Request::Range, RangeOfView);
}

// --- Batch ---

PyObject* ClearBatch(PyObject* self, PyTypeObject* defining_class,
                     PyObject* const* args, Py_ssize_t count,
                     PyObject* keywords) {
  if (!Parse({"Batch.clear", {}, 0}, args, count, keywords, nullptr))
    return nullptr;
  Handle local = {};
  local.module = static_cast<Module*>(PyType_GetModuleState(defining_class));
  local.direct = true;
  strata_batch* batch = nullptr;
  if (!Check(*local.module, local.module->batch_new(&batch)) ||
      !HandleOf(self).Own(local, batch)) {
    return nullptr;
  }
  reinterpret_cast<BatchObject*>(self)->size = 0;
  return Py_NewRef(Py_None);
}

PyObject* ShareBatch(PyObject* self, PyObject* other) {
  if (!CheckOpen(other)) return nullptr;
  const BatchObject& from = *reinterpret_cast<BatchObject*>(other);
  BatchObject& to = *reinterpret_cast<BatchObject*>(self);
  to.handle.Adopt(from.handle, from.handle.c_handle,
                  Py_NewRef(from.handle.owner));
  to.size = from.size;
  return Py_NewRef(Py_None);
}

PyObject* BatchDelete(PyObject* self, PyObject* args) {
  const Handle& batch = HandleOf(self);
  Request request;
  if (!CheckOpen(self) || !request.Delete(*batch.module, args) ||
      !Call(*batch.module, batch.module->batch_delete,
            static_cast<strata_batch*>(batch.c_handle), request.op.key,
            request.op.end, 0u)) {
    return nullptr;
  }
  ++reinterpret_cast<BatchObject*>(self)->size;
  return Py_NewRef(Py_None);
}

}  // namespace strata::python
