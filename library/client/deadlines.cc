#include "library/client/deadlines.h"

#include <algorithm>
#include <string>

#include "engine/stamp.h"
#include "rpc/api/deadline_call.h"

namespace strata::client {
namespace {

// Twice this is within the overhead that every server allows a request.
constexpr size_t kDeadlineKeyBytes = 128 << 10;

// How many of the first keys fit into one call; at least one.
size_t KeysInOneCall(std::span<const std::string_view> keys) {
  size_t count = 1;
  for (size_t bytes = keys[0].size();
       count < std::min(keys.size(), rpc::kMaxDeadlineKeys); ++count) {
    bytes += keys[count].size();
    if (bytes > kDeadlineKeyBytes) break;
  }
  return count;
}

}  // namespace

StatusOr<ViewSource::Deadlines> ReadDeadlines(
    const ReadCall& call, std::span<const std::string_view> keys,
    Revision revision, bool serializable) {
  ViewSource::Deadlines deadlines;
  while (!keys.empty()) {
    const size_t count = KeysInOneCall(keys);
    const size_t expected = deadlines.size() + count;
    // A single key may be too long to be sent twice.
    const bool lists = keys[0].size() <= kDeadlineKeyBytes;
    const auto listed = keys.first(lists ? count : 0);
    const rpc::DeadlineRequest request = {
        .key = keys[0],
        .revision = revision,
        .serializable = serializable,
        .keys = {listed.begin(), listed.end()}};
    const auto response =
        call(rpc::kGetWithDeadlineMethod, wire::Encode(request));
    if (response.status().code() == Code::kUnimplemented ||
        response.status().reason() == Reason::kDeadlinesUnsupported) {
      return ViewSource::Deadlines();
    }
    RETURN_IF_ERROR(response.status());
    rpc::DeadlineResponse found;
    if (!wire::Decode(*response, &found)) {
      return InternalError("cannot decode the response of GetWithDeadline");
    }
    if (found.no_deadlines) return ViewSource::Deadlines();
    for (const int64_t nanos : found.deadline_nanos) {
      deadlines.emplace_back();
      if (nanos != 0) deadlines.back() = engine::TimestampOf(nanos);
    }
    if (!lists) deadlines.resize(expected);
    if (deadlines.size() != expected) {
      return InternalError("the server has not returned all deadlines");
    }
    keys = keys.subspan(count);
  }
  return deadlines;
}

}  // namespace strata::client
