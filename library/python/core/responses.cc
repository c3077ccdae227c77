#include "library/python/core/responses.h"

#include <algorithm>
#include <utility>

#include "library/python/core/records.h"

namespace strata::python {
namespace {

Ref Number(int64_t number) { return Ref(PyLong_FromLongLong(number)); }

// A field is null if it could not be created.
template <size_t kFields>
Ref NewDataclass(const Dataclass& type, const Ref (&fields)[kFields]) {
  if (std::ranges::contains(fields, nullptr, &Ref::get)) return nullptr;
  Ref object(
      PyType_GenericAlloc(reinterpret_cast<PyTypeObject*>(type.type), 0));
  for (Py_ssize_t i = 0; object && i < Py_ssize_t{kFields}; ++i) {
    // A frozen dataclass initializes itself with the generic setter too.
    if (PyObject_GenericSetAttr(object.get(), PyTuple_GetItem(type.fields, i),
                                fields[i].get()) != 0) {
      return nullptr;
    }
  }
  return object;
}

Ref RecordOrNone(const Module& module, const strata_record* record) {
  return record == nullptr ? Share(Py_None) : Ref(NewRecord(module, *record));
}

bool HasWrite(const strata_op& op) {
  if (op.type != STRATA_TXN) return op.type != STRATA_RANGE;
  return std::any_of(op.success, op.success + op.success_count, HasWrite) ||
         std::any_of(op.failure, op.failure + op.failure_count, HasWrite);
}

bool HasChanged(const strata_result* result) {
  if (result->type == STRATA_DELETE) return result->count > 0;
  return result->type == STRATA_PUT ||
         std::any_of(result->responses,
                     result->responses + result->response_count, HasChanged);
}

// `idle` is for a transaction that has a write, but changed nothing. The
// store's revision is then another writer's.
Ref ResponseOf(const Module& module, const strata_result& result, bool idle) {
  if (result.type == STRATA_PUT) {
    return NewDataclass(
        module.put_result,
        {Number(result.revision),
         RecordOrNone(module,
                      result.record_count == 0 ? nullptr : result.records)});
  }
  if (result.type == STRATA_TXN) {
    Ref responses(PyList_New(0));
    for (size_t i = 0; responses && i < result.response_count; ++i) {
      const Ref each = ResponseOf(module, *result.responses[i], false);
      if (!each || PyList_Append(responses.get(), each.get()) != 0)
        return nullptr;
    }
    return NewDataclass(
        module.txn_result,
        {RevisionOrNone(idle ? 0 : result.revision),
         Ref(PyBool_FromLong(result.succeeded)), std::move(responses)});
  }
  Ref records(NewRecords(module, {result.records, result.record_count}));
  if (result.type == STRATA_DELETE) {
    return NewDataclass(
        module.delete_result,
        {RevisionOrNone(result.count == 0 ? 0 : result.revision),
         Number(result.count), std::move(records)});
  }
  return NewDataclass(
      module.range_result,
      {Number(result.revision), std::move(records), Number(result.count),
       Ref(PyBool_FromLong(result.more))});
}

Ref TimeOrNone(const Module& module, int64_t time_us) {
  if (time_us == 0) return Share(Py_None);
  const Ref number = Number(time_us);
  return Ref(number ? PyObject_CallFunctionObjArgs(module.from_microseconds,
                                                   number.get(), nullptr)
                    : nullptr);
}

Ref NameOrNone(strata_bytes name) {
  return name.size == 0 ? Share(Py_None)
                        : Ref(PyUnicode_DecodeUTF8(name.data, name.size,
                                                   "backslashreplace"));
}

}  // namespace

Ref RevisionOrNone(int64_t revision) {
  return revision == 0 ? Share(Py_None) : Number(revision);
}

PyObject* NewResponse(const Module& module, const strata_op& op,
                      const strata_result& result) {
  return ResponseOf(module, result, !HasChanged(&result) && HasWrite(op))
      .release();
}

PyObject* ConvertChanges(PyObject* self, PyObject* address) {
  const Module& module = StateOf(self);
  const auto* const result =
      static_cast<const strata_result*>(PyLong_AsVoidPtr(address));
  const strata_bytes* authors = nullptr;
  const strata_expiry* expiries = nullptr;
  if (result == nullptr ||
      !Check(module, module.result_authors(result, &authors)) ||
      !Check(module, module.result_expiries(result, &expiries))) {
    return nullptr;
  }
  Ref changes(PyList_New(0));
  Ref time, user, by;  // the changes of a revision share these
  for (size_t i = 0; changes && i < result->record_count; ++i) {
    LetOthersRun(i);
    const strata_record& record = result->records[i];
    if (i == 0 || record.mod_revision != result->records[i - 1].mod_revision) {
      time = TimeOrNone(module, result->stamps[i].time_us);
      if (time) user = NameOrNone(result->stamps[i].user);
      if (user) by = NameOrNone(authors ? authors[i] : strata_bytes{});
      if (!time || !user || !by) return nullptr;
    }
    const strata_expiry expiry = expiries ? expiries[i] : strata_expiry{};
    Ref deadline = TimeOrNone(module, expiry.time_us);
    if (!deadline) return nullptr;
    const Ref change = NewDataclass(
        module.change,
        {RecordOrNone(module, &record), Ref(PyBool_FromLong(record.deleted)),
         RecordOrNone(module, record.previous), Share(time.get()),
         Share(user.get()), std::move(deadline),
         Ref(PyBool_FromLong(expiry.expired)), Share(by.get())});
    if (!change || PyList_Append(changes.get(), change.get()) != 0)
      return nullptr;
  }
  return changes.release();
}

}  // namespace strata::python
