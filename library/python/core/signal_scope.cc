#include "library/python/core/signal_scope.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <utility>

namespace strata::python {
namespace {

thread_local SignalScope* innermost_scope = nullptr;

}  // namespace

SignalScope::SignalScope(const Module& module)
    : module_(module), outer_(std::exchange(innermost_scope, this)) {
  module_.set_interrupt(RunHandlers, this);
}

// Called without the GIL. Only the main thread runs handlers, and at exit
// Python would end any other that asks for the GIL, in the middle of its call.
int SignalScope::RunHandlers(void* context) {
  if (syscall(SYS_gettid) != getpid()) return 0;
  auto* const scope = static_cast<SignalScope*>(context);
  if (scope->type_ != nullptr) return 1;
  const PyGILState_STATE state = PyGILState_Ensure();
  scope->in_handlers_ = true;
  if (PyErr_CheckSignals() != 0) scope->KeepException();
  scope->in_handlers_ = false;
  PyGILState_Release(state);
  return scope->type_ != nullptr ? 1 : 0;
}

// The first one counts.
void SignalScope::KeepException() {
  if (type_ == nullptr) PyErr_Fetch(&type_, &value_, &traceback_);
  PyErr_Clear();
}

PyObject* SignalScope::Finish(PyObject* result) {
  innermost_scope = outer_;
  module_.set_interrupt(outer_ == nullptr ? nullptr : RunHandlers, outer_);
  if (type_ == nullptr && deferred_ == nullptr) return result;
  KeepException();
  for (Py_ssize_t i = 0; deferred_ && i < PyList_Size(deferred_.get()); ++i) {
    const Ref ignored(PyObject_CallNoArgs(PyList_GetItem(deferred_.get(), i)));
    KeepException();
  }
  deferred_.reset();
  if (type_ == nullptr) return result;
  Py_XDECREF(result);
  PyErr_Restore(type_, value_, traceback_);
  return nullptr;
}

PyObject* SignalScope::Defer(PyObject* /*module*/, PyObject* function) {
  SignalScope* scope = innermost_scope;
  while (scope != nullptr && !scope->in_handlers_) scope = scope->outer_;
  if (scope == nullptr) return Py_NewRef(Py_False);
  if (!scope->deferred_) scope->deferred_.reset(PyList_New(0));
  if (!scope->deferred_ || PyList_Append(scope->deferred_.get(), function) != 0)
    return nullptr;
  return Py_NewRef(Py_True);
}

}  // namespace strata::python
