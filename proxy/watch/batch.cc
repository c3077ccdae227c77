#include "proxy/watch/batch.h"

#include <utility>

#include "base/wire.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchResponse;

bool IsWanted(const mvccpb::Event& event, const WatcherForm& form,
              int64_t from) {
  if (event.kv().mod_revision() < from) return false;
  return !(event.type() == mvccpb::Event::PUT ? form.no_put : form.no_delete);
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

std::vector<rpc::StreamMessage> Batch::MessagesFor(const WatcherForm& form,
                                                   int64_t from,
                                                   size_t max_bytes) const {
  if (kind_ == Kind::kProgress) {
    if (!form.progress_notify || next_ < from) return {};
    return {rpc::StreamMessage(Head(form.id, /*fragment=*/false))};
  }
  const Encoded events = EventsFor(form, from);
  if (events->empty()) return {};
  if (form.fragment && events->size() > max_bytes) {
    return Fragments(form, from, max_bytes);
  }
  rpc::StreamMessage message(Head(form.id, /*fragment=*/false));
  message.AppendShared(*events, events);
  return {std::move(message)};
}

Batch::Encoded Batch::EventsFor(const WatcherForm& form, int64_t from) const {
  Encoded* const kept =
      &encoded_[(form.no_put ? 1 : 0) + (form.no_delete ? 2 : 0)];
  // Only a watcher that has just come knows a part of it already.
  const bool all = response_.events(0).kv().mod_revision() >= from;
  if (all && *kept != nullptr) return *kept;
  std::string encoded;
  for (const mvccpb::Event& event : response_.events()) {
    if (IsWanted(event, form, from)) encoded += EncodeEvent(event);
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

std::vector<rpc::StreamMessage> Batch::Fragments(const WatcherForm& form,
                                                 int64_t from,
                                                 size_t max_bytes) const {
  std::vector<std::string> parts;
  for (const mvccpb::Event& event : response_.events()) {
    if (!IsWanted(event, form, from)) continue;
    std::string encoded = EncodeEvent(event);
    if (parts.empty() || parts.back().size() + encoded.size() > max_bytes) {
      parts.emplace_back();
    }
    parts.back() += encoded;
  }
  std::vector<rpc::StreamMessage> messages;
  for (std::string& part : parts) {
    rpc::StreamMessage message(
        Head(form.id, /*fragment=*/&part != &parts.back()));
    message.Append(std::move(part));
    messages.push_back(std::move(message));
  }
  return messages;
}

}  // namespace strata::proxy
