#include "library/python/core/records.h"

#include <utility>

namespace strata::python {
namespace {

using Numbers = RecordPool::Numbers;

constexpr Py_ssize_t kFirstNumber = 2;
constexpr Py_ssize_t kRecordFields = 6;
// The pool does not keep larger records alive.
constexpr size_t kPooledBytesMax = 16 << 10;

Numbers NumbersOf(const strata_record& source) {
  return {source.create_revision, source.mod_revision, source.version,
          source.lease};
}

PyObject* NewBytes(strata_bytes bytes) {
  return PyBytes_FromStringAndSize(bytes.data, bytes.size);
}

PyObject* Allocate(PyObject* type, Py_ssize_t items) {
  return PyType_GenericAlloc(reinterpret_cast<PyTypeObject*>(type), items);
}

// Takes ownership of `item`, which is null if it could not be created.
bool SetField(PyObject* tuple, Py_ssize_t index, PyObject* item) {
  return item != nullptr && PyTuple_SetItem(tuple, index, item) == 0;
}

// Sets the numbers that differ from `old`, or all if that is null. Equal
// neighbors, such as the revisions of a key that was put once, share an object.
inline bool SetNumbers(PyObject* tuple, const Numbers& numbers,
                       const Numbers* old) {
  PyObject* item = nullptr;
  int64_t item_number = 0;
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (old != nullptr && (*old)[i] == numbers[i]) continue;
    if (item != nullptr && item_number == numbers[i]) {
      Py_INCREF(item);
    } else {
      item_number = numbers[i];
      item = PyLong_FromLongLong(item_number);
    }
    if (!SetField(tuple, kFirstNumber + i, item)) return false;
  }
  return true;
}

// tuple.__new__(type, fields), which initializes all that a tuple has.
PyObject* ConstructTuple(PyObject* type, PyObject* fields) {
  const Ref args(PyTuple_Pack(1, fields));
  if (!args) return nullptr;
  const auto construct =
      reinterpret_cast<newfunc>(PyType_GetSlot(&PyTuple_Type, Py_tp_new));
  return construct(reinterpret_cast<PyTypeObject*>(type), args.get(), nullptr);
}

}  // namespace

PyObject* NewRecord(const Module& module, const strata_record& source) {
  const Numbers numbers = NumbersOf(source);
  Ref key(NewBytes(source.key));
  if (!key) return nullptr;
  Ref value(NewBytes(source.value));
  if (!value) return nullptr;
  // Allocating a tuple may start the garbage collector.
  Ref record(module.plain_tuples ? Allocate(module.record_type, kRecordFields)
                                 : PyTuple_New(kRecordFields));
  if (!record || !SetField(record.get(), 0, key.release()) ||
      !SetField(record.get(), 1, value.release()) ||
      !SetNumbers(record.get(), numbers, nullptr)) {
    return nullptr;
  }
  if (!module.plain_tuples) {
    record.reset(ConstructTuple(module.record_type, record.get()));
  }
  if (record) PyObject_GC_UnTrack(record.get());  // it cannot be in a cycle
  return record.release();
}

PyObject* NewRecords(const Module& module,
                     std::span<const strata_record> sources) {
  Ref list(PyList_New(0));
  for (size_t i = 0; list && i < sources.size(); ++i) {
    LetOthersRun(i);
    const bool missing = sources[i].deleted != 0 && sources[i].key.size == 0;
    const Ref record(missing ? Py_NewRef(Py_None)
                             : NewRecord(module, sources[i]));
    if (!record || PyList_Append(list.get(), record.get()) != 0) return nullptr;
  }
  return list.release();
}

// A frozen dataclass initializes itself with the generic setter too.
PyObject* RecordPool::GetPutResult(const Module& module, int64_t revision) {
  const Ref number(PyLong_FromLongLong(revision));
  if (!number) return nullptr;
  if (put_result_ == nullptr || Py_REFCNT(put_result_) != 1) {
    Ref created(Allocate(module.put_result.type, 0));
    if (!created || PyObject_GenericSetAttr(created.get(), module.previous_name,
                                            Py_None) != 0) {
      return nullptr;
    }
    const Ref replaced(std::exchange(put_result_, created.release()));
  }
  if (PyObject_GenericSetAttr(put_result_, module.revision_name,
                              number.get()) != 0) {
    return nullptr;
  }
  Py_INCREF(put_result_);
  return put_result_;
}

PyObject* RecordPool::Get(const Module& module, const strata_record& source) {
  if (!module.plain_tuples ||
      source.key.size + source.value.size > kPooledBytesMax) {
    return NewRecord(module, source);
  }
  const Numbers numbers = NumbersOf(source);
  Slot& slot = slots_[turn_++ % slots_.size()];
  if (slot.record == nullptr || Py_REFCNT(slot.record) != 1) {
    PyObject* const record = NewRecord(module, source);
    if (record == nullptr) return nullptr;
    const Ref replaced(std::exchange(slot.record, record));
  } else if (!SetField(slot.record, 0, NewBytes(source.key)) ||
             !SetField(slot.record, 1, NewBytes(source.value)) ||
             !SetNumbers(slot.record, numbers, &slot.numbers)) {
    Clear();
    return nullptr;
  }
  slot.numbers = numbers;
  Py_INCREF(slot.record);
  return slot.record;
}

void RecordPool::Clear() {
  for (Slot& slot : slots_) Py_CLEAR(slot.record);
  Py_CLEAR(put_result_);
}

}  // namespace strata::python
