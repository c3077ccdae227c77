#pragma once

#include <type_traits>

#include "library/python/core/arguments.h"
#include "library/python/core/handle.h"

namespace strata::python {

inline constexpr char kNewIteratorHelp[] =
    "iterator($self, *, prefix=b'', begin=None, end=None, revision=0, "
    "reverse=False, keys_only=False, skip_gaps=False)\n--\n\n"
    "Iterates over a range at one revision. Later writes are not visible.\n\n"
    "`skip_gaps` leaves out the keys whose past is unknown. In a view, the "
    "view decides that.";

// The arguments of Db.iterator and View.iterator.
struct ScanArguments {
  static constexpr const char* kNames[] = {"prefix",   "begin",   "end",
                                           "revision", "reverse", "keys_only",
                                           "skip_gaps"};

  bool Convert(const Module& module, PyObject* const* values);
  // Calls source._iterator through _dispatch; see Handle::direct.
  PyObject* Dispatch(PyObject* source) const;

  Ref bounds[3];  // bytes or None; `scan` points into them
  strata_scan scan = {};
  bool reverse = false;
};

// Returns a source._iterator_type, which owns `iterator`. A `stepwise` one
// does not read ahead, and makes each move through _dispatch.
PyObject* WrapIterator(PyObject* source, strata_iterator* iterator,
                       bool reverse, bool stepwise = false);

template <typename CHandle, bool kDispatched>
PyObject* NewIterator(PyObject* self, PyObject* const* args, Py_ssize_t count,
                      PyObject* keywords) {
  static constexpr Signature kSignature = {"iterator", ScanArguments::kNames,
                                           kDispatched ? 7 : 0};
  PyObject* values[7] = {};
  const Handle& source = HandleOf(self);
  ScanArguments given;
  if (!Parse(kSignature, args, count, keywords, values) || !CheckOpen(self) ||
      !given.Convert(*source.module, values)) {
    return nullptr;
  }
  if (!kDispatched && !source.direct) return given.Dispatch(self);
  const auto create = [&](CHandle* handle, strata_iterator** iterator) {
    if constexpr (std::is_same_v<CHandle, strata_db>) {
      return source.module->db_iterator(handle, &given.scan, iterator);
    } else {
      return source.module->view_iterator(handle, &given.scan, iterator);
    }
  };
  return RunDirectly(source, [&]() -> PyObject* {
    strata_iterator* iterator = nullptr;
    if (!Call(*source.module, create, static_cast<CHandle*>(source.c_handle),
              &iterator)) {
      return nullptr;
    }
    return WrapIterator(self, iterator, given.reverse);
  });
}

}  // namespace strata::python
