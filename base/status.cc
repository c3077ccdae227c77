#include "base/status.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>

#include "base/format.h"
#include "base/shortage.h"

namespace strata {

std::string_view CodeName(Code code) {
  static constexpr std::array<std::string_view, 17> kNames = {
      "OK",
      "Canceled",
      "Unknown",
      "InvalidArgument",
      "DeadlineExceeded",
      "NotFound",
      "AlreadyExists",
      "PermissionDenied",
      "ResourceExhausted",
      "FailedPrecondition",
      "Aborted",
      "OutOfRange",
      "Unimplemented",
      "Internal",
      "Unavailable",
      "DataLoss",
      "Unauthenticated"};
  const auto i = static_cast<size_t>(code);
  return i < kNames.size() ? kNames[i] : "Code(?)";
}

namespace {

// Short enough for a std::string to hold without an allocation.
constexpr char kOutOfMemory[] = "out of memory";
constexpr char kShortageHint[] =
    "the process is short of descriptors, threads or memory; try again, or "
    "raise its limits (ulimit -n, -u, -v)";

// An object that is neither allocated nor destroyed.
template <typename T>
union Immortal {
  ~Immortal() {}
  T value;
};

const std::string& Empty() {
  static const Immortal<std::string> kEmpty = {.value = {}};
  return kEmpty.value;
}

// EAGAIN is how pthread_create reports a lack of threads or address space.
bool IsShortageCode(const std::error_code& code) {
  return code == std::errc::resource_unavailable_try_again ||
         code == std::errc::not_enough_memory ||
         code == std::errc::too_many_files_open ||
         code == std::errc::too_many_files_open_in_system;
}

}  // namespace

struct Status::Text {
  // Shared by all errors with that message and no hint.
  static const Text* OutOfMemory() {
    static const Immortal<Text> kText = {.value = {kOutOfMemory, {}}};
    return &kText.value;
  }

