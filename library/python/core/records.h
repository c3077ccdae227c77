#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "library/python/core/module.h"

namespace strata::python {

// Returns a strata.Record. `source` is read before any Python code can run,
// such as a finalizer that frees it.
PyObject* NewRecord(const Module& module, const strata_record& source);
// Returns a list of them, with None for a key that strata_get_many has not
// found.
PyObject* NewRecords(const Module& module,
                     std::span<const strata_record> sources);

// Creating and destroying a Record costs more than reading it from the store.
// So, as zip() does with its tuples, this refills an earlier Record to which
// the program has no reference left. Zeroed memory is an empty pool.
class RecordPool {
 public:
  // The fields of a Record after its key and value.
  using Numbers = std::array<int64_t, 4>;

  // Like NewRecord.
  PyObject* Get(const Module& module, const strata_record& source);
  // Returns a PutResult, which is reused in the same way.
  PyObject* GetPutResult(const Module& module, int64_t revision);
  void Clear();

 private:
  struct Slot {
    PyObject* record;
    Numbers numbers;  // that the record has
  };

  // Two, because a loop variable holds one while the next is read.
  std::array<Slot, 2> slots_;
  size_t turn_;
  PyObject* put_result_;
};

}  // namespace strata::python
