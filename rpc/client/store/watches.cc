#include "rpc/client/store/watches.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/wire.h"
#include "engine/errors.h"
#include "rpc/client/store/codec.h"

namespace strata::client {
namespace {

constexpr Duration kWatchAgainAfter = std::chrono::milliseconds(50);
// Streams that are refused for what no other member would take either.
constexpr int kRefusalsMax = 3;

// Fields of WatchRequest and WatchCreateRequest.
std::string CreateMessage(const WatchWish& wish, Revision start, int64_t id) {
  std::string create;
  // Without a key it is the smallest.
  wire::AppendBytes(&create, 1,
                    wish.key.empty() ? std::string(1, '\0') : wish.key);
  if (!wish.end.empty()) wire::AppendBytes(&create, 2, wish.end);
  if (start > Revision()) wire::AppendInt(&create, 3, start.value());
  wire::AppendUint(&create, 4, 1);  // progress
  if (wish.no_put) wire::AppendUint(&create, 5, 0);
  if (wish.no_delete) wire::AppendUint(&create, 5, 1);
  if (wish.prev_kv) wire::AppendUint(&create, 6, 1);
  wire::AppendInt(&create, 7, id);
  std::string message;
  wire::AppendBytes(&message, 1, create);
  return message;
}

std::string CancelMessage(int64_t id) {
  std::string cancel;
  wire::AppendInt(&cancel, 1, id);
  std::string message;
  wire::AppendBytes(&message, 2, cancel);
  return message;
}

// A WatchResponse; it points into the message.
struct Response {
  Revision revision{};
  int64_t id = 0;
  bool created = false;
  bool canceled = false;
  Revision compacted{};
  std::string_view reason = {};
  std::vector<WatchBatch::Event> events = {};
};

WatchBatch::Event DecodeEvent(std::string_view bytes) {
  WatchBatch::Event event;
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == 1) event.is_delete = field.varint != 0;
    if (field.number == 2) event.kv = field.bytes;
    if (field.number == 3) event.prev = field.bytes;
  }
  return event;
}

Response DecodeResponse(std::string_view message) {
  Response response;
  wire::Reader reader(message);
  wire::Field field;
  while (reader.Next(&field)) {
    const auto number = static_cast<int64_t>(field.varint);
    if (field.number == 1) {
      response.revision = Revision(NumberIn(field.bytes, 3));
    } else if (field.number == 2) {
      response.id = number;
    } else if (field.number == 3) {
      response.created = number != 0;
    } else if (field.number == 4) {
      response.canceled = number != 0;
    } else if (field.number == 5) {
      response.compacted = Revision(number);
    } else if (field.number == 6) {
      response.reason = field.bytes;
    } else if (field.number == 11) {
      response.events.push_back(DecodeEvent(field.bytes));
    }
  }
  return response;
}

// Of an encoded KeyValue.
Revision ModRevisionOf(std::string_view kv) {
  return Revision(NumberIn(kv, 3));
}

bool Has(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

// Why a member has ended a watch, of which it tells no code.
Status ReasonError(std::string_view reason) {
  const std::string text(reason);
  if (Has(reason, "permission denied")) {
    return Status(Code::kPermissionDenied, text);
  }
  if (reason.empty()) return Status(Code::kCanceled, "the member ended it");
  return InvalidArgumentError(text);
}

bool IsOfToken(std::string_view reason) {
  return Has(reason, "invalid auth token") ||
         Has(reason, "user name is empty") ||
         Has(reason, "revision of auth store is old");
}

}  // namespace

class Watches::Reader : public StreamReader {
 public:
  explicit Reader(Watches* watches)
      : watches_(watches), alive_(watches->alive_) {}

  bool OnMessage(std::string_view bytes) override {
    if (*alive_) watches_->Take(bytes);
    return true;
  }
  void OnEnd(const Status& status) override {
    if (*alive_) watches_->Ended(status);
  }

 private:
  Watches* const watches_;
  const std::shared_ptr<bool> alive_;
};

Watches::Watches(Channel* channel)
    : channel_(channel), loop_(channel->loop()) {}

Watches::~Watches() {
  *alive_ = false;
  stream_ = nullptr;
  EndAll(Status(Code::kCanceled, "the client ends"));
}

void Watches::EndAll(const Status& why) {
  by_id_.clear();
  creating_.clear();
  // Who hears of it may begin others.
  const auto ended = std::exchange(watches_, {});
  for (const auto& [watcher, watch] : ended) {
    watch.watcher->End(why, Revision());
  }
}

void Watches::Begin(const std::shared_ptr<Watcher>& watcher) {
  Watch* const watch = &watches_[watcher.get()];
  watch->watcher = watcher;
  watch->next = watcher->wish().start;
  if (stream_ == nullptr) return OpenSoon();
  Create(watch);
}

