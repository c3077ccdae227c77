#include "rpc/locks/event_reader.h"

#include <utility>

#include "rpc/api/local_copy.h"

namespace strata::rpc {

// The state that the hub's callback holds weakly. Bound to the loop.
struct EventReader::Session {
  void ReadSome() {
    while (stream != nullptr) {
      const std::optional<engine::WatchResponse> response = stream->Next();
      if (!response.has_value() && CheckLocalCopy(*node).ok()) return;
      if (!response.has_value() || response->canceled) {
        stream.reset();
        return read(nullptr, response ? response->revision : Revision());
      }
      for (const auto& event : response->events) {
        if (stream == nullptr) return;  // `read` called Stop
        read(event.get(), response->revision);
      }
    }
  }

  const node::Node* node = nullptr;
  std::unique_ptr<engine::WatchStream> stream;
  Read read;
};

EventReader::EventReader(const node::Node* node, engine::WatchHub* hub,
                         Loop* loop)
    : node_(node), hub_(hub), loop_(loop) {}

EventReader::~EventReader() { Stop(); }

void EventReader::Start(const WatchRequest& request, Read read) {
  Stop();
  auto session = std::make_shared<Session>();
  session_ = session;
  session->node = node_;
  session->read = std::move(read);
  session->stream =
      hub_->NewStream([loop = loop_, weak = std::weak_ptr<Session>(session)] {
        loop->Post([weak] {
          if (const auto here = weak.lock()) here->ReadSome();
        });
      });
  session->stream->Watch(request);
  session->ReadSome();
}

void EventReader::Stop() {
  if (session_ == nullptr) return;
  session_->stream.reset();
  session_.reset();
}

}  // namespace strata::rpc
