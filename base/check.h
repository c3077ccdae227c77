#pragma once

#include <memory>
#include <sstream>
#include <string>

// CHECK is for programming errors and stays on in release builds: a false
// condition prints file, line, condition and the streamed text to stderr and
// aborts the process. Errors that a disk, a peer or a user can cause are
// returned as a Status.
//
//   CHECK(index > applied_) << "index " << index;
//   CHECK_EQ(a, b);
//   CHECK_OK(status);

namespace strata::internal {

// Collects the message; its destructor prints it and aborts.
class CheckFailure {
 public:
  [[gnu::cold]] CheckFailure(const char* file, int line, const char* condition);
  [[noreturn]] ~CheckFailure();
  CheckFailure(const CheckFailure&) = delete;
  CheckFailure& operator=(const CheckFailure&) = delete;

  std::ostream& stream() { return *stream_; }

 private:
  // Not a member by value: its 400 bytes in the frame of each function with a
  // CHECK would keep the compiler from inlining that function.
  const std::unique_ptr<std::ostringstream> stream_;
};

// Lower precedence than << and higher than ?:, so that CHECK is an expression.
struct Voidify {
  void operator&(std::ostream&) const {}
};

// A function, so that temporaries in the macro's argument outlive the check.
template <typename Result>
void CheckOk(const Result& result, const char* file, int line,
             const char* expression) {
  if (result.ok()) return;
  CheckFailure(file, line, expression).stream() << result.ToString();
}

}  // namespace strata::internal

#define CHECK(condition)                                                     \
  __builtin_expect(static_cast<bool>(condition), 1)                          \
      ? (void)0                                                              \
      : ::strata::internal::Voidify() &                                      \
            ::strata::internal::CheckFailure(__FILE__, __LINE__, #condition) \
                .stream()

#define CHECK_EQ(a, b) CHECK((a) == (b)) << (a) << " vs " << (b) << " "
#define CHECK_NE(a, b) CHECK((a) != (b)) << (a) << " vs " << (b) << " "
#define CHECK_LE(a, b) CHECK((a) <= (b)) << (a) << " vs " << (b) << " "
#define CHECK_LT(a, b) CHECK((a) < (b)) << (a) << " vs " << (b) << " "
#define CHECK_GE(a, b) CHECK((a) >= (b)) << (a) << " vs " << (b) << " "
#define CHECK_GT(a, b) CHECK((a) > (b)) << (a) << " vs " << (b) << " "
#define CHECK_OK(expression) \
  ::strata::internal::CheckOk((expression), __FILE__, __LINE__, #expression)
