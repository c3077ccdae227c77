#pragma once

#include <cstdint>

#include "library/python/core/module.h"

// Converts the results of the C library to the classes of strata/_results.py.
namespace strata::python {

// The revision of a write, or None for 0, which means that it changed nothing.
Ref RevisionOrNone(int64_t revision);

// Returns the strata.Response to `op`.
PyObject* NewResponse(const Module& module, const strata_op& op,
                      const strata_result& result);

// changes(address): returns the list of strata.Change in a strata_result.
PyObject* ConvertChanges(PyObject* module, PyObject* address);

}  // namespace strata::python
