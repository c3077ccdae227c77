#pragma once

#include "library/python/core/module.h"
#include "library/python/core/records.h"
#include "library/python/core/signal_scope.h"

namespace strata::python {

// An instance of _core.Handle, the base class of the module's other types.
// Python allocates it zeroed. A subclass in the package calls _attach, unless
// this module creates the C handle.
struct Handle {
  // Takes `created`, even after an error. Its calls wait as those of `parent`.
  bool Own(const Handle& parent, void* created);
  // The same for a handle that has an owner, whose reference it takes.
  void Adopt(const Handle& parent, void* created, PyObject* its_owner);

  PyObject head;
  const Module* module;  // the object's type keeps it alive
  void* c_handle;        // the library rejects it once it is freed
  // A capsule that frees it. If that is null, the subclass owns it.
  PyObject* owner;
  bool closed;
  // False if calls may wait for a cluster. A method `name` then parses its
  // arguments and calls self._dispatch("_name", ...), which runs the second
  // half so that Ctrl-C can interrupt it (strata/_blocking.py).
  bool direct;
  // Calls may wait for another process, so direct ones need a SignalScope.
  bool shared;
  RecordPool records;
};

inline Handle& HandleOf(PyObject* self) {
  return *reinterpret_cast<Handle*>(self);
}

// Raises the error for an object that is closed or was never initialized.
void RaiseUnusable(PyObject* self);

// Every method starts with this.
inline bool CheckOpen(PyObject* self) {
  if (HandleOf(self).module != nullptr && !HandleOf(self).closed) return true;
  RaiseUnusable(self);
  return false;
}

// Returns call(), which is a new reference or null.
template <typename Body>
PyObject* RunDirectly(const Handle& handle, const Body& call) {
  if (!handle.shared) return call();
  SignalScope scope(*handle.module);
  return scope.Finish(call());
}

void DeallocateHandle(PyObject* self);

inline constexpr unsigned kTypeFlags = Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE;

extern PyType_Spec handle_spec;
extern PyType_Spec db_spec;
extern PyType_Spec view_spec;
extern PyType_Spec batch_spec;
extern PyType_Spec iterator_spec;
extern PyType_Spec transaction_spec;

}  // namespace strata::python
