#pragma once

#include <cstdint>
#include <span>

#include "library/python/core/module.h"

// Parses arguments. Exact bytes and ints are converted here; strata._native
// converts or rejects all other types.
namespace strata::python {

inline constexpr int kFastCall = METH_FASTCALL | METH_KEYWORDS;

// The first `required` parameters may be positional. The others are optional
// and keyword-only.
struct Signature {
  const char* function;
  std::span<const char* const> names;
  Py_ssize_t required;
};

// Sets values[i] to the borrowed argument for names[i] of a kFastCall method.
// REQUIRES: `values` has a null for each name.
bool Parse(const Signature& signature, PyObject* const* args, Py_ssize_t count,
           PyObject* keywords, PyObject** values);

// Returns a bytes object. A mutable buffer is copied, because other threads run
// during a call.
inline Ref ToBytes(const Module& module, PyObject* value, const char* name) {
  if (!PyBytes_CheckExact(value)) {
    return Ref(
        PyObject_CallMethod(module.native, "to_bytes", "Os", value, name));
  }
  Py_INCREF(value);
  return Ref(value);
}

// REQUIRES: `bytes` is a bytes object.
inline strata_bytes Borrow(PyObject* bytes) {
  return {PyBytes_AsString(bytes), static_cast<size_t>(Py_SIZE(bytes))};
}

// These leave the output unchanged if `value` is null.
bool ToInteger(const Module& module, PyObject* value, const char* name,
               int64_t* number);
inline bool ToRevision(const Module& module, PyObject* value,
                       int64_t* revision) {
  return ToInteger(module, value, "revision", revision);
}
bool ToLease(const Module& module, PyObject* value, int64_t* lease);
// Rejects a TTL that is not positive.
bool ToTtl(const Module& module, PyObject* value, int64_t* ttl_ms);

// The first four arguments of a put: key, value, lease and ttl.
struct PutArguments {
  bool Convert(const Module& module, PyObject* const* values) {
    key = ToBytes(module, values[0], "key");
    if (key) value = ToBytes(module, values[1], "value");
    return value && ToLease(module, values[2], &lease) &&
           ToTtl(module, values[3], &ttl_ms);
  }

  Ref key;
  Ref value;
  int64_t lease = 0;
  int64_t ttl_ms = 0;  // 0: none
};

}  // namespace strata::python
