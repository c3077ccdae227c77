#include "library/python/core/requests.h"

#include <utility>

#include "library/python/core/selection.h"

namespace strata::python {
namespace {

template <typename Struct>
const Struct& StructOf(PyObject* encoding) {
  return *reinterpret_cast<const Struct*>(
      PyBytes_AsString(PyTuple_GetItem(encoding, 0)));
}

// No other process could use the pointers, and `module` makes pickle refuse.
template <typename Struct>
PyObject* NewEncoding(PyObject* module, const Struct& fields, const Ref& first,
                      const Ref& second) {
  const Ref bytes(PyBytes_FromStringAndSize(
      reinterpret_cast<const char*>(&fields), sizeof(fields)));
  return bytes ? PyTuple_Pack(4, bytes.get(), first.get(),
                              second ? second.get() : Py_None, module)
               : nullptr;
}

// Copies the structs of a tuple of encodings into an array, which joins `held`.
template <typename Struct>
bool ToArray(PyObject* encodings, PyObject* held, const Struct** array,
             size_t* count) {
  *count = PyTuple_Size(encodings);
  if (*count == 0) return true;
  const Ref bytes(PyBytes_FromStringAndSize(nullptr, *count * sizeof(Struct)));
  if (!bytes || PyList_Append(held, bytes.get()) != 0) return false;
  auto* const structs =
      reinterpret_cast<Struct*>(PyBytes_AsString(bytes.get()));
  for (size_t i = 0; i < *count; ++i)
    structs[i] = StructOf<Struct>(PyTuple_GetItem(encodings, i));
  *array = structs;
  return true;
}

void Select(Selection keys, int type, Request* request) {
  request->op = keys.ToOp(type);
  request->held[0] = std::move(keys.key);
  request->held[1] = std::move(keys.end);
}

}  // namespace

bool Request::Put(const Module& module, PyObject* args) {
  PyObject* values[4] = {};
  int keep_lease = 0, keep_value = 0, previous = 0;
  PutArguments put;
  if (PyArg_ParseTuple(args, "OOOOp|pp", &values[0], &values[1], &values[2],
                       &values[3], &keep_lease, &keep_value, &previous) == 0 ||
      !put.Convert(module, values)) {
    return false;
  }
  op.type = STRATA_PUT;
  op.flags = keep_lease * STRATA_IGNORE_LEASE |
             keep_value * STRATA_IGNORE_VALUE | previous * STRATA_PREVIOUS |
             (put.ttl_ms != 0 ? STRATA_TTL : 0);
  op.key = Borrow(put.key.get());
  op.value = Borrow(put.value.get());
  op.lease = put.lease;
  op.ttl_ms = put.ttl_ms;
  held[0] = std::move(put.key);
  held[1] = std::move(put.value);
  return true;
}

bool Request::Delete(const Module& module, PyObject* args) {
  PyObject *key = nullptr, *prefix = nullptr, *begin = nullptr, *end = nullptr;
  int previous = 0;
  Selection keys;
  if (PyArg_ParseTuple(args, "OOOO|p", &key, &prefix, &begin, &end,
                       &previous) == 0 ||
      !keys.Convert(module, key, prefix, begin, end)) {
    return false;
  }
  Select(std::move(keys), STRATA_DELETE, this);
  op.flags = previous * STRATA_PREVIOUS;
  return true;
}

bool Request::Range(const Module& module, PyObject* args) {
  static constexpr std::pair<const char*, int64_t strata_op::*> kNumbers[] = {
      {"limit", &strata_op::limit},
      {"revision", &strata_op::revision},
      {"min_mod_revision", &strata_op::min_mod_revision},
      {"max_mod_revision", &strata_op::max_mod_revision},
      {"min_create_revision", &strata_op::min_create_revision},
      {"max_create_revision", &strata_op::max_create_revision}};
  PyObject *key = nullptr, *prefix = Py_None, *begin = Py_None, *end = Py_None;
  PyObject* numbers[std::size(kNumbers)] = {};
  int sort_by = STRATA_KEY, reverse = 0, keys_only = 0, count_only = 0;
  int uncounted = 0;
  Selection keys;
  if (PyArg_ParseTuple(args, "O|OOOOpOipppOOOO", &key, &prefix, &begin, &end,
                       &numbers[0], &reverse, &numbers[1], &sort_by, &keys_only,
                       &count_only, &uncounted, &numbers[2], &numbers[3],
                       &numbers[4], &numbers[5]) == 0 ||
      !keys.Convert(module, key, prefix, begin, end)) {
    return false;
  }
  Select(std::move(keys), STRATA_RANGE, this);
  op.sort_by = sort_by;
  op.flags = reverse * STRATA_DESCENDING | keys_only * STRATA_KEYS_ONLY |
             count_only * STRATA_COUNT_ONLY | uncounted * STRATA_UNCOUNTED;
  for (size_t i = 0; const auto& [name, field] : kNumbers) {
    if (!ToInteger(module, numbers[i++], name, &(op.*field))) return false;
  }
  return true;
}

bool Request::Txn(const Module& /*module*/, PyObject* args) {
  PyObject *when = nullptr, *then = nullptr, *otherwise = nullptr;
  if (PyArg_ParseTuple(args, "O!O!O!", &PyTuple_Type, &when, &PyTuple_Type,
                       &then, &PyTuple_Type, &otherwise) == 0) {
    return false;
  }
  op.type = STRATA_TXN;
  held[0].reset(Py_NewRef(args));
  held[1].reset(PyList_New(0));
  PyObject* const arrays = held[1].get();
  return arrays != nullptr &&
         ToArray(when, arrays, &op.compares, &op.compare_count) &&
         ToArray(then, arrays, &op.success, &op.success_count) &&
         ToArray(otherwise, arrays, &op.failure, &op.failure_count);
}

bool Request::Encoded(const Module& /*module*/, PyObject* args) {
  PyObject* encoding = nullptr;
  if (PyArg_ParseTuple(args, "O!", &PyTuple_Type, &encoding) == 0) return false;
  op = StructOf<strata_op>(encoding);
  held[0].reset(Py_NewRef(encoding));
  return true;
}

PyObject* Encode(PyObject* module, PyObject* args,
                 Request::Conversion convert) {
  Request request;
  return (request.*convert)(StateOf(module), args)
             ? NewEncoding(module, request.op, request.held[0], request.held[1])
             : nullptr;
}

PyObject* EncodeCompare(PyObject* module, PyObject* args) {
  const Module& state = StateOf(module);
  PyObject *key = nullptr, *prefix = nullptr, *begin = nullptr, *end = nullptr;
  PyObject* operand = nullptr;
  strata_compare compare = {};
  Selection keys;
  if (PyArg_ParseTuple(args, "OOOOiiO", &key, &prefix, &begin, &end,
                       &compare.field, &compare.relation, &operand) == 0 ||
      !keys.Convert(state, key, prefix, begin, end)) {
    return nullptr;
  }
  compare.key = Borrow(keys.key.get());
  if (keys.end) compare.end = Borrow(keys.end.get());
  if (compare.field != STRATA_VALUE) {
    return ToInteger(state, operand, "operand", &compare.number)
               ? NewEncoding(module, compare, keys.key, keys.end)
               : nullptr;
  }
  const Ref value = ToBytes(state, operand, "operand");
  const Ref both(value ? PyTuple_Pack(2, keys.key.get(), value.get())
                       : nullptr);
  if (!both) return nullptr;
  compare.value = Borrow(value.get());
  return NewEncoding(module, compare, both, keys.end);
}

}  // namespace strata::python
