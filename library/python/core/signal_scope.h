#pragma once

#include "library/python/core/module.h"

namespace strata::python {

// Runs Python's signal handlers while the calls in its scope wait for an
// exclusive transaction, or for the writer of a shared store. An exception of a
// handler ends the wait. Unlike passing each call to another thread, it costs a
// call that does not wait almost nothing.
class SignalScope {
 public:
  explicit SignalScope(const Module& module);
  SignalScope(const SignalScope&) = delete;
  SignalScope& operator=(const SignalScope&) = delete;

  // Ends the scope; must be called. Returns `result`, which is a new reference
  // or null, unless a handler or a deferred function has raised an exception.
  PyObject* Finish(PyObject* result);

  // defer(function): if this is a handler that has interrupted a wait, returns
  // True, and Finish calls the function. Otherwise returns False.
  static PyObject* Defer(PyObject* module, PyObject* function);

 private:
  static int RunHandlers(void* context);
  // Moves the current exception, if there is one, into this object.
  void KeepException();

  const Module& module_;
  SignalScope* const outer_;  // a handler may make calls too
  bool in_handlers_ = false;
  Ref deferred_;  // a list, or null
  PyObject* type_ = nullptr;
  PyObject* value_ = nullptr;
  PyObject* traceback_ = nullptr;
};

}  // namespace strata::python
