#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "node/auth/credentials.h"
#include "rpc/api/admission.h"

// A streaming method of the API without a transport: serialized messages come
// in and go out until the call ends. See rpc/api/unary.h for unary calls.
// Client, server and bidirectional streams all use this interface.
//
//   class Echo : public StreamHandler {
//    public:
//     explicit Echo(std::shared_ptr<StreamSink> sink) : sink_(sink) {}
//     bool OnMessage(std::string_view bytes) override {
//       sink_->Write(StreamMessage(std::string(bytes)));
//       return sink_->Writable();  // else: no more to read for now
//     }
//     void OnWritable() override { sink_->ReadMore(); }
//     void OnReadsDone() override { sink_->Finish(Status::Ok()); }
//     ...
//   };
//   StreamMethod{"/echo.Echo/Echo", [](std::shared_ptr<StreamSink> sink) {
//     return std::make_shared<Echo>(std::move(sink));
//   }};
namespace strata::rpc {

// A message to be sent, in pieces: bytes of its own, and bytes that it shares
// with others, so that a large value is not copied for each of its readers.
// A value.
class StreamMessage {
 public:
  struct Piece {
    std::string_view bytes() const {
      return pin != nullptr ? shared : std::string_view(own);
    }

    std::string own;
    std::string_view shared;          // if `pin` is set
    std::shared_ptr<const void> pin;  // keeps `shared` valid
  };

  // Marks a part of a message that is too large to hold at once. The parts are
  // written in order, with nothing between them. Each is a valid encoding that
  // ends with elements of the message's last field, a repeated one; only the
  // first has other fields.
  struct Part {
    bool first = false;
    bool last = false;
    size_t whole_bytes = 0;  // of all parts
  };

  StreamMessage() = default;
  explicit StreamMessage(std::string bytes) { Append(std::move(bytes)); }

  void Append(std::string bytes) {
    size_ += bytes.size();
    pieces_.push_back({std::move(bytes), {}, nullptr});
  }
  void AppendShared(std::string_view bytes, std::shared_ptr<const void> pin) {
    size_ += bytes.size();
    pieces_.push_back({{}, bytes, std::move(pin)});
  }

  // Returns a copy of all pieces.
  std::string Flatten() const;
  size_t size() const { return size_; }
  std::vector<Piece>& pieces() { return pieces_; }
  const std::vector<Piece>& pieces() const { return pieces_; }
  // Unset for a whole message.
  const std::optional<Part>& part() const { return part_; }
  void set_part(const Part& part) { part_ = part; }

 private:
  std::optional<Part> part_;
  std::vector<Piece> pieces_;
  size_t size_ = 0;
};

// Small messages that go out together, in one piece of memory. A value.
//
//   std::string* out = batch.Begin();
//   out->append("hello");
//   batch.End();
class StreamBatch {
 public:
  // The size of gRPC's head, which precedes each message.
  static constexpr size_t kHeadBytes = 5;

  // Where to append the next message.
  std::string* Begin();
  void End();

  bool empty() const { return messages_ == 0; }
  size_t messages() const { return messages_; }
  // Bytes of the messages, without their heads.
  size_t size() const { return bytes_.size() - messages_ * kHeadBytes; }

  // Returns the batch as gRPC sends it: each message follows its head.
  std::string Take() { return std::move(bytes_); }
  std::vector<StreamMessage> Split() const;

 private:
  std::string bytes_;
  size_t begin_ = 0;  // offset of the last message's head
  size_t messages_ = 0;
};

// The sending side of a call. Thread-safe. After OnDone its methods do nothing.
// They may run the transport, so hold no lock that a handler's callbacks take
// unless it is that handler's own.
class StreamSink {
 public:
  virtual ~StreamSink() = default;

  // The caller's credentials. Their data lives as long as the sink.
  virtual node::Credentials credentials() const { return {}; }
  // The call's metadata. Its data also lives as long as the sink.
  virtual CallMetadata metadata() const { return {.is_stream = true}; }

  // Whether the send queue has space. It fills up if the client does not read,
  // and the handler must then bound its own buffers. After a false result,
  // OnWritable is called when there may be space again.
  virtual bool Writable() const = 0;
  // Sends `message` after the earlier ones. Accepts it even if the queue is
  // full, so a handler can respond to every request; the handler should then
  // return false from OnMessage.
  virtual void Write(StreamMessage message) = 0;
  // Whether Write accepts a StreamMessage::Part.
  virtual bool TakesParts() const { return false; }
  // Like Write for several messages, which may be held until Flush, so that
  // writes to many calls of one client go out together.
  virtual void WriteAll(StreamBatch batch) {  // NOLINT: overrides keep it
    for (StreamMessage& message : batch.Split()) Write(std::move(message));
  }
  virtual void Flush() {}
  // Identifies the sinks that share one Flush. Use it only for comparison.
  virtual const void* outlet() const { return nullptr; }
  // Resumes reading after OnMessage has returned false.
  virtual void ReadMore() = 0;
  // Ends the call once all written messages are sent. Only the first Finish
  // counts, and nothing is written after it.
  virtual void Finish(const Status& status) = 0;
};

// Handles one call of a streaming method. Its functions are called one at a
// time. OnDone comes last, and the transport then releases the handler.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;

  // `bytes` is borrowed during the call. Returns true to keep reading, false to
  // pause until ReadMore. Unread messages wait at the client.
  virtual bool OnMessage(std::string_view bytes) = 0;
  // The sink may be writable again.
  virtual void OnWritable() = 0;
  // The client will send no more; it may still be reading.
  virtual void OnReadsDone() = 0;
  // The call has ended: it finished, was canceled, or lost its connection.
  virtual void OnDone() = 0;
};

// Ends a call before its method begins, and returns a placeholder handler.
std::shared_ptr<StreamHandler> RefuseCall(const Status& refusal,
                                          StreamSink* sink);

struct StreamMethod {
  std::string path;  // "/etcdserverpb.Watch/Watch"
  // Begins a call. Any thread.
  std::function<std::shared_ptr<StreamHandler>(std::shared_ptr<StreamSink>)>
      open;
  // It sends a store's worth of data, and so gets a longer queue: the handler
  // prepares the next messages while the transport sends the last.
  bool is_bulk = false;
};

}  // namespace strata::rpc
