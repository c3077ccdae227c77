#include "extras/proxy/watch/batch.h"

#include <utility>

#include "base/wire.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchResponse;

bool IsWanted(const mvccpb::Event& event, const WatchSpec& spec, int64_t from) {
  if (event.kv().mod_revision() < from) return false;
  return !(event.type() == mvccpb::Event::PUT ? spec.no_put : spec.no_delete);
}

std::string EncodeEvent(const mvccpb::Event& event) {
  std::string encoded;
  wire::AppendBytes(&encoded, WatchResponse::kEventsFieldNumber,
                    event.SerializeAsString());
  return encoded;
}

}  // namespace

Batch::Batch(Kind kind, WatchResponse response)
    : kind_(kind),
      response_(std::move(response)),
      bytes_(response_.ByteSizeLong()) {
  if (kind == Kind::kProgress) next_ = response_.header().revision() + 1;
  if (kind == Kind::kEvents) {
    next_ = response_.events().rbegin()->kv().mod_revision() + 1;
  }
}

std::vector<rpc::StreamMessage> Batch::MessagesFor(const WatchSpec& spec,
                                                   int64_t from,
                                                   size_t max_bytes) const {
  if (kind_ == Kind::kProgress) {
    if (!spec.progress_notify || next_ < from) return {};
    return {rpc::StreamMessage(Head(spec.id, /*fragment=*/false))};
  }
  const Encoded events = EventsFor(spec, from);
  if (events->empty()) return {};
  if (spec.fragment && events->size() > max_bytes) {
    return Fragments(spec, from, max_bytes);
  }
  rpc::StreamMessage message(Head(spec.id, /*fragment=*/false));
  message.AppendShared(*events, events);
  return {std::move(message)};
}

Batch::Encoded Batch::EventsFor(const WatchSpec& spec, int64_t from) const {
  Encoded* const kept =
      &encoded_[(spec.no_put ? 1 : 0) + (spec.no_delete ? 2 : 0)];
  // Only a watcher that has just joined can start inside the batch.
  const bool all = response_.events(0).kv().mod_revision() >= from;
  if (all && *kept != nullptr) return *kept;
  std::string encoded;
  for (const mvccpb::Event& event : response_.events()) {
    if (IsWanted(event, spec, from)) encoded += EncodeEvent(event);
  }
  auto result = std::make_shared<const std::string>(std::move(encoded));
  if (all) *kept = result;
  return result;
}

std::string Batch::Head(int64_t id, bool fragment) const {
  WatchResponse head;
  *head.mutable_header() = response_.header();
  head.set_watch_id(id);
  head.set_fragment(fragment);
  return head.SerializeAsString();
}

std::vector<rpc::StreamMessage> Batch::Fragments(const WatchSpec& spec,
                                                 int64_t from,
                                                 size_t max_bytes) const {
  std::vector<std::string> parts;
  for (const mvccpb::Event& event : response_.events()) {
    if (!IsWanted(event, spec, from)) continue;
    std::string encoded = EncodeEvent(event);
    if (parts.empty() || parts.back().size() + encoded.size() > max_bytes) {
      parts.emplace_back();
    }
    parts.back() += encoded;
  }
  std::vector<rpc::StreamMessage> messages;
  for (std::string& part : parts) {
    rpc::StreamMessage message(
        Head(spec.id, /*fragment=*/&part != &parts.back()));
    message.Append(std::move(part));
    messages.push_back(std::move(message));
  }
  return messages;
}

}  // namespace strata::proxy
