#pragma once

// The stable ABI of CPython 3.10, which all later versions load.
#define Py_LIMITED_API 0x030A0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <structmember.h>

#include <array>
#include <cstddef>
#include <memory>

#include "strata/c.h"
#include "strata/c_undo.h"

// strata._core: the calls that a Python program makes often. The rest of the
// package uses cffi. strata/_core.pyi declares the interface.
//
// Every function requires the GIL. A returned object is a new reference; null
// or false means that an exception is set.
namespace strata::python {

struct DecRef {
  void operator()(PyObject* object) const { Py_DECREF(object); }
};
using Ref = std::unique_ptr<PyObject, DecRef>;
inline Ref Share(PyObject* object) { return Ref(Py_NewRef(object)); }

// Pages start small, for a loop that ends early, and double.
inline constexpr size_t kFirstPage = 16;
inline constexpr size_t kLargestPage = 1024;

struct Dataclass {
  PyObject* type;
  PyObject* fields;  // a tuple of their names
};

// The module's state. Constant after the import.
struct Module {
  // The addresses come from cffi rather than the linker, because a handle is
  // valid only in the copy of the library that created it.
  decltype(&strata_free) free;
  decltype(&strata_read) read;
  decltype(&strata_view_read) view_read;
  decltype(&strata_write_key) write_key;
  decltype(&strata_write_key_ttl) write_key_ttl;
  decltype(&strata_batch_put) batch_put;
  decltype(&strata_batch_put_ttl) batch_put_ttl;
  decltype(&strata_batch_new) batch_new;
  decltype(&strata_batch_delete) batch_delete;
  decltype(&strata_write) write;
  decltype(&strata_execute) execute;
  decltype(&strata_increment) increment;
  decltype(&strata_result_authors) result_authors;
  decltype(&strata_result_expiries) result_expiries;
  decltype(&strata_loader_put) loader_put;
  // By the kinds of strata/_view.py.
  std::array<decltype(&strata_view_new), 4> view_new;
  decltype(&strata_view_new_local) view_new_local;
  decltype(&strata_view_revision) view_revision;
  decltype(&strata_view_range) view_range;
  decltype(&strata_transaction_new) transaction_new;
  decltype(&strata_transaction_new_exclusive) transaction_new_exclusive;
  decltype(&strata_transaction_attempt) transaction_attempt;
  decltype(&strata_transaction_execute) transaction_execute;
  decltype(&strata_transaction_increment) transaction_increment;
  decltype(&strata_transaction_commit) transaction_commit;
  decltype(&strata_transaction_revision) transaction_revision;
  decltype(&strata_iterator_new) db_iterator;
  decltype(&strata_view_iterator) view_iterator;
  decltype(&strata_iterator_revision) iterator_revision;
  decltype(&strata_iterator_next) next;
  decltype(&strata_iterator_prev) prev;
  decltype(&strata_iterator_seek) seek;
  decltype(&strata_iterator_seek_for_prev) seek_for_prev;
  decltype(&strata_set_logger) set_logger;
  decltype(&strata_set_interrupt) set_interrupt;

  PyObject* native;  // strata._native
  PyObject* units;   // strata._units
  PyObject* record_type;
  PyObject* from_microseconds;  // of strata._times
  Dataclass put_result;
  Dataclass delete_result;
  Dataclass range_result;
  Dataclass txn_result;
  Dataclass change;
  // The names of attributes.
  PyObject* iterator_type_name;
  PyObject* store_name;
  PyObject* revision_name;
  PyObject* previous_name;
  // A tuple consists only of its items. From 3.14 on it also caches its hash.
  bool plain_tuples;
};

inline Module& StateOf(PyObject* module) {
  return *static_cast<Module*>(PyModule_GetState(module));
}

// Raises and frees `error`, unless it is null.
bool Check(const Module& module, const strata_error* error);

// Calls a function of the C library without the GIL.
template <typename Function, typename... Args>
bool Call(const Module& module, Function function, Args... args) {
  PyThreadState* const thread = PyEval_SaveThread();
  const strata_error* const error = function(args...);
  PyEval_RestoreThread(thread);
  return Check(module, error);
}

// In a long loop, lets other threads get the GIL, such as an event loop's.
inline void LetOthersRun(size_t step) {
  if (step % kLargestPage == kLargestPage - 1)
    PyEval_RestoreThread(PyEval_SaveThread());
}

// For a PyMethodDef, whose flags give the real signature.
template <typename Function>
PyCFunction AsMethod(Function* function) {
  return reinterpret_cast<PyCFunction>(reinterpret_cast<void (*)()>(function));
}

}  // namespace strata::python