  std::string message;
  std::string hint;
  bool embedded = false;
};

Status::Status(Code code, std::string message, Reason reason)
    : code_(code), reason_(reason) {
  if (message.empty()) return;
  CHECK(code != Code::kOk) << "OK has no message";
  message_.reset(reason == Reason::kOutOfMemory && message == kOutOfMemory
                     ? Text::OutOfMemory()
                     : new Text{std::move(message), {}});
}

void Status::DeleteMessage::operator()(const Text* text) const {
  if (text != Text::OutOfMemory()) delete text;
}

Status::Message Status::CopyMessage() const {
  if (message_.get() == Text::OutOfMemory()) return Message(message_.get());
  return Message(new Text(*message_));
}

const std::string& Status::message() const {
  return message_ == nullptr ? Empty() : message_->message;
}

const std::string& Status::hint() const {
  return message_ == nullptr ? Empty() : message_->hint;
}

Status Status::WithHint(std::string hint) const {
  if (ok() || hint == this->hint()) return *this;
  Status hinted(code_, "", reason_);
  const bool embedded = message_ != nullptr && message_->embedded;
  hinted.message_.reset(new Text{message(), std::move(hint), embedded});
  return hinted;
}

constexpr std::string_view kEtcdPrefix = "etcdserver: ";

Status Status::AsEmbedded() const {
  if (IsDamage(*this) && hint().empty()) {
    return WithHint(
               "to recover all that is intact, close the store and run "
               "`stratautl db repair --data-dir DIR --to NEW`, or call "
               "RepairStore (C++), strata_repair (C) or strata.repair (Python)")
        .AsEmbedded();
  }
  if (!message().contains(kEtcdPrefix)) return *this;
  Status marked(code_, "", reason_);
  marked.message_.reset(new Text{message(), hint(), /*embedded=*/true});
  return marked;
}

std::string Status::ToString() const {
  std::string text(CodeName(code_));
  if (!message().empty()) text.append(": ").append(message());
  if (!hint().empty()) text.append(": ").append(hint());
  if (message_ == nullptr || !message_->embedded) return text;
  const size_t at = text.find(kEtcdPrefix);
  text.erase(at, kEtcdPrefix.size());
  // After Close there is a hint, which says what happened.
  constexpr std::string_view kStopped = "server stopped: ";
  if (text.compare(at, kStopped.size(), kStopped) == 0) {
    text.erase(at, kStopped.size());
  }
  return text;
}

Status Status::WithReason(Reason reason) const {
  Status same = *this;
  if (!ok()) same.reason_ = reason;
  return same;
}

Status Status::WithMessage(std::string message) const {
  if (ok()) return *this;
  Status other = Status(code_, std::move(message), reason_).WithHint(hint());
  if (message_ != nullptr && message_->embedded) return other.AsEmbedded();
  return other;
}

Status Status::WithContext(std::string_view context) const {
  if (ok()) return *this;
  return WithMessage(Format("{}: {}", context, message()));
}

std::ostream& operator<<(std::ostream& out, const Status& status) {
  return out << status.ToString();
}

void internal::FailWithoutValue(const Status& status) {
  CheckFailure(__FILE__, __LINE__, "ok()").stream() << status;
}

void internal::FailWithoutError() {
  CheckFailure(__FILE__, __LINE__, "!status.ok()").stream()
      << "a StatusOr without a value needs an error";
}

Status InvalidArgumentError(std::string message) {
  return Status(Code::kInvalidArgument, std::move(message));
}
Status NotFoundError(std::string message) {
  return Status(Code::kNotFound, std::move(message));
}
Status ResourceExhaustedError(std::string message) {
  return Status(Code::kResourceExhausted, std::move(message));
}
Status FailedPreconditionError(std::string message) {
  return Status(Code::kFailedPrecondition, std::move(message));
}
Status OutOfRangeError(std::string message) {
  return Status(Code::kOutOfRange, std::move(message));
}
Status UnimplementedError(std::string message) {
  return Status(Code::kUnimplemented, std::move(message));
}
Status InternalError(std::string message) {
  return Status(Code::kInternal, std::move(message));
}
Status UnavailableError(std::string message) {
  return Status(Code::kUnavailable, std::move(message));
}
Status DataLossError(std::string message) {
  return Status(Code::kDataLoss, std::move(message), Reason::kDamaged);
}

bool IsDamage(const Status& status) {
  return status.reason() == Reason::kDamaged ||
         status.reason() == Reason::kLogSegmentMissing ||
         status.reason() == Reason::kLogContradicted;
}

Status AsWriteError(Status status) {
  if (IsDamage(status)) return status.WithReason(Reason::kNone);
  return status;
}

Status AsFinalWriteError(Status status) {
  if (status.code() != Code::kResourceExhausted) {
    return AsWriteError(std::move(status));
  }
  return Status(Code::kUnknown, status.message(), status.reason())
      .WithHint(status.hint());
}

Status ErrnoError(std::string_view what, int error_number) {
  std::string message =
      Format("{}: {}", what, std::generic_category().message(error_number));
  switch (error_number) {
    case EMFILE:
    case ENFILE:
    case ENOMEM:
      return ShortageError(std::move(message));
    case ENOSPC:
    case EDQUOT:
      return {Code::kResourceExhausted, std::move(message), Reason::kDiskFull};
    case ENOENT:
      return NotFoundError(std::move(message));
    case EEXIST:
      return {Code::kAlreadyExists, std::move(message)};
    case EACCES:
    case EPERM:
      return {Code::kPermissionDenied, std::move(message),
              Reason::kAccessDenied};
    case EIO:
      return DataLossError(std::move(message));
    default:
      return {Code::kUnknown, std::move(message)};
  }
}

Status OutOfMemoryError(Code code) {
  return Status(code, kOutOfMemory, Reason::kOutOfMemory);
}

bool IsOutOfMemory(const Status& status) {
  return status.reason() == Reason::kOutOfMemory;
}

Status ShortageError(std::string message) {
  return Status(Code::kResourceExhausted, std::move(message), Reason::kShortage)
      .WithHint(kShortageHint);
}

bool IsShortage(const Status& status) {
  return IsOutOfMemory(status) || status.reason() == Reason::kShortage;
}

Status ExceptionError(const std::exception& exception) noexcept {
  if (dynamic_cast<const std::bad_alloc*>(&exception) != nullptr) {
    return OutOfMemoryError();
  }
  return Contain([&] {
    const auto* const error =
        dynamic_cast<const std::system_error*>(&exception);
    return error != nullptr && IsShortageCode(error->code())
               ? ShortageError(exception.what())
               : InternalError(exception.what());
  });
}

}  // namespace strata
