#include "library/python/core/iterator.h"

#include <algorithm>
#include <utility>

namespace strata::python {
namespace {

// The fields are used only under the GIL, so a program that shares an iterator
// between threads may lose records, but cannot corrupt memory.
struct IteratorObject {
  strata_iterator* c_iterator() const {
    return static_cast<strata_iterator*>(handle.c_handle);
  }

  // Takes ownership of `result`, which may be null.
  void SetPage(const strata_result* result) {
    if (page != nullptr) free_object(page);
    page = result;
    unread = result == nullptr ? 0 : result->record_count;
  }

  void Release() {
    SetPage(nullptr);
    if (free_object != nullptr) free_object(handle.c_handle);
  }

  Handle handle;
  const strata_result* page;
  // A copy: at exit the collector may destroy the module before this object.
  decltype(&strata_free) free_object;
  size_t unread;  // records at the end of the page
  size_t limit;   // of the next page
  size_t taken;   // records since the last seek
  bool reverse;
  bool stepwise;     // a page has one record
  bool interrupted;  // _dispatch sets it, and then raises AbortedError
};

IteratorObject& IteratorOf(PyObject* self) {
  return *reinterpret_cast<IteratorObject*>(self);
}

PyObject* LoadPage(PyObject* self, PyObject* /*unused*/) {
  if (!CheckOpen(self)) return nullptr;
  IteratorObject& it = IteratorOf(self);
  const Module& module = *it.handle.module;
  it.SetPage(nullptr);
  const size_t limit = it.stepwise ? 1 : it.limit;
  it.limit = std::clamp(2 * limit, kFirstPage, kLargestPage);
  const strata_result* page = nullptr;
  if (!Call(module, it.reverse ? module.prev : module.next, it.c_iterator(),
            limit, &page)) {
    return nullptr;
  }
  it.SetPage(page);
  return Py_NewRef(Py_None);
}

PyObject* ReleaseIterator(PyObject* self, PyObject* /*unused*/) {
  IteratorOf(self).Release();
  return Py_NewRef(Py_None);
}

PyObject* NextRecord(PyObject* self) {
  if (!CheckOpen(self)) return nullptr;
  IteratorObject& it = IteratorOf(self);
  if (it.unread == 0 || it.interrupted) {
    // list(iterator) runs no bytecode, so nothing else would notice Ctrl-C.
    if (PyErr_CheckSignals() != 0) return nullptr;
    const Ref loaded(it.handle.direct ? LoadPage(self, nullptr)
                                      : PyObject_CallMethod(self, "_dispatch",
                                                            "s", "_load_page"));
    if (!loaded || it.unread == 0) return nullptr;  // an error, or the end
  }
  const size_t index = it.page->record_count - it.unread--;
  ++it.taken;
  PyObject* const record =
      it.handle.records.Get(*it.handle.module, it.page->records[index]);
  // After a MemoryError, the next call returns this record.
  if (record == nullptr && it.page != nullptr &&
      it.unread < it.page->record_count) {
    ++it.unread;
  }
  return record;
}

template <bool kDispatched>
PyObject* SeekIterator(PyObject* self, PyObject* const* args, Py_ssize_t count,
                       PyObject* keywords) {
  static constexpr const char* kNames[] = {"key"};
  static constexpr Signature kSignature = {"Iterator.seek", kNames, 1};
  PyObject* value = nullptr;
  if (!Parse(kSignature, args, count, keywords, &value) || !CheckOpen(self)) {
    return nullptr;
  }
  IteratorObject& it = IteratorOf(self);
  const Module& module = *it.handle.module;
  const Ref key = ToBytes(module, value, "key");
  if (!key) return nullptr;
  if (!kDispatched && !it.handle.direct) {
    return PyObject_CallMethod(self, "_dispatch", "sO", "_seek", key.get());
  }
  it.SetPage(nullptr);
  // A program tends to read the same number of records after each seek.
  const size_t taken = std::exchange(it.taken, 0);
  it.limit = taken == 0 ? kFirstPage : std::min(taken, kFirstPage);
  if (!Call(module, it.reverse ? module.seek_for_prev : module.seek,
            it.c_iterator(), Borrow(key.get()))) {
    return nullptr;
  }
  return Py_NewRef(self);
}

void DeallocateIterator(PyObject* self) {
  IteratorOf(self).Release();
  DeallocateHandle(self);
}

PyMethodDef iterator_methods[] = {
    {"seek", AsMethod(SeekIterator<false>), kFastCall,
     "seek($self, key)\n--\n\n"
     "Continues at the first key >= `key`; in reverse, at the last key <= "
     "`key`. Returns the iterator."},
    {"_seek", AsMethod(SeekIterator<true>), kFastCall, nullptr},
    {"_load_page", LoadPage, METH_NOARGS, nullptr},
    {"_release", ReleaseIterator, METH_NOARGS, nullptr},
    {}};
PyMemberDef iterator_members[] = {
    {"_interrupted", T_BOOL, offsetof(IteratorObject, interrupted), 0, nullptr},
    {}};
PyType_Slot iterator_slots[] = {
    {Py_tp_dealloc, reinterpret_cast<void*>(DeallocateIterator)},
    {Py_tp_iter, reinterpret_cast<void*>(PyObject_SelfIter)},
    {Py_tp_iternext, reinterpret_cast<void*>(NextRecord)},
    {Py_tp_methods, iterator_methods},
    {Py_tp_members, iterator_members},
    {}};

}  // namespace

bool ScanArguments::Convert(const Module& module, PyObject* const* values) {
  strata_bytes* const fields[] = {&scan.prefix, &scan.begin, &scan.end};
  for (int i = 0; i < 3; ++i) {
    const bool unset = values[i] == nullptr || values[i] == Py_None;
    bounds[i] =
        unset ? Ref(Py_NewRef(Py_None)) : ToBytes(module, values[i], kNames[i]);
    if (!bounds[i]) return false;
    if (!unset) *fields[i] = Borrow(bounds[i].get());
  }
  // No key is below b"", but for the C API that is no bound.
  if (scan.end.data != nullptr && scan.end.size == 0) scan.end = {"\0", 1};
  const int backwards = values[4] == nullptr ? 0 : PyObject_IsTrue(values[4]);
  if (backwards < 0) return false;
  const int keys_only = values[5] == nullptr ? 0 : PyObject_IsTrue(values[5]);
  if (keys_only < 0) return false;
  const int skip_gaps = values[6] == nullptr ? 0 : PyObject_IsTrue(values[6]);
  if (skip_gaps < 0) return false;
  reverse = backwards != 0;
  scan.flags = keys_only != 0 ? STRATA_KEYS_ONLY : 0;
  if (skip_gaps != 0) scan.flags |= STRATA_SKIP_GAPS;
  return ToRevision(module, values[3], &scan.revision);
}

PyObject* ScanArguments::Dispatch(PyObject* source) const {
  return PyObject_CallMethod(
      source, "_dispatch", "sOOOLiII", "_iterator", bounds[0].get(),
      bounds[1].get(), bounds[2].get(), scan.revision, reverse ? 1 : 0,
      scan.flags & STRATA_KEYS_ONLY, scan.flags & STRATA_SKIP_GAPS);
}

PyObject* WrapIterator(PyObject* source, strata_iterator* iterator,
                       bool reverse, bool stepwise) {
  const Module& module = *HandleOf(source).module;
  const Ref type(PyObject_GetAttr(source, module.iterator_type_name));
  Ref self(
      type ? PyType_GenericAlloc(reinterpret_cast<PyTypeObject*>(type.get()), 0)
           : nullptr);
  if (!self) {
    module.free(iterator);
    return nullptr;
  }
  IteratorObject& it = IteratorOf(self.get());
  it.handle.module = &module;
  it.handle.c_handle = iterator;
  it.handle.direct = HandleOf(source).direct && !stepwise;
  it.stepwise = stepwise;
  it.free_object = module.free;
  it.limit = kFirstPage;
  it.reverse = reverse;
  int64_t revision = 0;
  if (!Check(module, module.iterator_revision(iterator, &revision))) {
    return nullptr;
  }
  const Ref number(PyLong_FromLongLong(revision));
  const bool ok =
      number &&
      PyObject_SetAttr(self.get(), module.revision_name, number.get()) == 0 &&
      PyObject_SetAttr(self.get(), module.store_name, source) == 0;
  return ok ? self.release() : nullptr;
}

PyType_Spec iterator_spec = {"strata._core.Iterator", sizeof(IteratorObject), 0,
                             kTypeFlags, iterator_slots};

}  // namespace strata::python
