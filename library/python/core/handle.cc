#include "library/python/core/handle.h"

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

PyMethodDef handle_methods[] = {
    {"_attach", AsMethod(Attach), METH_METHOD | kFastCall, nullptr}, {}};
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
  reinterpret_cast<freefunc>(PyType_GetSlot(type, Py_tp_free))(self);
  Py_DECREF(reinterpret_cast<PyObject*>(type));
}

}  // namespace strata::python
