// Defines the functions of libpq that Strata calls. Each forwards to the real
// one, which is loaded at run time, so a program that links this file instead
// of libpq also runs where libpq is not installed.

#include <dlfcn.h>
#include <elf.h>
#include <link.h>
#include <openssl/crypto.h>

#include <cstddef>
#include <cstdio>
#include <exception>
#include <span>
#include <string>
#include <tuple>

#include "plugins/postgres/libpq.h"

// Hidden, so that libpq and its other users in the process never call these.
#pragma GCC visibility push(hidden)
#include "plugins/postgres/libpq_api.h"
#pragma GCC visibility pop

// Each function and the number of its parameters. If the linker reports an
// undefined PQ function, add it here. All must exist in libpq 13.
// clang-format off
#define STRATA_LIBPQ_FUNCTIONS(X) \
  X(PQbackendPID, 1) \
  X(PQclear, 1) \
  X(PQcmdTuples, 1) \
  X(PQconnectionNeedsPassword, 1) \
  X(PQconnectPoll, 1) \
  X(PQconnectStartParams, 3) \
  X(PQconninfo, 1) \
  X(PQconninfoFree, 1) \
  X(PQconninfoParse, 2) \
  X(PQconsumeInput, 1) \
  X(PQerrorMessage, 1) \
  X(PQfinish, 1) \
  X(PQflush, 1) \
  X(PQgetisnull, 3) \
  X(PQgetlength, 3) \
  X(PQgetResult, 1) \
  X(PQgetvalue, 3) \
  X(PQisBusy, 1) \
  X(PQntuples, 1) \
  X(PQpingParams, 3) \
  X(PQresultErrorField, 2) \
  X(PQresultErrorMessage, 1) \
  X(PQresultStatus, 1) \
  X(PQsendPrepare, 5) \
  X(PQsendQuery, 2) \
  X(PQsendQueryParams, 8) \
  X(PQsendQueryPrepared, 7) \
  X(PQsetErrorVerbosity, 2) \
  X(PQsetnonblocking, 2) \
  X(PQsetNoticeReceiver, 3) \
  X(PQsocket, 1) \
  X(PQsslInUse, 1) \
  X(PQstatus, 1)
// clang-format on

namespace strata::postgres {
namespace {

// A static program has no interpreter. Its dlopen would load a second C
// library, which does not know the program's threads.
bool IsStaticProgram() {
  bool dynamic = false;
  dl_iterate_phdr(
      [](dl_phdr_info* program, size_t, void* found) {
        for (const auto& segment :
             std::span(program->dlpi_phdr, program->dlpi_phnum)) {
          if (segment.p_type == PT_INTERP) *static_cast<bool*>(found) = true;
        }
        return 1;  // the first object is the program
      },
      &dynamic);
  return !dynamic;
}

// The library is never unloaded: the addresses of its functions are kept.
StatusOr<void*> FindInLibpq(const char* function) {
  if (IsStaticProgram()) {
    return FailedPreconditionError(
        "this program is statically linked, so it cannot load PostgreSQL's "
        "client library (libpq); use Strata's Debian packages or its container "
        "image");
  }
  void* const library = dlopen("libpq.so.5", RTLD_NOW | RTLD_LOCAL);
  void* const address = library == nullptr ? nullptr : dlsym(library, function);
  if (address != nullptr) return address;
  const char* const cause = dlerror();
  return FailedPreconditionError(
      "cannot load PostgreSQL's client library (" +
      std::string(cause == nullptr ? function : cause) +
      "); install libpq 13 or later: the package libpq5 on Debian and Ubuntu, "
      "libpq on Fedora and RHEL");
}

template <typename Function>
struct Signature;

template <typename Returned, typename... Parameters>
struct Signature<Returned(Parameters...)> {
  using Result = Returned;
  template <size_t kIndex>
  using Parameter = std::tuple_element_t<kIndex, std::tuple<Parameters...>>;

  static auto Find(const char* name) {
    const StatusOr<void*> address = FindInLibpq(name);
    if (!address.ok()) std::terminate();  // the caller skipped LoadLibpq
    return reinterpret_cast<Returned (*)(Parameters...)>(*address);
  }
};

}  // namespace

Status LoadLibpq() {
#define STRATA_NAME(f, count) #f,
  for (const char* function : {STRATA_LIBPQ_FUNCTIONS(STRATA_NAME)}) {
    STRATA_RETURN_IF_ERROR(FindInLibpq(function).status());
  }
  // libpq's OpenSSL may be another copy than Strata's. It must register its
  // exit handler before exit.cc does.
  if (const auto found = FindInLibpq("OPENSSL_init_crypto"); found.ok()) {
    reinterpret_cast<decltype(&OPENSSL_init_crypto)>(*found)(
        OPENSSL_INIT_LOAD_CRYPTO_STRINGS, nullptr);
  }
  return Status::Ok();
}

}  // namespace strata::postgres

// STRATA_LIST_2(M, f) is M(f, 0), M(f, 1).
#define STRATA_LIST_1(M, f) M(f, 0)
#define STRATA_LIST_2(M, f) STRATA_LIST_1(M, f), M(f, 1)
#define STRATA_LIST_3(M, f) STRATA_LIST_2(M, f), M(f, 2)
#define STRATA_LIST_4(M, f) STRATA_LIST_3(M, f), M(f, 3)
#define STRATA_LIST_5(M, f) STRATA_LIST_4(M, f), M(f, 4)
#define STRATA_LIST_6(M, f) STRATA_LIST_5(M, f), M(f, 5)
#define STRATA_LIST_7(M, f) STRATA_LIST_6(M, f), M(f, 6)
#define STRATA_LIST_8(M, f) STRATA_LIST_7(M, f), M(f, 7)

#define STRATA_SIGNATURE(f) strata::postgres::Signature<decltype(f)>
#define STRATA_PARAMETER(f, i) STRATA_SIGNATURE(f)::Parameter<i> argument##i
#define STRATA_ARGUMENT(f, i) argument##i

// The types come from libpq's header, and a wrong count does not compile.
#define STRATA_FORWARD(f, count)                            \
  extern "C" STRATA_SIGNATURE(f)::Result f(                 \
      STRATA_LIST_##count(STRATA_PARAMETER, f)) {           \
    static const auto real = STRATA_SIGNATURE(f)::Find(#f); \
    return real(STRATA_LIST_##count(STRATA_ARGUMENT, f));   \
  }

STRATA_LIBPQ_FUNCTIONS(STRATA_FORWARD)
