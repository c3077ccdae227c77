// Iterator.__next__ and Iterator.seek.
#include <algorithm>

#include "bindings/python/core/arguments.h"
#include "bindings/python/core/handle.h"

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
    if (page != nullptr) free_page(page);
    if (result != nullptr) free_page = handle.module->free;
    page = result;
    unread = result == nullptr ? 0 : result->record_count;
  }

  Handle handle;
  const strata_result* page;
  // A copy: at exit the collector may destroy the module before this object.
  decltype(&strata_free) free_page;
  size_t unread;  // records at the end of the page
  size_t limit;   // of the last page; 0 at the start and after a seek
  bool reverse;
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
  it.limit = std::clamp(2 * it.limit, kFirstPage, kLargestPage);
  const strata_result* page = nullptr;
  if (!Call(module, it.reverse ? module.prev : module.next, it.c_iterator(),
            it.limit, &page)) {
    return nullptr;
  }
  it.SetPage(page);
  return Py_NewRef(Py_None);
}

PyObject* DiscardPage(PyObject* self, PyObject* /*unused*/) {
  IteratorOf(self).SetPage(nullptr);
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
  it.limit = 0;
  if (!Call(module, it.reverse ? module.seek_for_prev : module.seek,
            it.c_iterator(), Borrow(key.get()))) {
    return nullptr;
  }
  return Py_NewRef(self);
}

void DeallocateIterator(PyObject* self) {
  IteratorOf(self).SetPage(nullptr);
  DeallocateHandle(self);
}

PyMethodDef iterator_methods[] = {
    {"seek", AsMethod(SeekIterator<false>), kFastCall,
     "seek($self, key)\n--\n\n"
     "Continues at the first key >= `key`; in reverse, at the last key <= "
     "`key`. Returns the iterator."},
    {"_seek", AsMethod(SeekIterator<true>), kFastCall, nullptr},
    {"_load_page", LoadPage, METH_NOARGS, nullptr},
    {"_discard_page", DiscardPage, METH_NOARGS, nullptr},
    {}};
PyMemberDef iterator_members[] = {
    {"_reverse", T_BOOL, offsetof(IteratorObject, reverse), 0, nullptr},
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

PyType_Spec iterator_spec = {"strata._core.Iterator", sizeof(IteratorObject), 0,
                             kTypeFlags, iterator_slots};

}  // namespace strata::python