void Watches::Drop(const Watcher* watcher) {
  const auto found = watches_.find(watcher);
  if (found == watches_.end()) return;
  Cancel(&found->second);
  watches_.erase(found);
  if (watches_.empty()) {
    stream_ = nullptr;
    by_id_.clear();
    creating_.clear();
  }
}

void Watches::GoOn(const Watcher* watcher) {
  const auto found = watches_.find(watcher);
  if (found == watches_.end() || !found->second.rests) return;
  found->second.rests = false;
  if (stream_ != nullptr) Create(&found->second);
}

void Watches::OpenSoon() {
  if (std::exchange(opening_, true)) return;
  const Duration delay = refusals_ == 0 ? Duration::zero() : kWatchAgainAfter;
  loop_->After(delay, [this, alive = alive_] {
    if (!*alive) return;
    opening_ = false;
    if (stream_ == nullptr && !watches_.empty()) Open();
  });
}

void Watches::Open() {
  stream_ = channel_->Open("/etcdserverpb.Watch/Watch", {.needs_leader = true},
                           std::make_shared<Reader>(this));
  for (auto& [watcher, watch] : watches_) {
    if (!watch.rests) Create(&watch);
  }
}

void Watches::Create(Watch* watch) {
  watch->id = ++last_id_;
  by_id_[watch->id] = watch;
  creating_.push_back(watch->id);
  stream_->Write(CreateMessage(watch->watcher->wish(), watch->next, watch->id));
}

void Watches::Cancel(Watch* watch) {
  if (watch->id == 0) return;
  if (stream_ != nullptr) stream_->Write(CancelMessage(watch->id));
  by_id_.erase(std::exchange(watch->id, 0));
}

Watches::Watch* Watches::Find(int64_t id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

void Watches::Take(std::string_view message) {
  refusals_ = 0;
  const auto bytes = std::make_shared<const std::string>(message);
  Response response = DecodeResponse(*bytes);
  if (response.created && !creating_.empty()) {
    // Answers to these come in the order of the requests; a refusal may name no
    // watch.
    response.id = creating_.front();
    creating_.pop_front();
  }
  Watch* const watch = Find(response.id);
  if (watch == nullptr) return;  // it was dropped meanwhile
  if (response.canceled) {
    return Canceled(watch, response.reason, response.compacted);
  }
  if (response.created) return Created(watch, response.revision);
  // After another beginning some may come again.
  std::erase_if(response.events, [&](const WatchBatch::Event& event) {
    return ModRevisionOf(event.kv) < watch->next;
  });
  const bool progress = response.events.empty();
  const Revision last =
      progress ? response.revision : ModRevisionOf(response.events.back().kv);
  watch->next = std::max(watch->next, last + 1);
  if (progress && !watch->watcher->wish().progress) return;
  const std::shared_ptr<Watcher> watcher = watch->watcher;
  const bool room = watcher->Add({.revision = response.revision,
                                  .events = std::move(response.events),
                                  .bytes = bytes});
  if (room) return;
  // Its reader may have dropped it when it was told.
  const auto found = watches_.find(watcher.get());
  if (found == watches_.end() || !watcher->Rest()) return;
  Cancel(&found->second);
  found->second.rests = true;
}

void Watches::Created(Watch* watch, Revision revision) {
  if (watch->next == Revision()) watch->next = revision + 1;
  if (std::exchange(watch->told, true)) return;
  watch->watcher->Add({.revision = revision});
}

void Watches::Canceled(Watch* watch, std::string_view reason,
                       Revision compacted) {
  if (IsOfToken(reason) && ++watch->logins < kRefusalsMax) {
    return Ended(Status(Code::kUnauthenticated, std::string(reason)));
  }
  const std::shared_ptr<Watcher> watcher = watch->watcher;
  by_id_.erase(watch->id);
  watches_.erase(watcher.get());
  watcher->End(
      compacted > Revision() ? errors::Compacted() : ReasonError(reason),
      compacted);
}

void Watches::Ended(const Status& status) {
  const auto stream = std::move(stream_);  // runs this
  by_id_.clear();
  creating_.clear();
  for (auto& [watcher, watch] : watches_) watch.id = 0;
  ++refusals_;
  if (IsOfToken(status.message())) channel_->DropToken();
  // Others may do better, but not for ever, and not about everything.
  const bool hopeless = status.code() == Code::kUnimplemented ||
                        status.code() == Code::kInvalidArgument ||
                        status.code() == Code::kPermissionDenied ||
                        status.code() == Code::kUnauthenticated;
  if (hopeless && refusals_ > kRefusalsMax) return EndAll(status);
  if (!watches_.empty()) OpenSoon();
}

}  // namespace strata::client
