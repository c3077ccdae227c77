#ifndef STRATA_INCLUDE_STRATA_STATUS_H_
#define STRATA_INCLUDE_STRATA_STATUS_H_

#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "strata/reason.h"

namespace strata {

// The numbers are gRPC's, so that a Status crosses the wire unchanged.
enum class Code {
  kOk = 0,
  kCanceled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

std::string_view CodeName(Code code);

// The outcome of an operation: OK, or an error code with a message. A value
// type; OK allocates nothing.
class [[nodiscard]] Status {
 public:
  Status() = default;  // OK
  Status(Code code, std::string message, Reason reason = Reason::kNone);
  Status(const Status& other)
      : code_(other.code_),
        reason_(other.reason_),
        message_(other.message_ == nullptr ? nullptr : other.CopyMessage()) {}
  Status& operator=(const Status& other) { return *this = Status(other); }
  Status(Status&&) noexcept = default;
  Status& operator=(Status&&) noexcept = default;

  static Status Ok() { return Status(); }

  bool ok() const { return __builtin_expect(code_ == Code::kOk, true); }
  Code code() const { return code_; }
  const std::string& message() const;

  // Distinguishes errors that have the same code. Every With... below keeps it.
  // It does not count in comparisons.
  Reason reason() const { return reason_; }
  // The same error with this reason, or with this message. OK stays OK.
  Status WithReason(Reason reason) const;
  Status WithMessage(std::string message) const;

  // Advice that is kept apart from the message, so that an error can still
  // equal etcd's. Usually empty. It does not count in comparisons.
  const std::string& hint() const;
  // The same error with a hint. OK stays OK.
  Status WithHint(std::string hint) const;

  // The code, the message and the hint, as in "DataLoss: member/wal/0.wal
  // offset 512: crc mismatch"; or "OK".
  std::string ToString() const;

  // The same error, from a store inside this program: ToString() omits the
  // "etcdserver: " in its message. It does not count in comparisons.
  Status AsEmbedded() const;

  // The same code, the message prefixed by `context` and ": ". OK stays OK.
  Status WithContext(std::string_view context) const;

  // Marks a status as deliberately ignored.
  void IgnoreError() const {}

  friend bool operator==(const Status& a, const Status& b) {
    return a.code_ == b.code_ && a.message() == b.message();
  }

 private:
  // Nearly every Status is OK, so the code for errors is not inline, and the
  // compiler is told to keep the calls to it out of the usual path.
  struct Text;
  struct DeleteMessage {
    [[gnu::cold]] void operator()(const Text* text) const;
  };
  using Message = std::unique_ptr<const Text, DeleteMessage>;
  [[gnu::cold]] Message CopyMessage() const;

  Code code_ = Code::kOk;
  Reason reason_ = Reason::kNone;
  Message message_;  // null: empty
};

std::ostream& operator<<(std::ostream& out, const Status& status);

Status InvalidArgumentError(std::string message);
Status NotFoundError(std::string message);
Status ResourceExhaustedError(std::string message);
Status FailedPreconditionError(std::string message);
Status OutOfRangeError(std::string message);
Status UnimplementedError(std::string message);
Status InternalError(std::string message);
Status UnavailableError(std::string message);
Status DataLossError(std::string message);  // with Reason::kDamaged

// "open /data/x: No space left on device"; ENOSPC, EDQUOT, EMFILE, ENFILE and
// ENOMEM give kResourceExhausted, ENOENT kNotFound, EEXIST kAlreadyExists,
// EACCES and EPERM kPermissionDenied, EIO kDataLoss, others kUnknown. The
// reason tells a full disk from a shortage.
Status ErrnoError(std::string_view what, int error_number);

namespace internal {
[[noreturn]] void FailWithoutValue(const Status& status);
[[noreturn]] void FailWithoutError();
}  // namespace internal

// Either a value or an error.
template <typename T>
class [[nodiscard]] StatusOr {
 public:
  StatusOr(Status status) : status_(std::move(status)) {  // NOLINT: implicit
    if (status_.ok()) internal::FailWithoutError();
  }
  StatusOr(T value) : value_(std::move(value)) {}  // NOLINT: implicit
  // From any type that converts to T, such as unique_ptr<Derived>.
  template <typename U, typename = std::enable_if_t<
                            std::is_convertible_v<U&&, T> &&
                            !std::is_same_v<std::decay_t<U>, T> &&
                            !std::is_same_v<std::decay_t<U>, Status> &&
                            !std::is_same_v<std::decay_t<U>, StatusOr>>>
  StatusOr(U&& value) : value_(std::forward<U>(value)) {}  // NOLINT: implicit

  bool ok() const { return __builtin_expect(value_.has_value(), true); }
  const Status& status() const { return status_; }
  std::string ToString() const { return status_.ToString(); }

  // REQUIRES: ok()
  T& value() & {
    if (!ok()) internal::FailWithoutValue(status_);
    return *value_;
  }
  const T& value() const& {
    if (!ok()) internal::FailWithoutValue(status_);
    return *value_;
  }
  // By value, so that `for (auto& x : F().value())` does not dangle.
  T value() && {
    if (!ok()) internal::FailWithoutValue(status_);
    return std::move(*value_);
  }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

 private:
  Status status_;
  std::optional<T> value_;
};

}  // namespace strata

// STRATA_RETURN_IF_ERROR(file->Sync());
#define STRATA_RETURN_IF_ERROR(expression)                                  \
  do {                                                                      \
    if (::strata::Status strata_status = (expression); !strata_status.ok()) \
        [[unlikely]] {                                                      \
      return strata_status;                                                 \
    }                                                                       \
  } while (false)

// STRATA_ASSIGN_OR_RETURN(auto file, env->Open(path, options));
#define STRATA_ASSIGN_OR_RETURN(left, expression)                      \
  STRATA_ASSIGN_OR_RETURN_(STRATA_CONCAT_(strata_or_, __LINE__), left, \
                           expression)
#define STRATA_ASSIGN_OR_RETURN_(temporary, left, expression) \
  auto temporary = (expression);                              \
  if (!temporary.ok()) [[unlikely]] {                         \
    return temporary.status();                                \
  }                                                           \
  left = std::move(temporary).value()
#define STRATA_CONCAT_(a, b) STRATA_CONCAT_INNER_(a, b)
#define STRATA_CONCAT_INNER_(a, b) a##b

#endif  // STRATA_INCLUDE_STRATA_STATUS_H_
