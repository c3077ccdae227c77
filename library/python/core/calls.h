#pragma once

#include <memory>
#include <utility>

#include "library/python/core/handle.h"

// Runs the second half of a method: on this thread, or wherever a runner of
// strata/_blocking.py takes it. A `body` returns a new reference or null. It
// may outlast the method, so it holds references to all that it uses.
namespace strata::python {

// Whether a call cannot wait for a cluster, and need not yield to greenlets.
inline bool RunsHere(const Handle& handle) {
  return handle.direct &&
         !(handle.shared &&
           PyDict_GetItemString(PyImport_GetModuleDict(), "gevent"));
}

// Returns self.runner(body).
template <typename Body>
PyObject* PassTo(PyObject* self, const char* runner, Body body) {
  static constexpr auto kBodyOf = [](PyObject* capsule) {
    return static_cast<Body*>(PyCapsule_GetPointer(capsule, nullptr));
  };
  static PyMethodDef method = {"call",
                               [](PyObject* capsule, PyObject* /*unused*/) {
                                 return (*kBodyOf(capsule))();
                               },
                               METH_NOARGS, nullptr};
  void* const memory = PyMem_Malloc(sizeof(Body));
  if (memory == nullptr) return PyErr_NoMemory();
  const Ref capsule(PyCapsule_New(memory, nullptr, [](PyObject* own) {
    std::destroy_at(kBodyOf(own));
    PyMem_Free(kBodyOf(own));
  }));
  if (!capsule) {
    PyMem_Free(memory);
    return nullptr;
  }
  std::construct_at(static_cast<Body*>(memory), std::move(body));
  const Ref call(PyCFunction_NewEx(&method, capsule.get(), nullptr));
  return call ? PyObject_CallMethod(self, runner, "(O)", call.get()) : nullptr;
}

// Returns self._run(body), without any Python code if it runs here.
template <typename Body>
PyObject* Run(PyObject* self, Body body) {
  const Handle& handle = HandleOf(self);
  if (!RunsHere(handle)) return PassTo(self, "_run", std::move(body));
  SignalScope scope(*handle.module);
  return scope.Finish(body());
}

}  // namespace strata::python
