#pragma once

#include "library/python/core/arguments.h"

namespace strata::python {

// The fields `key` and `end` of a C request, as bytes objects.
struct Selection {
  // From the arguments of these names, of which either `one` or another is not
  // None. A range has the keys that start with `prefix` and are in [begin,
  // end).
  bool Convert(const Module& module, PyObject* one, PyObject* prefix,
               PyObject* begin, PyObject* limit);
  strata_op ToOp(int type) const {
    strata_op op = {};
    op.type = type;
    op.key = Borrow(key.get());
    if (end) op.end = Borrow(end.get());
    return op;
  }

  Ref key;
  Ref end;  // null for one key; "\0" for no bound
};

// select(key, prefix, begin, end): returns the fields, with b"" for null.
PyObject* SelectKeys(PyObject* module, PyObject* args);

}  // namespace strata::python
