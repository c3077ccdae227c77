#include "node/replication/shared/guarded_log.h"

#include <cstdint>
#include <exception>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/format.h"

namespace strata::node {
namespace {

bool NeedsOperator(Code code) {
  return code == Code::kInvalidArgument || code == Code::kUnauthenticated ||
         code == Code::kPermissionDenied || code == Code::kFailedPrecondition ||
         code == Code::kDataLoss;
}

// NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter)
const Status& StatusOfCall(const Status& status) { return status; }
template <typename T>
const Status& StatusOfCall(const StatusOr<T>& result) {
  return result.status();
}

template <typename Call>
auto Catching(const Call& call) -> decltype(call()) {
  try {
    return call();
  } catch (const std::exception& exception) {
    return UnavailableError(Format("exception: {}", exception.what()));
  } catch (...) {
    return UnavailableError("exception of an unknown type");
  }
}

}  // namespace

template <typename Call>
auto GuardedLog::Guard(std::string_view method, Code expected, const Call& call)
    -> decltype(call()) {
  progressed_ = true;
  ++calls_;
  auto result = Catching(call);
  --calls_;
  const Status& status = StatusOfCall(result);
  if (status.ok()) return result;
  const std::string name = Format("the replication log's {}", method);
  if (const char* const setting = exceeded_) {
    return UnavailableError(
        Format("{} did not return within {}", name, setting));
  }
  const Code code = status.code();
  return Status(
      code == expected || NeedsOperator(code) ? code : Code::kUnavailable,
      Format("{} failed: {}", name, status.message()));
}

Status GuardedLog::Append(std::span<const std::string_view> entries) {
  return Guard("Append", Code::kOk, [&] { return plugin_->Append(entries); });
}

StatusOr<std::vector<Replication::Entry>> GuardedLog::Read(uint64_t after,
                                                           uint64_t max_bytes,
                                                           Duration wait) {
  const MutexLock lock(&read_mutex_);
  return Guard("Read", Code::kOutOfRange,
               [&] { return plugin_->Read(after, max_bytes, wait); });
}

StatusOr<uint64_t> GuardedLog::LastIndex() {
  return Guard("LastIndex", Code::kOk, [&] { return plugin_->LastIndex(); });
}

StatusOr<bool> GuardedLog::IsLeader() {
  return Guard("IsLeader", Code::kOk, [&] { return plugin_->IsLeader(); });
}

StatusOr<Timestamp> GuardedLog::ReadClock() {
  return Guard("ReadClock", Code::kUnimplemented,
               [&] { return plugin_->ReadClock(); });
}

Status GuardedLog::StoreSnapshot(
    uint64_t index, const std::function<Status(const Sink&)>& write) {
  const auto watched = [&](const Sink& sink) {
    return write([&](std::string_view piece) {
      progressed_ = true;
      stored_bytes_ += piece.size();
      if (piece.empty()) return Status::Ok();
      return Catching([&] { return sink(piece); });
    });
  };
  return Guard("StoreSnapshot", Code::kOk,
               [&] { return plugin_->StoreSnapshot(index, watched); });
}

StatusOr<uint64_t> GuardedLog::FetchSnapshot(const Sink& sink) {
  const auto watched = [&](std::string_view piece) {
    progressed_ = true;
    fetched_bytes_ += piece.size();
    return sink(piece);
  };
  return Guard("FetchSnapshot", Code::kNotFound,
               [&] { return plugin_->FetchSnapshot(watched); });
}

Status GuardedLog::Trim(uint64_t index) {
  return Guard("Trim", Code::kOk, [&] { return plugin_->Trim(index); });
}

void GuardedLog::Stop() {
  Catching([&] {
    plugin_->Stop();
    return Status::Ok();
  }).IgnoreError();
}

void GuardedLog::StopIfStalled(const char* setting) {
  if (calls_ == 0 || progressed_.exchange(false)) return;
  if (exceeded_.exchange(setting) == nullptr) Stop();
}

}  // namespace strata::node
