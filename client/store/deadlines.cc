#include "client/store/deadlines.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/wire.h"
#include "client/store/codec.h"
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
    std::string request =
        Encode(RangeRequest{.range = {.key = keys[0]}, .revision = revision},
               serializable);
    // A single key may be too long to be sent twice.
    const bool lists = keys[0].size() <= kDeadlineKeyBytes;
    for (const std::string_view key : keys.first(lists ? count : 0)) {
      wire::AppendBytes(&request, rpc::kDeadlineKeysField, key);
    }
    const auto response = call(rpc::kGetWithDeadlineMethod, std::move(request));
    if (response.status().code() == Code::kUnimplemented ||
        response.status().reason() == Reason::kDeadlinesUnsupported) {
      return ViewSource::Deadlines();
    }
    RETURN_IF_ERROR(response.status());
    wire::Reader reader(*response);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == rpc::kNoDeadlinesField) {
        return ViewSource::Deadlines();
      }
      if (field.number != rpc::kDeadlineField) continue;
      deadlines.emplace_back();
      if (field.varint != 0)
        deadlines.back() =
            engine::TimestampOf(static_cast<int64_t>(field.varint));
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
