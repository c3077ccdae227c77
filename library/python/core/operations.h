#pragma once

#include <cstdint>

#include "library/python/core/arguments.h"
#include "library/python/core/handle.h"

// The private methods behind the frequent calls of Db, View and Batch. The
// package has their signatures and their help, and strata/_core.pyi their
// arguments, which are all positional.
namespace strata::python {

struct ViewObject {
  Handle handle;
  int64_t revision;
};

struct BatchObject {
  Handle handle;
  Py_ssize_t size;
};

// The arguments of an increment.
struct Addition {
  bool Convert(const Module& module, PyObject* args);

  Ref key;
  int64_t delta = 0;
  int64_t ttl_ms = 0;
};

// The flags for the argument `sync`; negative after an error.
int SyncFlags(PyObject* sync);

PyObject* DbRange(PyObject* self, PyObject* args);
PyObject* DbDelete(PyObject* self, PyObject* args);
PyObject* DbExecute(PyObject* self, PyObject* args);
PyObject* DbWrite(PyObject* self, PyObject* args);
PyObject* DbIncrement(PyObject* self, PyObject* args);

PyObject* OpenView(PyObject* self, PyObject* args);
PyObject* ViewRange(PyObject* self, PyObject* args);

// A METH_METHOD. The old operations stay for whoever shares them.
PyObject* ClearBatch(PyObject* self, PyTypeObject* defining_class,
                     PyObject* const* args, Py_ssize_t count,
                     PyObject* keywords);
PyObject* ShareBatch(PyObject* self, PyObject* other);
PyObject* BatchDelete(PyObject* self, PyObject* args);

}  // namespace strata::python
