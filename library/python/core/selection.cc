#include "library/python/core/selection.h"

#include <string_view>

namespace strata::python {
namespace {

constexpr std::string_view kSmallestKey("\0", 1);

std::string_view ViewOf(const Ref& bytes) {
  const strata_bytes borrowed = Borrow(bytes.get());
  return {borrowed.data, borrowed.size};
}

Ref BytesOf(std::string_view text) {
  return Ref(PyBytes_FromStringAndSize(text.data(), std::ssize(text)));
}

// Sets `end` to the first key after all with `prefix`, if there is one.
bool FindPrefixEnd(std::string_view prefix, Ref* end) {
  while (prefix.ends_with('\xff')) prefix.remove_suffix(1);
  if (prefix.empty()) return true;
  // Python shares the objects that it makes from a single byte.
  end->reset(PyBytes_FromStringAndSize(nullptr, std::ssize(prefix)));
  if (!*end) return false;
  char* const bytes = PyBytes_AsString(end->get());
  prefix.copy(bytes, prefix.size());
  ++bytes[prefix.size() - 1];
  return true;
}

}  // namespace

bool Selection::Convert(const Module& module, PyObject* one, PyObject* prefix,
                        PyObject* begin, PyObject* limit) {
  const bool is_range =
      prefix != Py_None || begin != Py_None || limit != Py_None;
  if (is_range == (one != Py_None)) {
    PyErr_SetString(
        PyExc_TypeError,
        "pass either a key, or a range as prefix=, begin= and end=; "
        "prefix=b'' selects all keys");
    return false;
  }
  key = is_range ? BytesOf(kSmallestKey) : ToBytes(module, one, "key");
  if (!key || !is_range) return key != nullptr;
  if (prefix != Py_None) {
    Ref start = ToBytes(module, prefix, "prefix");
    if (!start || !FindPrefixEnd(ViewOf(start), &end)) return false;
    if (ViewOf(start) > ViewOf(key)) key = std::move(start);
  }
  if (limit != Py_None) {
    Ref bound = ToBytes(module, limit, "end");
    if (!bound) return false;
    if (!end || ViewOf(bound) < ViewOf(end)) end = std::move(bound);
  }
  if (begin != Py_None) {
    Ref bound = ToBytes(module, begin, "begin");
    if (!bound) return false;
    if (ViewOf(bound) > ViewOf(key)) key = std::move(bound);
  }
  if (!end) {
    end = BytesOf(kSmallestKey);
  } else if (ViewOf(end) <= ViewOf(key)) {
    // No keys, without an end to which the C API gives another meaning.
    key = BytesOf("\1");
    end = BytesOf("\1");
  }
  return key && end;
}

PyObject* SelectKeys(PyObject* module, PyObject* args) {
  PyObject *key = nullptr, *prefix = nullptr, *begin = nullptr, *end = nullptr;
  Selection keys;
  if (PyArg_ParseTuple(args, "OOOO", &key, &prefix, &begin, &end) == 0 ||
      !keys.Convert(StateOf(module), key, prefix, begin, end)) {
    return nullptr;
  }
  if (!keys.end) keys.end = BytesOf("");
  return keys.end ? PyTuple_Pack(2, keys.key.get(), keys.end.get()) : nullptr;
}

}  // namespace strata::python
