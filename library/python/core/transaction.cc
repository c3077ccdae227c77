// _core.Transaction: the frequent calls of strata/_transaction.py.
#include <cstdint>
#include <utility>

#include "library/python/core/calls.h"
#include "library/python/core/operations.h"
#include "library/python/core/records.h"
#include "library/python/core/requests.h"
#include "library/python/core/selection.h"

namespace strata::python {
namespace {

struct TransactionObject {
  strata_transaction* txn() const {
    return static_cast<strata_transaction*>(handle.c_handle);
  }
  const Module& module() const { return *handle.module; }
  // As Call, for a read.
  template <typename Function, typename... Args>
  bool Read(Function function, Args... args) {
    PyThreadState* const thread = PyEval_SaveThread();
    const strata_error* const error = function(txn(), args...);
    PyEval_RestoreThread(thread);
    if (error != nullptr && error->code == STRATA_COMPACTED) outdated = true;
    return Check(module(), error);
  }

  Handle handle;
  uint64_t attempt;
  int64_t written;      // the revision that its commit has made, or 0
  bool outdated;        // a compaction has overtaken this attempt
  int unguarded_calls;  // those that are running
  bool guarded;         // its calls must go through _atomically
};

TransactionObject& TransactionOf(PyObject* self) {
  return *reinterpret_cast<TransactionObject*>(self);
}

// Returns self.guarding(body), or body() while no call needs the mutex.
template <typename Body>
PyObject* RunAtomically(PyObject* self, const char* guarding, Body body) {
  TransactionObject& txn = TransactionOf(self);
  if (txn.guarded || !RunsHere(txn.handle))
    return PassTo(self, guarding, std::move(body));
  SignalScope scope(txn.module());
  ++txn.unguarded_calls;
  PyObject* const result = body();
  --txn.unguarded_calls;
  return scope.Finish(result);
}

template <Request::Conversion kConvert>
PyObject* BufferWrite(PyObject* self, PyObject* args) {
  Request write;
  if (!CheckOpen(self) || !(write.*kConvert)(*HandleOf(self).module, args))
    return nullptr;
  auto body = [write = std::move(write), own = Share(self)]() -> PyObject* {
    const TransactionObject& txn = TransactionOf(own.get());
    return Call(txn.module(), txn.module().transaction_execute, txn.txn(),
                &write.op, nullptr)
               ? Py_NewRef(Py_None)
               : nullptr;
  };
  return RunAtomically(self, "_atomically", std::move(body));
}

PyObject* OpenTransaction(PyObject* self, PyObject* args) {
  PyObject* store = nullptr;
  int attempts = 0, exclusive = 0;
  if (PyArg_ParseTuple(args, "Oip", &store, &attempts, &exclusive) == 0 ||
      !CheckOpen(store)) {
    return nullptr;
  }
  auto begin = [=, db = Share(store), own = Share(self)]() -> PyObject* {
    const Handle& source = HandleOf(db.get());
    const Module& module = *source.module;
    auto* const c_db = static_cast<strata_db*>(source.c_handle);
    strata_transaction* txn = nullptr;
    const bool opened =
        exclusive != 0
            ? Call(module, module.transaction_new_exclusive, c_db, &txn)
            : Call(module, module.transaction_new, c_db, attempts, &txn);
    return opened && HandleOf(own.get()).Own(source, txn) ? Py_NewRef(Py_None)
                                                          : nullptr;
  };
  // Only an exclusive one waits.
  return exclusive != 0 ? Run(store, std::move(begin)) : begin();
}

PyObject* BeginAttempt(PyObject* self, PyObject* /*unused*/) {
  TransactionObject& txn = TransactionOf(self);
  uint64_t attempt = 0;
  if (!CheckOpen(self) || !Call(txn.module(), txn.module().transaction_attempt,
                                txn.txn(), &attempt)) {
    return nullptr;
  }
  txn.attempt = attempt;
  return PyLong_FromUnsignedLongLong(attempt);
}

// Returns convert(module, result).
template <typename Convert>
PyObject* ReadRecords(PyObject* self, Request read, Convert convert) {
  auto body = [convert, read = std::move(read),
               own = Share(self)]() -> PyObject* {
    TransactionObject& txn = TransactionOf(own.get());
    const strata_result* found = nullptr;
    if (!txn.Read(txn.module().transaction_execute, &read.op, &found))
      return nullptr;
    PyObject* const converted = convert(txn.module(), *found);
    txn.module().free(found);
    return converted;
  };
  return RunAtomically(self, "_read", std::move(body));
}

PyObject* TransactionGet(PyObject* self, PyObject* name) {
  if (!CheckOpen(self)) return nullptr;
  Selection keys = {ToBytes(*HandleOf(self).module, name, "key"), nullptr};
  if (!keys.key) return nullptr;
  return ReadRecords(
      self, {keys.ToOp(STRATA_RANGE), {std::move(keys.key), nullptr}},
      [](const Module& module, const strata_result& found) {
        return found.record_count == 0 ? Py_NewRef(Py_None)
                                       : NewRecord(module, found.records[0]);
      });
}

PyObject* TransactionRange(PyObject* self, PyObject* args) {
  Request read;
  if (!CheckOpen(self) || !read.Range(*HandleOf(self).module, args))
    return nullptr;
  return ReadRecords(self, std::move(read),
                     [](const Module& module, const strata_result& found) {
                       return NewRecords(module,
                                         {found.records, found.record_count});
                     });
}

PyObject* TransactionIncrement(PyObject* self, PyObject* args) {
  Addition add;
  if (!CheckOpen(self) || !add.Convert(*HandleOf(self).module, args))
    return nullptr;
  return RunAtomically(
      self, "_read", [add = std::move(add), own = Share(self)]() -> PyObject* {
        TransactionObject& txn = TransactionOf(own.get());
        int64_t sum = 0;
        return txn.Read(txn.module().transaction_increment,
                        Borrow(add.key.get()), add.delta, add.ttl_ms, &sum)
                   ? PyLong_FromLongLong(sum)
                   : nullptr;
      });
}

PyObject* CommitHere(PyObject* self, PyObject* args) {
  TransactionObject& txn = TransactionOf(self);
  long long milliseconds = 0;  // NOLINT(google-runtime-int): the type of "L"
  if (PyArg_ParseTuple(args, "|L", &milliseconds) == 0 || !CheckOpen(self))
    return nullptr;
  const Module& module = txn.module();
  txn.outdated = false;
  strata_commit commit = {};
  if (!Call(module, module.transaction_commit, txn.txn(), milliseconds,
            &commit) ||
      (commit.state == STRATA_COMMITTED &&
       !Check(module, module.transaction_revision(txn.txn(), &txn.written)))) {
    return nullptr;
  }
  return Py_BuildValue("iLL", commit.state, commit.revision, commit.pause_ms);
}

PyMethodDef transaction_methods[] = {
    {"_open", OpenTransaction, METH_VARARGS, nullptr},
    {"_begin_attempt", BeginAttempt, METH_NOARGS, nullptr},
    {"_get", TransactionGet, METH_O, nullptr},
    {"_range", TransactionRange, METH_VARARGS, nullptr},
    {"_increment", TransactionIncrement, METH_VARARGS, nullptr},
    {"_put", BufferWrite<&Request::Put>, METH_VARARGS, nullptr},
    {"_delete", BufferWrite<&Request::Delete>, METH_VARARGS, nullptr},
    {"_commit", CommitHere, METH_VARARGS, nullptr},
    {}};
PyMemberDef transaction_members[] = {
    {"_attempt", T_ULONGLONG, offsetof(TransactionObject, attempt), READONLY,
     nullptr},
    {"_written", T_LONGLONG, offsetof(TransactionObject, written), READONLY,
     nullptr},
    {"_outdated", T_BOOL, offsetof(TransactionObject, outdated), 0, nullptr},
    {"_unguarded_calls", T_INT, offsetof(TransactionObject, unguarded_calls),
     READONLY, nullptr},
    {"_guarded", T_BOOL, offsetof(TransactionObject, guarded), 0, nullptr},
    {}};
PyType_Slot transaction_slots[] = {{Py_tp_methods, transaction_methods},
                                   {Py_tp_members, transaction_members},
                                   {}};

}  // namespace

PyType_Spec transaction_spec = {"strata._core.Transaction",
                                sizeof(TransactionObject), 0, kTypeFlags,
                                transaction_slots};

}  // namespace strata::python
