#include "library/python/core/module.h"

#include <array>
#include <cstdint>
#include <cstring>

#include "library/python/core/arguments.h"
#include "library/python/core/handle.h"
#include "library/python/core/iterator.h"
#include "library/python/core/records.h"
#include "library/python/core/requests.h"
#include "library/python/core/responses.h"
#include "library/python/core/selection.h"
#include "library/python/core/signal_scope.h"

namespace strata::python {
namespace {

// records(address, count): NewRecords for an array of strata_record.
PyObject* ConvertRecords(PyObject* self, PyObject* args) {
  uint64_t address = 0;
  Py_ssize_t count = 0;
  if (PyArg_ParseTuple(args, "Kn", &address, &count) == 0) return nullptr;
  const auto* const records = reinterpret_cast<const strata_record*>(address);
  return NewRecords(StateOf(self), {records, records + count});
}

// keys(items): returns the items as bytes, and a bytes object with a
// strata_bytes for each. The latter points into the former.
PyObject* ConvertKeys(PyObject* self, PyObject* items) {
  const Ref source(PyObject_GetIter(items));
  const Ref keys(source ? PyList_New(0) : nullptr);
  if (!keys) return nullptr;
  // One by one, as a generator may reuse its buffer.
  while (const Ref item{PyIter_Next(source.get())}) {
    const Ref key = ToBytes(StateOf(self), item.get(), "key");
    if (!key || PyList_Append(keys.get(), key.get()) != 0) return nullptr;
  }
  if (PyErr_Occurred() != nullptr) return nullptr;
  const Py_ssize_t count = PyList_Size(keys.get());
  const Ref array(PyBytes_FromStringAndSize(
      nullptr, count * Py_ssize_t{sizeof(strata_bytes)}));
  if (!array) return nullptr;
  char* at = PyBytes_AsString(array.get());
  for (Py_ssize_t i = 0; i < count; ++i, at += sizeof(strata_bytes)) {
    const strata_bytes bytes = Borrow(PyList_GetItem(keys.get(), i));
    std::memcpy(at, &bytes, sizeof bytes);
  }
  return PyTuple_Pack(2, keys.get(), array.get());
}

// load(loader, pairs): strata_loader_put for each pair. No other thread may
// change the list.
PyObject* LoadPairs(PyObject* self, PyObject* args) {
  uint64_t address = 0;
  PyObject* pairs = nullptr;
  if (PyArg_ParseTuple(args, "KO!", &address, &PyList_Type, &pairs) == 0) {
    return nullptr;
  }
  const Module& module = StateOf(self);
  auto* const loader = reinterpret_cast<strata_loader*>(address);
  for (Py_ssize_t i = 0; i < PyList_Size(pairs); ++i) {
    PyObject* key = nullptr;
    PyObject* value = nullptr;
    if (PyArg_ParseTuple(PyList_GetItem(pairs, i), "SS", &key, &value) == 0 ||
        !Call(module, module.loader_put, loader, Borrow(key), Borrow(value))) {
      return nullptr;
    }
  }
  return Py_NewRef(Py_None);
}

// stepwise_iterator(source, iterator, reverse): see WrapIterator.
PyObject* WrapStepwise(PyObject* /*module*/, PyObject* args) {
  PyObject* source = nullptr;
  uint64_t address = 0;
  int reverse = 0;
  if (PyArg_ParseTuple(args, "OKp", &source, &address, &reverse) == 0) {
    return nullptr;
  }
  return WrapIterator(source, reinterpret_cast<strata_iterator*>(address),
                      reverse != 0, /*stepwise=*/true);
}

// Runs on the library's logging thread, without the GIL.
void ForwardLogLine(void* context, int level, const char* line) {
  auto* const function = static_cast<PyObject*>(context);
  const PyGILState_STATE state = PyGILState_Ensure();
  if (!Ref(PyObject_CallFunction(function, "iy", level, line))) {
    PyErr_WriteUnraisable(function);
  }
  PyGILState_Release(state);
}

// set_logger(level, function or None). The caller keeps the function alive. A
// cffi callback would need memory that is both writable and executable.
PyObject* SetLogger(PyObject* self, PyObject* args) {
  const Module& module = StateOf(self);
  int level = 0;
  PyObject* function = nullptr;
  if (PyArg_ParseTuple(args, "iO", &level, &function) == 0 ||
      !Call(module, module.set_logger, level,
            function == Py_None ? nullptr : ForwardLogLine, function)) {
    return nullptr;
  }
  return Py_NewRef(Py_None);
}

// call_with_signals(function): calls it in a SignalScope.
PyObject* CallWithSignals(PyObject* self, PyObject* function) {
  SignalScope scope(StateOf(self));
  return scope.Finish(PyObject_CallNoArgs(function));
}

bool FindFunctions(Module* module) {
  const auto find = [module]<typename F>(const char* name, F* function) {
    const Ref address(
        PyObject_CallMethod(module->native, "function_address", "s", name));
    if (address) {
      *function = reinterpret_cast<F>(PyLong_AsVoidPtr(address.get()));
    }
    return *function != nullptr;
  };
  return find("strata_free", &module->free) &&
         find("strata_read", &module->read) &&
         find("strata_view_read", &module->view_read) &&
         find("strata_write_key", &module->write_key) &&
         find("strata_batch_put", &module->batch_put) &&
         find("strata_write_key_ttl", &module->write_key_ttl) &&
         find("strata_batch_put_ttl", &module->batch_put_ttl) &&
         find("strata_batch_new", &module->batch_new) &&
         find("strata_batch_delete", &module->batch_delete) &&
         find("strata_write", &module->write) &&
         find("strata_execute", &module->execute) &&
         find("strata_increment", &module->increment) &&
         find("strata_result_authors", &module->result_authors) &&
         find("strata_result_expiries", &module->result_expiries) &&
         find("strata_view_new", &module->view_new[0]) &&
         find("strata_view_new_at", &module->view_new[1]) &&
         find("strata_view_new_partial", &module->view_new[2]) &&
         find("strata_view_new_partial_at", &module->view_new[3]) &&
         find("strata_view_new_local", &module->view_new_local) &&
         find("strata_view_revision", &module->view_revision) &&
         find("strata_view_range", &module->view_range) &&
         find("strata_transaction_new", &module->transaction_new) &&
         find("strata_transaction_new_exclusive",
              &module->transaction_new_exclusive) &&
         find("strata_transaction_attempt", &module->transaction_attempt) &&
         find("strata_transaction_execute", &module->transaction_execute) &&
         find("strata_transaction_increment", &module->transaction_increment) &&
         find("strata_transaction_commit", &module->transaction_commit) &&
         find("strata_transaction_revision", &module->transaction_revision) &&
         find("strata_loader_put", &module->loader_put) &&
         find("strata_set_logger", &module->set_logger) &&
         find("strata_set_interrupt", &module->set_interrupt) &&
         find("strata_iterator_new", &module->db_iterator) &&
         find("strata_view_iterator", &module->view_iterator) &&
         find("strata_iterator_revision", &module->iterator_revision) &&
         find("strata_iterator_next", &module->next) &&
         find("strata_iterator_prev", &module->prev) &&
         find("strata_iterator_seek", &module->seek) &&
         find("strata_iterator_seek_for_prev", &module->seek_for_prev);
}

bool FindObjects(Module* module) {
  const Ref tuple_bytes(PyObject_GetAttrString(
      reinterpret_cast<PyObject*>(&PyTuple_Type), "__basicsize__"));
  if (!tuple_bytes) return false;
  module->plain_tuples =
      PyLong_AsSize_t(tuple_bytes.get()) == sizeof(PyVarObject);
  const auto set = [](PyObject** field, PyObject* object) {
    *field = object;
    return object != nullptr;
  };
  const Ref results(PyImport_ImportModule("strata._results"));
  const auto find = [&](const char* name, Dataclass* found) {
    return set(&found->type, PyObject_GetAttrString(results.get(), name)) &&
           set(&found->fields,
               PyObject_GetAttrString(found->type, "__slots__"));
  };
  const Ref times(results ? PyImport_ImportModule("strata._times") : nullptr);
  return times && find("PutResult", &module->put_result) &&
         find("TxnResult", &module->txn_result) &&
         find("Change", &module->change) &&
         find("DeleteResult", &module->delete_result) &&
         find("RangeResult", &module->range_result) &&
         set(&module->native, PyImport_ImportModule("strata._native")) &&
         set(&module->units, PyImport_ImportModule("strata._units")) &&
         set(&module->record_type,
             PyObject_GetAttrString(results.get(), "Record")) &&
         set(&module->from_microseconds,
             PyObject_GetAttrString(times.get(), "from_microseconds")) &&
         set(&module->iterator_type_name,
             PyUnicode_InternFromString("_iterator_type")) &&
         set(&module->store_name, PyUnicode_InternFromString("_store")) &&
         set(&module->revision_name, PyUnicode_InternFromString("revision")) &&
         set(&module->previous_name, PyUnicode_InternFromString("previous"));
}

Ref AddType(PyObject* self, PyType_Spec* spec, PyObject* base) {
  Ref type(PyType_FromModuleAndSpec(self, spec, base));
  if (type && PyModule_AddType(
                  self, reinterpret_cast<PyTypeObject*>(type.get())) != 0) {
    return nullptr;
  }
  return type;
}

int InitializeModule(PyObject* self) {
  if (!FindObjects(&StateOf(self)) || !FindFunctions(&StateOf(self))) return -1;
  const Ref base = AddType(self, &handle_spec, nullptr);
  if (!base) return -1;
  for (PyType_Spec* spec :
       {&db_spec, &view_spec, &batch_spec, &iterator_spec, &transaction_spec}) {
    if (!AddType(self, spec, base.get())) return -1;
  }
  if (PyModule_AddIntConstant(self, "FIRST_PAGE", kFirstPage) != 0) return -1;
  return PyModule_AddIntConstant(self, "LARGEST_PAGE", kLargestPage);
}

auto ObjectsOf(PyObject* self) {
  const Module& module = StateOf(self);
  return std::array{module.native,
                    module.record_type,
                    module.from_microseconds,
                    module.revision_name,
                    module.previous_name,
                    module.iterator_type_name,
                    module.store_name,
                    module.units,
                    module.put_result.type,
                    module.put_result.fields,
                    module.txn_result.type,
                    module.txn_result.fields,
                    module.change.type,
                    module.change.fields,
                    module.delete_result.type,
                    module.delete_result.fields,
                    module.range_result.type,
                    module.range_result.fields};
}

int TraverseModule(PyObject* self, visitproc visit, void* arg) {
  for (PyObject* object : ObjectsOf(self)) Py_VISIT(object);
  return 0;
}

void FreeModule(void* self) {
  for (PyObject* object : ObjectsOf(static_cast<PyObject*>(self))) {
    Py_XDECREF(object);
  }
}

PyMethodDef module_functions[] = {
    {"records", ConvertRecords, METH_VARARGS, nullptr},
    {"keys", ConvertKeys, METH_O, nullptr},
    {"select", SelectKeys, METH_VARARGS, nullptr},
    {"put", Encode<&Request::Put>, METH_VARARGS, nullptr},
    {"delete", Encode<&Request::Delete>, METH_VARARGS, nullptr},
    {"range", Encode<&Request::Range>, METH_VARARGS, nullptr},
    {"txn", Encode<&Request::Txn>, METH_VARARGS, nullptr},
    {"compare", EncodeCompare, METH_VARARGS, nullptr},
    {"changes", ConvertChanges, METH_O, nullptr},
    {"load", LoadPairs, METH_VARARGS, nullptr},
    {"stepwise_iterator", WrapStepwise, METH_VARARGS, nullptr},
    {"set_logger", SetLogger, METH_VARARGS, nullptr},
    {"call_with_signals", CallWithSignals, METH_O, nullptr},
    {"defer", SignalScope::Defer, METH_O, nullptr},
    {}};
PyModuleDef_Slot module_slots[] = {
    {Py_mod_exec, reinterpret_cast<void*>(InitializeModule)}, {}};
PyModuleDef module_definition = {.m_base = PyModuleDef_HEAD_INIT,
                                 .m_name = "strata._core",
                                 .m_doc = nullptr,
                                 .m_size = sizeof(Module),
                                 .m_methods = module_functions,
                                 .m_slots = module_slots,
                                 .m_traverse = TraverseModule,
                                 .m_clear = nullptr,
                                 .m_free = FreeModule};

}  // namespace

bool Check(const Module& module, const strata_error* error) {
  if (error == nullptr) return true;
  const Ref exception(PyObject_CallMethod(module.native, "to_exception", "iyyy",
                                          error->code, error->message,
                                          error->text, error->reason));
  module.free(error);
  if (exception) {
    PyErr_SetObject(PyExceptionInstance_Class(exception.get()),
                    exception.get());
  }
  return false;
}

PyMODINIT_FUNC PyInit__core() { return PyModuleDef_Init(&module_definition); }

}  // namespace strata::python
