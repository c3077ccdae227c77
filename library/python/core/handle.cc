#include "library/python/core/handle.h"

#include <utility>

#include "library/python/core/arguments.h"

namespace strata::python {
namespace {

PyObject* Attach(PyObject* self, PyTypeObject* defining_class,
                 PyObject* const* args, Py_ssize_t count, PyObject* keywords) {
  static constexpr const char* kNames[] = {"address", "direct", "shared"};
  PyObject* values[3] = {};
  if (!Parse({"_attach", kNames, 3}, args, count, keywords, values))
    return nullptr;
  Handle& handle = HandleOf(self);
  handle.module = static_cast<Module*>(PyType_GetModuleState(defining_class));
  handle.c_handle = PyLong_AsVoidPtr(values[0]);
  handle.direct = values[1] == Py_True;
  handle.shared = values[2] == Py_True;
  return PyErr_Occurred() == nullptr ? Py_NewRef(Py_None) : nullptr;
}

// Freeing a transaction may wait for its store.
void FreeWithoutGil(decltype(&strata_free) free, const void* c_handle) {
  PyThreadState* const thread = PyEval_SaveThread();
  free(c_handle);
  PyEval_RestoreThread(thread);
}

// The capsule has the function, because at exit the collector may destroy the
// module first.
void FreeOwned(PyObject* capsule) {
  FreeWithoutGil(
      reinterpret_cast<decltype(&strata_free)>(PyCapsule_GetContext(capsule)),
      PyCapsule_GetPointer(capsule, nullptr));
}

// The library ignores a second free.
PyObject* CloseHandle(PyObject* self, PyObject* /*unused*/) {
  Handle& handle = HandleOf(self);
  handle.closed = true;
  if (handle.owner != nullptr) PyCapsule_SetDestructor(handle.owner, nullptr);
  if (handle.module != nullptr)
    FreeWithoutGil(handle.module->free, handle.c_handle);
  return Py_NewRef(Py_None);
}

PyObject* AddressOfHandle(PyObject* self, PyObject* /*unused*/) {
  return CheckOpen(self) ? PyLong_FromVoidPtr(HandleOf(self).c_handle)
                         : nullptr;
}

PyMethodDef handle_methods[] = {
    {"_attach", AsMethod(Attach), METH_METHOD | kFastCall, nullptr},
    {"_address", AddressOfHandle, METH_NOARGS, nullptr},
    {"_free", CloseHandle, METH_NOARGS, nullptr},
    {}};
PyMemberDef handle_members[] = {
    {"_closed", T_BOOL, offsetof(Handle, closed), 0, nullptr}, {}};
PyType_Slot handle_slots[] = {
    {Py_tp_dealloc, reinterpret_cast<void*>(DeallocateHandle)},
    {Py_tp_methods, handle_methods},
    {Py_tp_members, handle_members},
    {}};

}  // namespace

PyType_Spec handle_spec = {"strata._core.Handle", sizeof(Handle), 0, kTypeFlags,
                           handle_slots};

bool Handle::Own(const Handle& parent, void* created) {
  PyObject* const capsule = PyCapsule_New(created, nullptr, FreeOwned);
  if (capsule == nullptr) {
    FreeWithoutGil(parent.module->free, created);
    return false;
  }
  PyCapsule_SetContext(capsule, reinterpret_cast<void*>(parent.module->free));
  Adopt(parent, created, capsule);
  return true;
}

void Handle::Adopt(const Handle& parent, void* created, PyObject* its_owner) {
  module = parent.module;
  direct = parent.direct;
  shared = parent.shared;
  c_handle = created;
  const Ref replaced(std::exchange(owner, its_owner));
}

void RaiseUnusable(PyObject* self) {
  // Resource._handle raises ClosedError.
  if (HandleOf(self).closed && !Ref(PyObject_GetAttrString(self, "_handle"))) {
    return;
  }
  PyErr_Format(PyExc_TypeError, "%R was not initialized", self);
}

void DeallocateHandle(PyObject* self) {
  PyTypeObject* const type = Py_TYPE(self);
  HandleOf(self).records.Clear();
  Py_CLEAR(HandleOf(self).owner);
  reinterpret_cast<freefunc>(PyType_GetSlot(type, Py_tp_free))(self);
  Py_DECREF(reinterpret_cast<PyObject*>(type));
}

}  // namespace strata::python
