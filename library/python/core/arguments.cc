#include "library/python/core/arguments.h"

#include <algorithm>

namespace strata::python {
namespace {

bool SetKeyword(const Signature& signature, PyObject* name, PyObject* value,
                PyObject** values) {
  for (size_t i = 0; i < signature.names.size(); ++i) {
    if (PyUnicode_CompareWithASCIIString(name, signature.names[i]) != 0) {
      continue;
    }
    if (values[i] != nullptr) {
      PyErr_Format(PyExc_TypeError, "%s() got multiple values for argument %R",
                   signature.function, name);
      return false;
    }
    values[i] = value;
    return true;
  }
  PyErr_Format(PyExc_TypeError, "%s() got an unexpected keyword argument %R",
               signature.function, name);
  return false;
}

bool ToInt64(PyObject* value, const char* name, int64_t* number) {
  int overflow = 0;
  *number = PyLong_AsLongLongAndOverflow(value, &overflow);
  if (overflow != 0)
    PyErr_Format(PyExc_OverflowError, "%s must fit into 64 bits", name);
  return *number != -1 || PyErr_Occurred() == nullptr;
}

}  // namespace

bool Parse(const Signature& signature, PyObject* const* args, Py_ssize_t count,
           PyObject* keywords, PyObject** values) {
  if (count > signature.required) {
    // Python counts `self`.
    PyErr_Format(PyExc_TypeError,
                 "%s() takes %zd positional arguments but %zd were given",
                 signature.function, signature.required + 1, count + 1);
    return false;
  }
  std::copy_n(args, count, values);
  for (Py_ssize_t i = 0; keywords != nullptr && i < Py_SIZE(keywords); ++i) {
    PyObject* const name = PyTuple_GetItem(keywords, i);
    if (!SetKeyword(signature, name, args[count + i], values)) return false;
  }
  for (Py_ssize_t i = count; i < signature.required; ++i) {
    if (values[i] != nullptr) continue;
    PyErr_Format(PyExc_TypeError, "%s() missing required argument '%s'",
                 signature.function, signature.names[i]);
    return false;
  }
  return true;
}

bool ToInteger(const Module& module, PyObject* value, const char* name,
               int64_t* number) {
  if (value == nullptr) return true;
  if (PyLong_CheckExact(value)) return ToInt64(value, name, number);
  const Ref exact(
      PyObject_CallMethod(module.native, "to_int", "Os", value, name));
  return exact && ToInt64(exact.get(), name, number);
}

bool ToLease(const Module& module, PyObject* value, int64_t* lease) {
  if (value == nullptr || value == Py_None) return true;
  if (PyLong_CheckExact(value)) return ToInt64(value, "lease", lease);
  const Ref number(
      PyObject_CallMethod(module.native, "lease_id", "(O)", value));
  return number && ToInt64(number.get(), "lease", lease);
}

bool ToTtl(const Module& module, PyObject* value, int64_t* ttl_ms) {
  if (value == nullptr || value == Py_None) return true;
  // Whole seconds are common, and Python code would take as long as the put.
  if (PyLong_CheckExact(value) || PyFloat_CheckExact(value)) {
    const double seconds = PyFloat_AsDouble(value);
    if (seconds >= 1 && seconds <= 1e9 &&
        seconds == static_cast<double>(static_cast<int64_t>(seconds))) {
      *ttl_ms = 1000 * static_cast<int64_t>(seconds);
      return true;
    }
    PyErr_Clear();  // of an int that is too large for a float
  }
  const Ref number(
      PyObject_CallMethod(module.units, "ttl_milliseconds", "(O)", value));
  return number && ToInt64(number.get(), "ttl", ttl_ms);
}

}  // namespace strata::python
