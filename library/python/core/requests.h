#pragma once

#include "library/python/core/arguments.h"

namespace strata::python {

// An operation, from the positional arguments that strata/_core.pyi shows for
// the function of the same name.
struct Request {
  using Conversion = bool (Request::*)(const Module& module, PyObject* args);

  bool Put(const Module& module, PyObject* args);
  bool Delete(const Module& module, PyObject* args);
  bool Range(const Module& module, PyObject* args);
  bool Txn(const Module& module, PyObject* args);
  // The only argument is an encoding.
  bool Encoded(const Module& module, PyObject* args);

  strata_op op = {};
  Ref held[2];  // the objects into which `op` points
};

// An encoding is a tuple. Its first item is a bytes object with a strata_op or
// a strata_compare, and the others hold the memory into which that points.
PyObject* Encode(PyObject* module, PyObject* args, Request::Conversion convert);
template <Request::Conversion kConvert>
PyObject* Encode(PyObject* module, PyObject* args) {
  return Encode(module, args, kConvert);
}
PyObject* EncodeCompare(PyObject* module, PyObject* args);

}  // namespace strata::python
